// The checks that need no state. They run before a request is logged, in etcd's order.
import { EtcdError } from '../errors.js';
import { includes, pb, spanOf, type Span } from '../protocol.js';

const maxOperations = 128;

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
  writesOf(request.success);
  writesOf(request.failure);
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

/** The keys that a branch may put and delete. Throws if it may put a key twice, or both put and delete it. */
function writesOf(operations: readonly pb.RequestOp[]): { puts: Set<string>; deletes: Span[] } {
  const puts = new Set<string>();
  const deletes: Span[] = [];
  const addPut = (key: string): void => {
    if (puts.has(key) || deletes.some((span) => includes(span, key))) throw new EtcdError('duplicateKey');
    puts.add(key);
  };
  for (const { request } of operations) {
    // etcd does not count a delete of all keys from one on.
    if (request?.$case === 'requestDeleteRange' && request.value.rangeEnd.toString('latin1') !== '\0') {
      deletes.push(spanOf(request.value));
    }
  }
  for (const { request } of operations) {
    if (request?.$case !== 'requestTxn') continue;
    const [success, failure] = [writesOf(request.value.success), writesOf(request.value.failure)];
    for (const key of new Set([...success.puts, ...failure.puts])) addPut(key);
    deletes.push(...success.deletes, ...failure.deletes);
  }
  for (const { request } of operations) {
    if (request?.$case === 'requestPut') addPut(request.value.key.toString('latin1'));
  }
  return { puts, deletes };
}
