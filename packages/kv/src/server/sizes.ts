// Estimates the memory of a request before it is decoded, and that of its response before it is built.
import { ByteReader } from '@synod/kernel';
import { EtcdError } from '../protocol/errors.js';
import { isLockCall } from '../protocol/lock-calls.js';
import { maxOperations, noBytes, spanOf, type Method, type pb } from '../protocol/protocol.js';
import { returnedSizeOf } from '../store/reads.js';
import { overheadBytes, Revisions } from '../store/revisions.js';
import { Selection } from '../store/selection.js';
import type { State } from '../store/state.js';
import { maxDepth, maxWriteBytes } from '../store/validate.js';

/** If estimating a response would walk over more keys than this, the response counts as large, whatever it holds. */
const maxProbedKeys = 10_000;
/** The bytes that are counted for each scanned key, so that requests which scan much and return little are queued too. */
const scannedKeyBytes = 4;
/** The memory of a decoded comparison or operation, beside its keys and value. */
const operationBytes = 512;

/**
 * A transaction that is not decoded yet. Decoding can multiply its size by a hundred, so it is put off until memory is
 * free.
 */
export class EncodedTxn {
  readonly bytes: Buffer;
  #size: number | undefined;
  #hasWrite = false;

  constructor(bytes: Buffer) {
    this.bytes = bytes;
  }

  /** Whether any branch of the transaction has a put or a delete. Throws as `measure` does. */
  get hasWrite(): boolean {
    this.measure();
    return this.#hasWrite;
  }

  /**
   * Estimates the transaction's size when decoded. Throws `EtcdError` if it is too large or too deep, or has too many
   * operations.
   */
  measure(): number {
    if (this.#size !== undefined) return this.#size;
    let [operations, hasWrite] = [0, false];
    let refusal: EtcdError | undefined;
    const visit = (txn: Uint8Array, depth: number): void => {
      let count = 0;
      forEachField(txn, (field, operation) => {
        if (field > 3) return;
        count++;
        if (field === 1) return; // a comparison
        if (depth > maxDepth) {
          refusal ??= new EtcdError('tooDeep');
          return;
        }
        forEachField(operation, (kind, request) => {
          if (kind === 4) visit(request, depth + 1);
          hasWrite ||= kind === 2 || kind === 3;
        });
      });
      if (count > 3 * maxOperations) refusal ??= new EtcdError('tooManyOps');
      operations += count;
    };
    try {
      visit(this.bytes, 1);
    } catch {
      operations = this.bytes.length; // malformed: assume the worst, and leave the error to the decoder
    }
    if (hasWrite && this.bytes.length > maxWriteBytes) throw new EtcdError('tooLarge');
    if (refusal) throw refusal;
    this.#hasWrite = hasWrite;
    this.#size = this.bytes.length + operations * operationBytes;
    return this.#size;
  }
}

/**
 * Visits the fields of a Protobuf message. Throws at a field that is not length-delimited, because a transaction has
 * none.
 */
function forEachField(message: Uint8Array, visit: (field: number, content: Uint8Array) => void): void {
  for (const reader = new ByteReader(message); reader.hasMore;) {
    const tag = reader.number();
    if (tag % 8 !== 2) throw new RangeError(`unexpected tag ${tag}`);
    visit(tag >>> 3, reader.bytes());
  }
}

/**
 * Estimates the memory of the keys, values and leases in a request's response, erring on the high side. Returns
 * Infinity if that would mean scanning too many keys.
 */
export function responseBytes(state: State, method: Method, request: object): number {
  if (isLockCall(method) || method === 'increment') return 0;
  if (method === 'put' && !(request as pb.PutRequest).prevKv) return 0;
  const { key, rangeEnd, revision, keysOnly, countOnly } = request as pb.RangeRequest;
  if (method !== 'range' || rangeEnd.length > 0 || revision > 0) return probe(state, method, request);
  // This look-up is almost free: the index caches the key's position, which the actual read then reuses.
  const change = state.store.get(key.toString('latin1'));
  return change && !countOnly ? returnedSizeOf(change, keysOnly) + scannedKeyBytes : 0;
}

function probe({ store, leases }: State, method: Method, request: object): number {
  /** After a delete in its transaction, a range with a limit may return other keys than it would now. */
  let hasDelete = false;
  const scanLimit = store.scanned + maxProbedKeys;
  let [bytes, putBytes, ranges] = [0, 0, 0];
  const addRange = (range: Partial<pb.RangeRequest>, returnsKeys: boolean): void => {
    const { key = noBytes, rangeEnd = noBytes, revision = 0n, limit = 0n, keysOnly } = range;
    let [sum, largest] = [0, 0];
    const at = revision > 0 ? Number(revision) : store.revision;
    store.forEach(
      spanOf({ key, rangeEnd }),
      at,
      (change) => {
        const size = returnsKeys ? returnedSizeOf(change, keysOnly) : 0;
        sum += size;
        largest = Math.max(largest, size);
      },
      scanLimit,
    );
    bytes += limit > 0 ? Math.min(sum, Number(limit) * largest) : sum;
  };
  const addTxn = ({ compare, success, failure }: pb.TxnRequest): void => {
    for (const each of compare) addRange(each, false);
    const operations = success.concat(failure).flatMap(({ request }) => request ?? []);
    for (const { $case, value } of operations) {
      bytes += overheadBytes;
      if ($case === 'requestTxn') addTxn(value);
      else add(value, $case === 'requestRange');
      if ($case === 'requestPut') putBytes += value.key.length + value.value.length + overheadBytes;
      if ($case === 'requestRange') ranges++;
      if ($case === 'requestDeleteRange') hasDelete = true;
    }
  };
  const add = (each: Partial<pb.RangeRequest & pb.PutRequest>, isRange: boolean): void => {
    if (store.scanned > scanLimit) return;
    const selection = isRange && !hasDelete ? new Selection(store, each as pb.RangeRequest) : undefined;
    if (selection?.isIndexed && selection.isWithin(maxProbedKeys)) {
      const index = Revisions.indexOf(store);
      const offset = store.scanned - index.visited;
      for (const change of selection.atOnce().changes) bytes += returnedSizeOf(change, each.keysOnly);
      store.scanned = offset + index.visited; // count only the keys that the index has really visited
    } else if (isRange || each.prevKv) addRange(each, !each.countOnly);
  };
  if (method === 'txn') addTxn(request as pb.TxnRequest);
  else if (method === 'leaseLeases') bytes = leases.size * overheadBytes;
  else if (method !== 'leaseTimeToLive') add(request, method === 'range');
  else if ((request as pb.LeaseTimeToLiveRequest).keys) {
    const keys = leases.get((request as pb.LeaseTimeToLiveRequest).ID)?.keys ?? new Set<string>();
    if (keys.size > maxProbedKeys) return Infinity;
    for (const key of keys) bytes += key.length + overheadBytes;
  }
  if (store.scanned > scanLimit) return Infinity;
  // Each range of a transaction may also return the keys that the transaction puts, so `putBytes` counts once per
  // range.
  return bytes + ranges * putBytes + (maxProbedKeys - (scanLimit - store.scanned)) * scannedKeyBytes;
}
