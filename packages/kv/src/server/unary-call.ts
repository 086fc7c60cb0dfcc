import type { handleUnaryCall, Metadata } from '@grpc/grpc-js';
import { http2StreamOf, rightsOf, toStatus, Unreadable, type Rights } from '@synod/rpc/server';
import { EtcdError, statusOf } from '../errors.js';
import type { KvNode } from '../node/kv-node.js';
import { isRead, pb, type Method, type Request, type Response } from '../protocol.js';
import { weightOf } from '../store/validate.js';
import { demandKeys } from './rights.js';
import { EncodedTxn, responseBytes } from './sizes.js';
import { smallBytes, tinyBytes, type Account, type Lane, type Turns } from './turns.js';

/** How long a request waits for a majority, as in etcd. */
export const callOptions = { timeoutMs: 7_000 };
/** The part of the room for requests that is kept for small ones. */
const reservedBytes = 32 << 20;

/** Throws if the caller may not make the request. Returns the leases whose keys it must have the same right for. */
export type Check<M extends Method> = (rights: Rights, request: Request<M>) => readonly bigint[] | void;

export interface UnaryContext {
  readonly node: KvNode;
  readonly turns: Turns;
  lacksLeader(call: { readonly metadata: Metadata }): boolean;
}

type Handler<M extends Method> = handleUnaryCall<Request<M> | EncodedTxn, Response<M>>;

/** Serves a method with one request and one response. Each waits for its turn before it takes much memory. */
export function unary<M extends Method>(context: UnaryContext, method: M, check?: Check<M>): Handler<M> {
  const { node, turns } = context;
  const handle = async (...[call, respond]: Parameters<Handler<M>>): Promise<void> => {
    const account = turns.open(call, 'unary');
    const releases: (() => void)[] = [];
    // With a network, the response takes memory until the stream closes.
    const hasNetwork = http2StreamOf(call) !== undefined;
    if (hasNetwork) call.once('cancelled', account.close);
    const turn = async (measure: () => number, lane?: Lane): Promise<void> => {
      releases.push(await take(account, () => (call.cancelled ? 0 : measure()), lane));
      if (call.cancelled) throw new EtcdError('timedOut');
    };
    try {
      if (context.lacksLeader(call)) throw new EtcdError('noLeader');
      const given = call.request;
      const isEncoded = given instanceof EncodedTxn;
      const weight = isEncoded ? given.measure() : weightOf(given);
      const waits = weight > smallBytes || (isEncoded && !turns.backlog.hasRoomFor(weight + reservedBytes));
      releases.push(keep(turns, isEncoded && waits ? given.bytes.length : weight));
      if (waits) await turn(() => weight, 'request');
      const request = isEncoded ? decode(given) : given;
      if (request instanceof Unreadable) return respond(toStatus(request.error));
      const rights = rightsOf(call);
      const leases = (!rights.allows('write', '*') && check?.(rights, request)) || [];
      if (leases.some((id) => id !== 0n)) await demandLeases(node, rights, method, leases);
      const measure = (): number => responseBytes(node.machine.state, method, request);
      const beforeRead = (): Promise<void> => turn(measure);
      // A read is measured once the state is current, and a write before it is submitted.
      const waitsInNode = method === 'range' || (method === 'txn' && isRead(method, request));
      if (!waitsInNode && measure() > tinyBytes) await beforeRead();
      const response = await node.call(method, request, { ...callOptions, beforeRead });
      if (hasNetwork) account.hold(weightOf(response));
      respond(null, response);
    } catch (error) {
      respond(statusOf(error));
    } finally {
      for (const release of releases) release();
    }
  };
  return (call, respond) => void handle(call, respond);
}

/** Waits for room, and holds it. The size is measured again after a wait, because the store may have changed. */
function take(account: Account, measure: () => number, lane?: Lane): Promise<() => void> {
  return new Promise((resolve) => {
    const attempt = (): void => {
      const bytes = measure();
      if (account.admits(bytes, attempt, lane)) resolve(account.hold(bytes, lane));
    };
    attempt();
  });
}

/** Counts a request until the returned function is called. It has arrived, so without room it can only be refused. */
function keep({ backlog }: Turns, bytes: number): () => void {
  if (bytes <= tinyBytes) return () => {};
  if (!backlog.hasRoomFor(bytes > smallBytes ? bytes + reservedBytes : bytes)) throw new EtcdError('tooManyRequests');
  backlog.defer(bytes);
  return () => backlog.defer(-bytes);
}

function decode({ bytes }: EncodedTxn): pb.TxnRequest | Unreadable {
  try {
    return pb.TxnRequest.decode(bytes);
  } catch (cause) {
    return new Unreadable(cause);
  }
}

async function demandLeases(node: KvNode, rights: Rights, method: Method, ids: readonly bigint[]): Promise<void> {
  await node.replica.sync(callOptions);
  for (const id of new Set(ids)) {
    for (const key of node.machine.state.leases.get(id)?.keys ?? []) {
      demandKeys(rights, method === 'leaseTimeToLive' ? 'read' : 'write', { key: Buffer.from(key, 'latin1') });
    }
  }
}
