// Ranges and comparisons, with etcd's results in every corner.
import type { Refusal } from '../errors.js';
import { headerAt, pb, spanOf } from '../protocol.js';
import { sizeOf, toKeyValue, type Change, type Revisions } from './revisions.js';

const { RangeRequest_SortOrder: Order, RangeRequest_SortTarget: SortTarget } = pb;
const { Compare_CompareResult: Result, Compare_CompareTarget: Target } = pb;

const sortFields: Partial<Record<number, keyof Change>> = {
  [SortTarget.VERSION]: 'version',
  [SortTarget.CREATE]: 'create',
  [SortTarget.MOD]: 'mod',
  [SortTarget.VALUE]: 'value',
};

/** For each target, the field of the key and the field of the request. */
const comparedFields: Partial<Record<number, readonly [keyof Change, string]>> = {
  [Target.VERSION]: ['version', 'version'],
  [Target.CREATE]: ['create', 'createRevision'],
  [Target.MOD]: ['mod', 'modRevision'],
  [Target.VALUE]: ['value', 'value'],
  [Target.LEASE]: ['lease', 'lease'],
};

// The bounds of a transaction. A small request can repeat a range or a comparison thousands of times, and every server
// runs a logged one, also on replay. Servers must agree on them.
const maxResultBytes = 160 << 20;
export const maxScannedKeys = 10_000_000;

/** For a range of a transaction, the place of each change in the order of values. Equal values have the same one. */
const valueRanks = new WeakMap<pb.RangeRequest, ReadonlyMap<Change, number>>();

const missing: Change = { key: '', value: '', create: 0, mod: 0, version: 0, lease: 0n };

/** Why the revision of a range cannot be read, if it cannot. A negative one means the latest, except in a transaction. */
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
 * Refuses the ranges of a transaction if their results are too large together, or if they take `store.scanned` beyond
 * `scanLimit`. `putBytes` is what the transaction writes: any range may return that too.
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
    for (const change of select(store, request).changes)
      bytes += sizeOf(change) - (request.keysOnly ? change.value.length : 0);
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
  store.scanned = scanned; // servers that do not rank must reach the limit at the same point
  const sorted = [...ranks.keys()].sort((a, b) => order(a.value, b.value));
  for (const [i, change] of sorted.entries()) {
    ranks.set(change, sorted[i - 1]?.value === change.value ? ranks.get(sorted[i - 1]!)! : i);
  }
}

function select(store: Revisions, request: pb.RangeRequest): { changes: Change[]; more: boolean; count: number } {
  const { sortOrder, minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = request;
  const limit = request.limit > 0 ? Number(request.limit) : Infinity;
  const field = sortFields[request.sortTarget];
  const isBounded = Boolean(minModRevision || maxModRevision || minCreateRevision || maxCreateRevision);
  // Without an order, etcd cuts the range before it sorts by another field than the key.
  const needsAll = sortOrder === Order.DESCEND || (field !== undefined && (sortOrder !== Order.NONE || isBounded));
  const wanted = request.countOnly ? 0 : needsAll ? Infinity : limit + 1;
  const found: Change[] = [];
  let count = 0;
  store.forEach(spanOf(request), revisionOf(store, request), (change) => {
    count++;
    const isWithin =
      !isBounded ||
      (within(change.mod, minModRevision, maxModRevision) &&
        within(change.create, minCreateRevision, maxCreateRevision));
    if (isWithin && found.length < wanted) found.push(change);
  });
  const direction = sortOrder === Order.DESCEND ? -1 : 1;
  const ranks = valueRanks.get(request);
  const byRank = (a: Change, b: Change): number | undefined =>
    ranks?.has(a) && ranks.has(b) ? ranks.get(a)! - ranks.get(b)! : undefined;
  if (field) found.sort((a, b) => direction * (byRank(a, b) ?? order(a[field], b[field])));
  else if (direction < 0) found.reverse();
  return { changes: found.slice(0, limit), more: found.length > limit, count };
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

function revisionOf(store: Revisions, request: pb.RangeRequest): number {
  return request.revision > 0 ? Number(request.revision) : store.revision;
}

function within(revision: number, min: bigint, max: bigint): boolean {
  return revision >= min && (max === 0n || revision <= max);
}

function order(a: Change[keyof Change], b: Change[keyof Change]): number {
  return a < b ? -1 : a > b ? 1 : 0;
}
