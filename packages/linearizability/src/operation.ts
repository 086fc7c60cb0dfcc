/** What a register holds. `null` is no value, which by default is the state before the first write. */
export type Value = string | number | boolean | null;

/** What a value can be, for people. */
export const valueForms = 'text, true, false, null or a number (decimal text above 2^53-1)';

/** Rejects whole numbers above 2^53-1, because they may have been rounded already. */
export function isValue(value: unknown): value is Value {
  if (typeof value !== 'number') return value === null || typeof value === 'string' || typeof value === 'boolean';
  return Number.isSafeInteger(value) || (Number.isFinite(value) && !Number.isInteger(value));
}

/** Nanoseconds on one monotonic clock, exact: `bigint` above 2^53-1. */
export type Instant = number | bigint;

/** The part of a timestamp that is exchanged: its counter and its writer. */
export type Tag = readonly [counter: number | bigint, writer: string];

/** How an operation ended: it happened; it did not; nobody knows, and it may still happen at any time. */
export type Outcome = 'ok' | 'fail' | 'info';

/** What can be done to a register. */
export const functions = ['read', 'write', 'cas', 'append'] as const;

/** One operation on one register, from its invocation to its end. */
export interface Operation {
  /** The client that ran it. A process runs one operation at a time, and none after an unknown outcome. */
  readonly process: number | bigint;
  /** `cas` writes `value` if the register holds `expected`. `append` adds the text `value` to its end. */
  readonly f: (typeof functions)[number];
  readonly key: string;
  /** What was to be written, or what a read that is `ok` returned. */
  readonly value: Value;
  /** Only on `cas`: the value that it compares with. */
  readonly expected?: Value | undefined;
  readonly outcome: Outcome;
  /** Only on a `cas` that failed: the register certainly held another value than `expected`. Other failures only mean "no effect". */
  readonly mismatch?: boolean | undefined;
  readonly start: Instant;
  /** Undefined if the outcome is unknown. */
  readonly end: Instant | undefined;
  readonly tag?: Tag | undefined;
}

/** Operations in any order. */
export type History = readonly Operation[];

/**
 * The end of an operation, or infinity if it may still happen. Instants and infinity compare exactly in any mixture:
 * JavaScript compares a bigint with a number by their mathematical values.
 */
export function endOf({ end }: Operation): Instant {
  return end ?? Infinity;
}

/**
 * Whether `a` had ended when `b` began, the "precedes" of Herlihy and Wing. Equal times say nothing: on a clock that
 * ticks slower than the operations, ordering them would report violations that did not happen.
 */
export function precedes(a: Operation, b: Operation): boolean {
  return endOf(a) < b.start;
}

/** The value that an operation read or compared with; undefined for a write or an append. */
export function observedBy({ f, value, expected }: Operation): Value | undefined {
  return f === 'read' ? value : f === 'cas' ? expected : undefined;
}

/** Smaller first. */
export function compareInstants(a: Instant, b: Instant): number {
  return a < b ? -1 : a > b ? 1 : 0;
}
