// The encodings of calls, and what both ends of the batched stream agree on (proto/synod/kv/v1/batch_service.proto).
import type { MethodDefinition } from '@grpc/grpc-js';
import * as generated from '@synod/rpc/internal/etcd-encoders';
import { joinWire, leaveWire } from './lock-calls.js';
import { pb, type Method, type Request, type Response } from './protocol.js';
import { incrementWire } from './increment.js';

/**
 * A method's index here is its number in a batch. Methods for admins, such as `compact`, must not be added, because the
 * server checks the caller's role only for the batch stream as a whole.
 */
export const batchedMethods: readonly Method[] = [
  'range',
  'put',
  'deleteRange',
  'txn',
  'leaseGrant',
  'leaseRevoke',
  'leaseKeepAlive',
  'leaseTimeToLive',
  'lockJoin',
  'lockLeave',
  'increment',
];

/**
 * `calls` and `bytes` limit a message that carries several calls. A server stops reading a stream that has more than
 * `openCalls` calls that are running or whose answers are unread.
 */
export const batchLimits = { calls: 256, bytes: 128 << 10, openCalls: 4_096 };

type Writer = ReturnType<typeof pb.PutRequest.encode>;

interface Encodable<T> {
  encode(message: T, writer?: Writer): Writer;
}

/** An encoder that keeps its buffer. The generated one allocates a new one outside the heap for each message. */
export function encoderOf<T>(type: Encodable<T>): (message: T) => Buffer {
  let spare: Writer | undefined;
  return (message) => {
    const taken = spare;
    spare = undefined; // if encoding throws, the half-filled writer must not be reused
    const writer = type.encode(message, taken);
    const bytes = writer.finish();
    if (bytes.length > batchLimits.bytes) return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
    spare = writer;
    return Buffer.from(bytes);
  };
}

/** Returns a gRPC method definition whose encoders reuse their buffers, for a method that is called often. */
function frequent<Asked, Answer>(
  method: MethodDefinition<Asked, Answer>,
  request: Encodable<Asked>,
  response: Encodable<Answer>,
): MethodDefinition<Asked, Answer> {
  return { ...method, requestSerialize: encoderOf(request), responseSerialize: encoderOf(response) };
}

const { range, put, deleteRange, txn } = pb.KVService;
const { leaseGrant, leaseRevoke, leaseKeepAlive } = pb.LeaseService;
const methods = {
  ...pb.KVService,
  ...pb.ImportService,
  ...pb.LeaseService,
  ...pb.MaintenanceService,
  range: frequent(range, pb.RangeRequest, pb.RangeResponse),
  put: frequent(put, pb.PutRequest, pb.PutResponse),
  deleteRange: frequent(deleteRange, pb.DeleteRangeRequest, generated.DeleteRangeResponse),
  txn: frequent(txn, pb.TxnRequest, generated.TxnResponse),
  leaseGrant: frequent(leaseGrant, pb.LeaseGrantRequest, generated.LeaseGrantResponse),
  leaseRevoke: frequent(leaseRevoke, pb.LeaseRevokeRequest, generated.LeaseRevokeResponse),
  leaseKeepAlive: frequent(leaseKeepAlive, pb.LeaseKeepAliveRequest, generated.LeaseKeepAliveResponse),
  // These methods have no gRPC path, because they travel only in batches.
  lockJoin: joinWire,
  lockLeave: leaveWire,
  increment: incrementWire,
};

/** The path of a method, and the encodings of its messages. */
export function wireOf<M extends Method>(method: M): MethodDefinition<Request<M>, Response<M>> {
  return methods[method] as unknown as MethodDefinition<Request<M>, Response<M>>;
}
