import { compareNatural } from '@synod/kernel';
import { checkBySearch } from './check-by-search.js';
import { checkUniqueWrites, hasUniqueWrites } from './check-unique-writes.js';
import { checkUpdates, matters } from './check-updates.js';
import { explain, nameOf, type Counterexample } from './counterexample.js';
import type { SearchLimits, Verdict } from './model.js';
import { compareInstants, type History, type Operation, type Value } from './operation.js';
import { PackedHistory } from './packed-history.js';
import { FastCheck } from './fast-check.js';
import { show } from './timeline.js';
import { decisive, groupByValue, operationsOf, type ValueGroup } from './value-groups.js';

export interface CheckOptions extends SearchLimits {
  /** What every register holds before its first write. By default `null`, or `""` if the history has appends and never observes `null`. */
  readonly initial?: Value;
}

export interface HistoryResult {
  /** `violated` if one key is; otherwise `unknown` if one key is; otherwise `linearizable`. */
  readonly verdict: Verdict;
  /** In natural order of the keys. */
  readonly keys: readonly KeyResult[];
}

export interface KeyResult {
  readonly key: string;
  readonly verdict: Verdict;
  /** How many operations of the history concern this key. */
  readonly operations: number;
  /** If violated. */
  readonly counterexample: Counterexample | undefined;
  /** The counterexample for people: why, and a time line. Empty if there is none. */
  readonly explanation: string;
}

/**
 * Decides for every key whether its operations are linearizable as one register. That decides the whole, since
 * linearizability is local (Herlihy and Wing 1990, theorem 1).
 *
 * If every value of a key was written once at most, the answer is exact, takes n log n, and a counterexample is as
 * small as any. Otherwise an order is searched for, within the limits; a counterexample is then one of which no
 * operation can be left out. A key with `cas` or `append` is always searched.
 *
 * Throws `SynodError` `invalid_argument` if an operation is not what `Operation` says.
 */
export function checkHistory(history: History | PackedHistory, options: CheckOptions = {}): HistoryResult {
  const packed = PackedHistory.of(history);
  const { initial = packed.initial } = options;
  const fastCheck = new FastCheck(packed, initial);
  const keys = packed.byKey.map(({ key, rows }): KeyResult => {
    if (!fastCheck.passes(rows)) return checkKey(key, packed.operations(rows), { ...options, initial });
    return { key, verdict: 'linearizable', operations: rows.length, counterexample: undefined, explanation: '' };
  });
  keys.sort((a, b) => compareNatural(a.key, b.key));
  const verdict = (['violated', 'unknown'] as const).find((bad) => keys.some((key) => key.verdict === bad));
  return { verdict: verdict ?? 'linearizable', keys };
}

function checkKey(key: string, operations: readonly Operation[], options: CheckOptions): KeyResult {
  const { verdict, counterexample } = checkRegister(operations, options);
  const sorted = counterexample && {
    ...counterexample,
    operations: counterexample.operations.toSorted((a, b) => compareInstants(a.start, b.start)),
  };
  const explanation = sorted ? explain(sorted) : '';
  return { key, verdict, operations: operations.length, counterexample: sorted, explanation };
}

function checkRegister(
  operations: readonly Operation[],
  { initial = null, ...limits }: CheckOptions,
): Pick<KeyResult, 'verdict' | 'counterexample'> {
  const isPlain = ({ f }: Operation) => f === 'read' || f === 'write';
  if (operations.some((it) => !isPlain(it) && matters(it)))
    return checkUpdates(operations.filter(matters), initial, limits);
  const groups = [...groupByValue(operations.filter(isPlain)).values()];
  const unwritten = checkWritten(groups, initial);
  if (unwritten) return { verdict: 'violated', counterexample: unwritten };
  const remaining = decisive(groups);
  if (!hasUniqueWrites(remaining, initial)) return checkBySearch(operationsOf(remaining), initial, limits);
  const counterexample = checkUniqueWrites(remaining, initial);
  return { verdict: counterexample ? 'violated' : 'linearizable', counterexample };
}

/**
 * Finds a read of a value that nobody wrote, or else of one whose every write failed: a write that failed did not
 * happen. The first kind is the smaller proof.
 */
function checkWritten(groups: readonly ValueGroup[], initial: Value): Counterexample | undefined {
  const unwritten = groups.filter(({ value, writes, reads }) => {
    return reads.length > 0 && writes.length === 0 && value !== initial;
  });
  const group = unwritten.find(({ failed }) => failed.length === 0) ?? unwritten[0];
  if (!group) return undefined;
  const read = group.reads[0]!;
  const failed = group.failed.slice(0, 1);
  const why = failed.length > 0 ? `the write of ${show(group.value)} failed` : `nobody wrote ${show(group.value)}`;
  return { operations: [read, ...failed], reasons: [`${nameOf(read)}: ${why}`] };
}
