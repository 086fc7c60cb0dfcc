// The requests and responses of etcd's v3 protocol. The client, the server and the state machine all use them.
import { randomInt } from 'node:crypto';
import type { Random } from '@synod/kernel';
import type { CallOptions } from '@synod/replica';
import type * as pb from '@synod/rpc/etcd';
import type { JoinRequest, JoinResponse, LeaveRequest, LeaveResponse } from './lock-calls.js';
import type { IncrementRequest, IncrementResponse } from './increment.js';

export * as pb from '@synod/rpc/etcd';
export { EventType, type Event, type KeyValue } from '@synod/rpc/etcd';

interface Calls {
  range: [pb.RangeRequest, pb.RangeResponse];
  put: [pb.PutRequest, pb.PutResponse];
  deleteRange: [pb.DeleteRangeRequest, pb.DeleteRangeResponse];
  txn: [pb.TxnRequest, pb.TxnResponse];
  compact: [pb.CompactionRequest, pb.CompactionResponse];
  import: [pb.ImportRequest, pb.ImportResponse];
  leaseGrant: [pb.LeaseGrantRequest, pb.LeaseGrantResponse];
  leaseRevoke: [pb.LeaseRevokeRequest, pb.LeaseRevokeResponse];
  leaseKeepAlive: [pb.LeaseKeepAliveRequest, pb.LeaseKeepAliveResponse];
  leaseTimeToLive: [pb.LeaseTimeToLiveRequest, pb.LeaseTimeToLiveResponse];
  leaseLeases: [pb.LeaseLeasesRequest, pb.LeaseLeasesResponse];
  status: [pb.StatusRequest, pb.StatusResponse];
  lockJoin: [JoinRequest, JoinResponse];
  lockLeave: [LeaveRequest, LeaveResponse];
  increment: [IncrementRequest, IncrementResponse];
}

export type Method = keyof Calls;
export type Request<M extends Method> = Calls[M][0];
export type Response<M extends Method> = Calls[M][1];

export interface BackendOptions<M extends Method = Method> extends CallOptions {
  /** The request may be sent again when its outcome is unknown. Reads always may. */
  readonly isIdempotent?: boolean | undefined;
  /** The longest silence of a server after which a repeatable request is also sent to the next server. */
  readonly maxSilenceMs?: number | undefined;
  /**
   * Receives successful responses that arrive after the call has ended, so that the caller can undo their effect, such
   * as a second granted lease. If the outcome of a grant is unknown, an embedded store passes a response with the id of
   * the lease that it may have granted.
   */
  readonly onLate?: ((response: Response<M>) => void) | undefined;
}

export const embeddedTimeoutMs = 60_000;

/** Where a client's requests go: to a replica in this process, or to servers. */
export interface Backend {
  call<M extends Method>(method: M, request: Request<M>, options: BackendOptions<M>): Promise<Response<M>>;
  /**
   * Yields the events from `startRevision` on, in whole revisions and without gaps. Throws `compacted` if a compaction
   * has discarded some of them. A remote backend throws `refused` if it finds that the store has lost revisions, as
   * after a restore. For that check, `seen` is a revision that the store is known to have had.
   */
  watch(request: pb.WatchCreateRequest, signal: AbortSignal, seen?: number): AsyncIterable<pb.Event[]>;
  /**
   * When the store was started, in milliseconds since 1970. Set only if opening this client has started a single-node
   * store.
   */
  readonly startedAt?: number | undefined;
  /** Writes a backup of the store to a file. The backend of a simulated store lacks this method. */
  writeBackup?(file: string, options: CallOptions): Promise<void>;
  /**
   * True if the store is known to revoke the lease behind a write's `ttl` by itself, once that lease has no keys left.
   */
  endsTtlLeases?(): boolean;
  /** True if the store is known to take `lockJoin` and `lockLeave`. They may still reject with `notOffered`. */
  hasLockCalls?(): boolean;
  /** True if the store is known to support the `increment` call. The call may still reject with `notOffered`. */
  hasIncrement?(): boolean;
  /** How long a call without `timeoutMs` may take. Default: `embeddedTimeoutMs`. */
  readonly defaultTimeoutMs?: number | undefined;
  /** True if the store may be an etcd that leaves the leases out of a range with `keysOnly`. */
  mayOmitLeases?(): boolean;
  /**
   * Calls `listener` when the store's directory was removed or replaced, after which its leases exclude nobody. Returns
   * a function that unsubscribes.
   */
  onStoreGone?(listener: () => void): () => void;
  close(): Promise<void>;
}

/** Whether the request changes nothing. */
export function isRead(method: Method, request: object): boolean {
  if (method !== 'txn') return ['range', 'leaseTimeToLive', 'leaseLeases', 'status'].includes(method);
  const { success, failure } = request as pb.TxnRequest;
  const reads = ({ request }: pb.RequestOp): boolean =>
    request?.$case === 'requestRange' || (request?.$case === 'requestTxn' && isRead('txn', request.value));
  return success.every(reads) && failure.every(reads);
}

/** Whether the request is for the status or is a serializable range, which a server can answer without a majority. */
export function isLocal(method: Method, request: object): boolean {
  return method === 'status' || (request as Partial<pb.RangeRequest>).serializable === true;
}

/** A header that has only its revision, as inside a transaction. */
export function headerAt(revision: number): pb.ResponseHeader {
  return { clusterId: 0n, memberId: 0n, revision: BigInt(revision), raftTerm: 0n };
}

const systemRandom: Random = () => randomInt(2 ** 32) / 2 ** 32;
/** The low 32 bits in the id of a lease that exists only for the `ttl` of one write. */
const ttlMark = 0x77_1e_a5_e1;

/** A random lease id. It is positive, as etcd's own are. */
export function newLeaseId(random = systemRandom, isForTtl = false): bigint {
  const low = isForTtl ? ttlMark : Math.floor(random() * 2 ** 31) + 2 ** 31;
  return (BigInt(Math.floor(random() * 2 ** 30) + 2 ** 30) << 32n) | BigInt(low);
}

/**
 * Whether a lease was created for the `ttl` option of one write. The client does not renew such a lease, except that
 * `runOnce` renews that of its record of attempts while the task runs. To learn whether a lease ends with its key, call
 * `endsWithKey`, which knows a second kind.
 */
export function isTtlLease(id: bigint): boolean {
  return BigInt.asUintN(32, id) === BigInt(ttlMark);
}

export const noBytes: Buffer = Buffer.alloc(0);

/** The keys from `from` up to but excluding `to`. Inside the store, bytes are Latin-1 strings, which sort as bytes do. */
export interface Span {
  readonly from: string;
  readonly to: string;
}

/** Sorts after every Latin-1 string. */
const afterAll = '\u0100';

export function spanOf({ key, rangeEnd }: { readonly key: Buffer; readonly rangeEnd: Buffer }): Span {
  const [from, end] = [key.toString('latin1'), rangeEnd.toString('latin1')];
  return { from, to: end === '' ? `${from}\0` : end === '\0' ? afterAll : end };
}

export function includes({ from, to }: Span, key: string): boolean {
  return from <= key && key < to;
}

/** The most conditions of a transaction, and the most operations in each of its branches, as in etcd. */
export const maxOperations = 128;
