// The checks of requests that do not depend on the store's state. A server runs them before it logs or answers a
// request. Apart from `validateSize`, they are in the same order as in etcd.
import { EtcdError } from '../protocol/errors.js';
import { isLockCall } from '../protocol/lock-calls.js';
import { isRead, maxOperations, pb, type Method } from '../protocol/protocol.js';
import { commandCodec, type Command } from './commands.js';
import { hasDuplicateKey } from './duplicate-keys.js';

/** The size of the largest command that a replica accepts. */
export const maxWriteBytes: number = 1.5 * 2 ** 20;
/**
 * The deepest nesting at which a transaction may have operations. The generated Protobuf code cannot decode a deeper
 * one from the log.
 */
export const maxDepth = 49;

/**
 * Refuses a transaction that is nested too deeply, and a put, delete, writing transaction or lock call that is too
 * large for the log. Run this before the other checks, to limit their work.
 */
export function validateSize(type: Method, request: object, quotaBytes: number): void {
  if (type === 'txn') validateDepth(request as pb.TxnRequest, 1);
  else if (type !== 'put' && type !== 'deleteRange' && !isLockCall(type)) return;
  if (weightOf(request) < maxWriteBytes || isRead(type, request)) return;
  if (commandCodec.encode({ type, request, quotaBytes } as Command).length > maxWriteBytes) {
    throw new EtcdError('tooLarge');
  }
}

/**
 * Estimates the memory that a message takes. The estimate exceeds the message's encoded size, and is much cheaper to
 * compute.
 */
export function weightOf(message: unknown): number {
  if (typeof message === 'string') return 3 * message.length; // in UTF-8
  if (typeof message !== 'object' || message === null) return 0;
  if (message instanceof Uint8Array) return message.length;
  let bytes = 192;
  if (Array.isArray(message)) for (const item of message) bytes += weightOf(item);
  else for (const name in message) bytes += weightOf((message as Record<string, unknown>)[name]);
  return bytes;
}

function validateDepth({ success, failure }: pb.TxnRequest, depth: number): void {
  for (const { request } of success.concat(failure)) {
    if (depth > maxDepth) throw new EtcdError('tooDeep');
    if (request?.$case === 'requestTxn') validateDepth(request.value, depth + 1);
  }
}

export function validateRange({ key, sortOrder, sortTarget }: pb.RangeRequest): void {
  validateKey(key);
  const isKnown = sortOrder in pb.RangeRequest_SortOrder && sortTarget in pb.RangeRequest_SortTarget;
  if (!isKnown || sortOrder < pb.RangeRequest_SortOrder.NONE || sortTarget < pb.RangeRequest_SortTarget.KEY) {
    throw new EtcdError('invalidSort');
  }
}

export function validatePut({ key, value, lease, ignoreValue, ignoreLease }: pb.PutRequest): void {
  validateKey(key);
  if (ignoreValue && value.length > 0) throw new EtcdError('valueProvided');
  if (ignoreLease && lease !== 0n) throw new EtcdError('leaseProvided');
}

export function validateKey(key: Buffer): void {
  if (key.length === 0) throw new EtcdError('emptyKey');
}

export function validateTxn(request: pb.TxnRequest): void {
  validateOperations(request, maxOperations);
  if (hasDuplicateKey(request.success) || hasDuplicateKey(request.failure)) throw new EtcdError('duplicateKey');
}

function validateOperations({ compare, success, failure }: pb.TxnRequest, limit: number): void {
  const count = Math.max(compare.length, success.length, failure.length);
  if (count > limit) throw new EtcdError('tooManyOps');
  for (const { key } of compare) validateKey(key);
  for (const { request } of [...success, ...failure]) {
    if (!request) throw new EtcdError('keyNotFound');
    if (request.$case === 'requestRange') validateRange(request.value);
    else if (request.$case === 'requestPut') validatePut(request.value);
    else if (request.$case === 'requestDeleteRange') validateKey(request.value.key);
    else validateOperations(request.value, limit - count);
  }
}
