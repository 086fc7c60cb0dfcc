// Serves one request, whether it came as a gRPC call or in a batch: applies the memory limits, checks the access
// rights, and then passes the request to the node.
import { Unreadable } from '@synod/rpc/internal/server-parts';
import type { Rights } from '@synod/rpc/server';
import { status } from '@synod/rpc/internal/grpc/status';
import { wireOf } from '../protocol/wire.js';
import { EtcdError, StatusError } from '../protocol/errors.js';
import type { KvNode } from '../node/kv-node.js';
import { isRead, type Method, type Request, type Response } from '../protocol/protocol.js';
import { weightOf } from '../store/validate.js';
import type { Place, WriteOrder } from '../protocol/write-order.js';
import { demandKeys, demandRequest } from './rights.js';
import { EncodedTxn, responseBytes } from './sizes.js';
import { smallBytes, tinyBytes, type Lane, type Turns } from './turns.js';

/** How long a request waits for a majority, as in etcd. */
export const callOptions = { timeoutMs: 7_000 };
/**
 * This much of the memory for waiting requests is reserved for small ones, so that large ones cannot crowd them out.
 */
const reservedBytes = 32 << 20;

/** The state that the calls of one client port share. */
export interface Port {
  readonly node: KvNode;
  readonly turns: Turns;
  hasMajority: boolean;
  /** Whether the server has had a majority at any time since the port was opened. */
  hadMajority: boolean;
  /** The open calls of all batched streams. */
  batchedCalls: number;
}

/** The sender of a request: its access rights, and how its requests are ordered and given memory. */
export interface Caller {
  readonly rights: Rights;
  /** If given, the node gets the caller's requests in the order of their arrival. */
  readonly order?: WriteOrder;
  /**
   * Waits until the bytes that `measure` returns are free, and reserves them. Resolves to the function that releases
   * them. A read in a batch is rejected instead of waiting.
   */
  reserve(measure: () => number, lane?: Lane): Promise<() => void>;
}

/**
 * Runs a request and passes its result to `respond`. If the request or its response is large, it first waits for free
 * memory.
 */
export async function serveRequest<M extends Method>(
  { node, turns }: Port,
  caller: Caller,
  method: M,
  given: Request<M> | EncodedTxn,
  respond: (response: Response<M>) => void | Promise<void>,
): Promise<void> {
  const releases: (() => void)[] = [];
  let place: Place | undefined;
  /**
   * Takes a place in the caller's order of writes, so that later ones cannot overtake this request. Call it before each
   * wait. Most requests never wait, and need no place.
   */
  const keepPlace = (): void => {
    place ??= caller.order?.take();
  };
  try {
    if (caller.order?.isFree === false) keepPlace();
    const isEncoded = given instanceof EncodedTxn;
    const weight = isEncoded ? given.measure() : weightOf(given);
    const waits = weight > smallBytes || (isEncoded && !turns.backlog.hasRoomFor(weight + reservedBytes));
    releases.push(keep(turns, isEncoded && waits ? given.bytes.length : weight));
    if (waits) {
      keepPlace();
      releases.push(await caller.reserve(() => weight, 'request'));
    }
    const request = isEncoded ? decode(method, given.bytes) : given;
    const { rights } = caller;
    const leases = rights.allows('write', '*') ? undefined : demandRequest(rights, method, request);
    if (leases?.some((id) => id !== 0n)) {
      keepPlace();
      await demandLeases(node, rights, method, leases);
    }
    // Wait for the caller's earlier writes before reserving memory for the response. Otherwise this request could hold
    // the memory that an earlier write needs, and each would wait for the other.
    if (place?.turn) await place.turn;
    const measure = (): number => responseBytes(node.machine.state, method, request);
    const beforeRead = async (): Promise<void> => {
      releases.push(await caller.reserve(measure));
    };
    // For a range or a read-only transaction, the node calls `beforeRead` after any sync, so that the response is
    // estimated from the current state. Other requests reserve the memory for their response here, before they run.
    const waitsInNode = method === 'range' || (method === 'txn' && isRead(method, request));
    if (!waitsInNode && measure() > tinyBytes) {
      keepPlace();
      await beforeRead();
    }
    const response = node.call(method, request, { timeoutMs: callOptions.timeoutMs, beforeRead });
    place?.leave();
    await respond(await response);
  } finally {
    place?.leave();
    for (const release of releases) release();
  }
}

export function decode<M extends Method>(method: M, bytes: Buffer): Request<M> {
  try {
    return wireOf(method).requestDeserialize(bytes);
  } catch (cause) {
    throw new StatusError(status.INVALID_ARGUMENT, new Unreadable(cause).error.message);
  }
}

/**
 * Counts the memory of a request above `tinyBytes` until the returned function is called. Throws `tooManyRequests` if
 * there is no room: the request is already in memory, so making it wait would free nothing.
 */
function keep({ backlog }: Turns, bytes: number): () => void {
  if (bytes <= tinyBytes) return () => {};
  if (!backlog.hasRoomFor(bytes > smallBytes ? bytes + reservedBytes : bytes)) {
    backlog.onOverload('the requests that wait fill the memory for them, so further ones are refused');
    throw new EtcdError('tooManyRequests');
  }
  backlog.defer(bytes);
  return () => backlog.defer(-bytes);
}

async function demandLeases(node: KvNode, rights: Rights, method: Method, ids: readonly bigint[]): Promise<void> {
  await node.replica.sync(callOptions);
  for (const id of new Set(ids)) {
    for (const key of node.machine.state.leases.get(id)?.keys ?? []) {
      demandKeys(rights, method === 'leaseTimeToLive' ? 'read' : 'write', { key: Buffer.from(key, 'latin1') });
    }
  }
}
