import { inspect } from 'node:util';
import { SynodError } from '@synod/kernel';
import { compareInstants, endOf, functions, isValue, valueForms, type History, type Operation } from './operation.js';

/** Histories that were read: what their lines had to keep to, their operations do. */
const read = new WeakSet<History>();

/** From now on nobody looks at the operations of this history again. */
export function vouchFor(history: History): History {
  read.add(history);
  return history;
}

/**
 * Checks operations that were built in memory by the same rules as the lines of a history, because a verdict on invalid
 * ones would be meaningless. Throws `SynodError` `invalid_argument`, naming the operation.
 */
export function demandValid(history: History): void {
  if (read.has(history)) return;
  if (!Array.isArray(history)) {
    const why = `${show(history)} is not an array of operations: use readHistory to parse JSON lines`;
    throw new SynodError('invalid_argument', `history: ${why}`);
  }
  for (let i = 0; i < history.length; i++) demandOperation(history[i], i);
  // Most histories have the operations of a process in order, and need not be sorted.
  const overlap = findOverlap(history) && findOverlap(history.toSorted(byTime));
  if (!overlap) return;
  const [earlier, later] = overlap;
  const other = `history[${history.indexOf(earlier)}]`;
  const why =
    earlier.outcome === 'info'
      ? `cannot be reused after the unknown outcome of ${other}`
      : `has not completed ${other}, and a process runs one operation at a time`;
  throw refused(history.lastIndexOf(later), `: process ${later.process} ${why}`);
}

const wholeForms = 'a whole number (bigint above 2^53-1)';

function demandOperation(operation: unknown, i: number): void {
  if (typeof operation !== 'object' || operation === null) throw refused(i, `: ${show(operation)} is not an operation`);
  const { process, f, key, value, expected, outcome, mismatch, start, end, tag } = operation as Record<
    keyof Operation,
    unknown
  >;
  demand(isWhole(process), i, 'process', process, wholeForms);
  demand(functions.includes(f as Operation['f']), i, 'f', f, functions.join(', '));
  demand(typeof key === 'string', i, 'key', key, 'text');
  demand(isValue(value), i, 'value', value, valueForms);
  demand(outcome === 'ok' || outcome === 'fail' || outcome === 'info', i, 'outcome', outcome, 'ok, fail, info');
  if (f === 'append') demand(typeof value === 'string', i, 'value', value, 'text');
  if (f === 'cas') demand(isValue(expected), i, 'expected', expected, valueForms);
  if (f === 'cas' && mismatch !== undefined) {
    demand(typeof mismatch === 'boolean', i, 'mismatch', mismatch, 'true or false');
    if (mismatch && outcome !== 'fail') throw refused(i, '.mismatch: is only allowed on a cas that failed');
  }
  demand(isWhole(start), i, 'start', start, wholeForms);
  if (outcome !== 'info') {
    demand(isWhole(end), i, 'end', end, wholeForms);
    if (end < start) throw refused(i, `.end: ${end} is before ${start}, its start`);
  } else if (end !== undefined) throw refused(i, '.end: is only allowed on ok and fail, not on info');
  if (tag === undefined) return;
  if (outcome !== 'ok') throw refused(i, `.tag: is only allowed on ok, not on ${outcome}`);
  if (f === 'cas' || f === 'append') throw refused(i, `.tag: is only allowed on read and write, not on ${f}`);
  demand(isTag(tag), i, 'tag', tag, '[counter, "writer"]');
}

function isWhole(value: unknown): value is number | bigint {
  return (Number.isSafeInteger(value) || typeof value === 'bigint') && (value as number | bigint) >= 0;
}

function isTag(tag: unknown): boolean {
  return Array.isArray(tag) && tag.length === 2 && isWhole(tag[0]) && typeof tag[1] === 'string';
}

/** An operation that its process began before the one in front of it had ended, and that one. */
function findOverlap(history: History): readonly [earlier: Operation, later: Operation] | undefined {
  const last = new Map<Operation['process'], Operation>();
  for (const operation of history) {
    const before = last.get(operation.process);
    if (before && endOf(before) > operation.start) return [before, operation];
    last.set(operation.process, operation);
  }
  return undefined;
}

function byTime(a: Operation, b: Operation): number {
  return compareInstants(a.start, b.start) || compareInstants(endOf(a), endOf(b));
}

function demand(holds: boolean, i: number, field: string, value: unknown, forms: string): asserts holds {
  if (holds) return;
  throw refused(i, `.${field}: ${value === undefined ? 'is missing: write' : `${show(value)} is not`} ${forms}`);
}

function refused(i: number, complaint: string): SynodError {
  return new SynodError('invalid_argument', `history[${i}]${complaint}`);
}

function show(value: unknown): string {
  return inspect(value, { depth: 0, breakLength: Infinity, maxArrayLength: 3, maxStringLength: 40 });
}
