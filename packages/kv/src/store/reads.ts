// Evaluates range reads and the comparisons of transactions. The results match etcd's, including its corner cases.
import type { Refusal } from '../protocol/errors.js';
import { headerAt, pb, spanOf, type KeyValue } from '../protocol/protocol.js';
import { overheadBytes, sizeOf, toKeyValue, type Change, type Revisions } from './revisions.js';
import { order, revisionOf, Selection, type Selected } from './selection.js';

const { RangeRequest_SortTarget: SortTarget } = pb;
const { Compare_CompareResult: Result, Compare_CompareTarget: Target } = pb;

/**
 * For each target of a comparison, the field of `Change` to compare, and the case of `targetUnion` that has the
 * expected value.
 */
const comparedFields: Partial<Record<number, readonly [keyof Change, string]>> = {
  [Target.VERSION]: ['version', 'version'],
  [Target.CREATE]: ['create', 'createRevision'],
  [Target.MOD]: ['mod', 'modRevision'],
  [Target.VALUE]: ['value', 'value'],
  [Target.LEASE]: ['lease', 'lease'],
};

// Limits on the work of one transaction. A small request can repeat a range or a comparison thousands of times, and
// every server runs a logged transaction, also on replay. All servers must have the same limits, so that they refuse
// the same transactions.
const maxResultBytes = 160 << 20;
export const maxScannedKeys = 10_000_000;

/**
 * If several ranges of a transaction sort by value, this maps each of them to the ranks of the changes in that order
 * (see `rankValues`). Equal values share a rank.
 */
const valueRanks = new WeakMap<pb.RangeRequest, ReadonlyMap<Change, number>>();

const missing: Change = { key: '', value: '', create: 0, mod: 0, version: 0, lease: 0n };

/**
 * Returns a refusal if a range asks for a future or compacted revision. A negative revision means the latest, except
 * that a transaction compares it with the compacted revision like any other.
 */
export function refuseRange(store: Revisions, { revision }: pb.RangeRequest, isInTxn = false): Refusal | undefined {
  if (revision > store.revision) return 'futureRevision';
  return (isInTxn ? revision !== 0n : revision > 0) && revision < store.compacted ? 'compacted' : undefined;
}

export function range(store: Revisions, request: pb.RangeRequest): pb.RangeResponse {
  const { changes, more, count } = select(store, request);
  const kvs = changes.map((change) => toKeyValue(change, request.keysOnly));
  return { header: headerAt(store.revision), kvs, more, count: BigInt(count) };
}

/**
 * Like `range`, but yields between slices of the work, so that other requests can run. A slice copies at most twice
 * `keys` keys, and fewer if they are large. The result shows the store as of the generator's first step, whatever is
 * written later.
 */
export function* rangeInSlices(
  store: Revisions,
  request: pb.RangeRequest,
  keys: number,
): Generator<void, pb.RangeResponse> {
  const header = headerAt(store.revision);
  const selection = new Selection(store, request);
  // Finding a key is much faster than copying it, so up to eight times `keys` keys are selected without yielding.
  const { changes, more, count } = selection.isWithin(8 * keys) ? selection.atOnce() : yield* selection.inSlices(keys);
  const kvs: KeyValue[] = [];
  let bytes = 0;
  for (const change of changes) {
    if (bytes >= keys * 2 * overheadBytes) {
      bytes = 0;
      yield;
    }
    kvs.push(toKeyValue(change, request.keysOnly));
    bytes += returnedSizeOf(change, request.keysOnly);
  }
  return { header, kvs, more, count: BigInt(count) };
}

export function returnedSizeOf(change: Change, keysOnly = false): number {
  return sizeOf(change) - (keysOnly ? change.value.length : 0);
}

/**
 * Refuses a transaction with several ranges if their results are too large together, or if they take `store.scanned`
 * beyond `scanLimit`. `putBytes` is what the transaction writes: any range may return that too.
 */
export function refuseRanges(
  store: Revisions,
  ranges: readonly pb.RangeRequest[],
  putBytes: number,
  scanLimit: number,
): Refusal | undefined {
  if (ranges.length < 2) return undefined; // one range costs no more than the store holds
  rankValues(store, ranges, scanLimit);
  let bytes = 0;
  for (const request of ranges) {
    bytes += putBytes;
    for (const change of select(store, request).changes) bytes += returnedSizeOf(change, request.keysOnly);
    if (bytes > maxResultBytes) return 'resultTooLarge';
    if (store.scanned > scanLimit) return 'tooManyKeys';
  }
  return undefined;
}

/** Sorts the values once for all ranges that sort by them, because comparing two long values takes long. */
function rankValues(store: Revisions, ranges: readonly pb.RangeRequest[], scanLimit: number): void {
  const sorting = ranges.filter(({ sortTarget }) => sortTarget === SortTarget.VALUE);
  if (sorting.length < 2) return;
  const ranks = new Map<Change, number>();
  const { scanned } = store;
  for (const request of sorting) {
    store.forEach(spanOf(request), revisionOf(store, request), (change) => ranks.set(change, 0), scanLimit);
    valueRanks.set(request, ranks);
  }
  store.scanned = scanned; // ranking must not count towards the limit, on which all servers must agree
  const sorted = [...ranks.keys()].sort((a, b) => order(a.value, b.value));
  for (const [i, change] of sorted.entries()) {
    ranks.set(change, sorted[i - 1]?.value === change.value ? ranks.get(sorted[i - 1]!)! : i);
  }
}

function select(store: Revisions, request: pb.RangeRequest): Selected {
  return new Selection(store, request, valueRanks.get(request)).atOnce();
}

export function holds(store: Revisions, compare: pb.Compare): boolean {
  const { result, target, targetUnion } = compare;
  const [field, name] = comparedFields[target] ?? [];
  const given = targetUnion && targetUnion.$case === name ? targetUnion.value : undefined;
  const expected = typeof given === 'object' ? given.toString('latin1') : (given ?? (field === 'value' ? '' : 0));
  const passes = (change: Change): boolean => {
    const sign = field ? order(change[field], expected) : 0;
    if (result === Result.EQUAL) return sign === 0;
    if (result === Result.NOT_EQUAL) return sign !== 0;
    if (result === Result.GREATER) return sign > 0;
    return result !== Result.LESS || sign < 0;
  };
  let all: boolean | undefined;
  store.forEach(spanOf(compare), store.revision, (change) => (all = all !== false && passes(change)));
  return all ?? (field !== 'value' && passes(missing));
}
