import { SynodError } from '@synod/kernel';
import {
  functions,
  isValue,
  valueForms,
  type Instant,
  type Operation,
  type Outcome,
  type Tag,
  type Value,
} from './operation.js';
import type { Word, Words } from './words.js';

/** One line of a history (docs/reference/fault-tests.md). */
export interface Event {
  readonly process: number | bigint;
  readonly type: 'invoke' | Outcome;
  readonly f: Operation['f'];
  readonly key: string | undefined;
  readonly value: Value;
  /** The value that a `cas` compares with. Undefined on a completion that leaves out `[expected, value]`. */
  readonly expected?: Value | undefined;
  readonly mismatch?: boolean;
  readonly time: Instant | undefined;
  readonly tag: Tag | undefined;
}

/** The same with words for its texts and values. `key` and `writer`, of its tag, are `noWord` if it has none. */
export interface PackedEvent extends Pick<Event, 'process' | 'type' | 'f' | 'mismatch'> {
  readonly time: Instant;
  readonly key: Word;
  readonly value: Word;
  readonly expected?: Word | undefined;
  readonly counter: Tag[0];
  readonly writer: Word;
}

/** `position`: its time, if it has none. */
export function packEvent(event: Event, words: Words, position: number): PackedEvent {
  const { process, type, f, key = null, value, expected, mismatch = false, time = position, tag } = event;
  const [counter, writer] = tag ?? [0, null];
  const packed = {
    process,
    type,
    f,
    key: words.of(key),
    value: words.of(value),
    time,
    counter,
    writer: words.of(writer),
  };
  return f === 'cas'
    ? { ...packed, expected: expected === undefined ? undefined : words.of(expected), mismatch }
    : packed;
}

const synonyms = new Map<unknown, Operation['f']>([
  ['get', 'read'],
  ['put', 'write'],
]);

/** Reads the fields of one event. Throws `SynodError` `invalid_argument`; `line` begins its message. Unknown fields are ignored. */
export function readEvent(fields: Record<string, unknown>, line: number): Event {
  const type = readWord(nameIn(fields.type), 'type', ['invoke', 'ok', 'fail', 'info'], line);
  const process = readWhole(fields.process, 'process', line);
  const name = nameIn(fields.f);
  const f = synonyms.get(name) ?? readWord(name, 'f', functions, line);
  const { time, tag, mismatch } = fields;
  if (tag !== undefined && type !== 'ok') throw historyError(line, `tag: is only allowed on ok, not on ${type}`);
  if (tag !== undefined && (f === 'cas' || f === 'append')) {
    throw historyError(line, `tag: is only allowed on read and write, not on ${f}`);
  }
  const [key, value = null] =
    fields.key === undefined && isKeyed(f, fields.value) ? fields.value : [fields.key, fields.value];
  return {
    process,
    type,
    f,
    key: key === undefined ? undefined : readKey(key, line),
    ...readArguments(type, f, value, line),
    ...(f === 'cas' && mismatch !== undefined && { mismatch: readMismatch(type, mismatch, line) }),
    time: time === undefined ? undefined : readWhole(time, 'time', line),
    tag: tag === undefined ? undefined : readTag(tag, line),
  };
}

/** Jepsen records the faults that it injects as operations of this process. */
export function isNemesis(fields: Record<string, unknown>): boolean {
  return nameIn(fields.process) === 'nemesis';
}

/** Without the colon of a keyword. */
function nameIn(value: unknown): unknown {
  return typeof value === 'string' && value.startsWith(':') ? value.slice(1) : value;
}

function isPair(value: unknown): value is [unknown, unknown] {
  return Array.isArray(value) && value.length === 2;
}

/** Whether a value is a `[key value]` of `jepsen.independent`. That is never ambiguous, because a register cannot hold a pair. */
function isKeyed(f: Event['f'], value: unknown): value is [unknown, unknown] {
  return isPair(value) && (f !== 'cas' || isPair(value[1]));
}

/** `line 3: what`, as an error. */
export function historyError(line: number, what: string): SynodError {
  return new SynodError('invalid_argument', `line ${line}: ${what}`);
}

/** Parses one of the JSON lines. */
export function readObject(text: string, line: number): Record<string, unknown> {
  let record: unknown;
  try {
    record = JSON.parse(text);
  } catch (error) {
    throw historyError(line, `is not JSON (${(error as Error).message})`);
  }
  if (typeof record !== 'object' || record === null || Array.isArray(record)) {
    throw historyError(line, 'is not a JSON object');
  }
  return record as Record<string, unknown>;
}

function readWord<W extends string>(value: unknown, field: string, words: readonly W[], line: number): W {
  const word = words.find((it) => it === value);
  if (word === undefined) throw malformed(line, field, value, words.join(', '));
  return word;
}

function readKey(key: unknown, line: number): string {
  if (typeof key !== 'string' && !Number.isSafeInteger(key))
    throw malformed(line, 'key', key, 'text or a whole number');
  return `${key as string | number}`;
}

/** Whole numbers above 2^53-1 are decimal text; as JSON numbers they would have been rounded already. */
function readWhole(value: unknown, field: string, line: number): number | bigint {
  if (Number.isSafeInteger(value) && (value as number) >= 0) return value as number;
  if (typeof value !== 'string' || !/^(?:0|[1-9]\d*)$/.test(value)) {
    throw malformed(line, field, value, 'a whole number (decimal text above 2^53-1)');
  }
  const exact = BigInt(value);
  return exact <= Number.MAX_SAFE_INTEGER ? Number(exact) : exact;
}

function readArguments(
  type: Event['type'],
  f: Event['f'],
  value: unknown,
  line: number,
): Pick<Event, 'value' | 'expected'> {
  // In place of the value, Jepsen may record why an operation did not succeed.
  if (type === 'fail' || type === 'info') return { value: isValue(value) ? value : null };
  if (type === 'ok' && value === null) return { value };
  if (f === 'append' && typeof value !== 'string') throw malformed(line, 'value', value, 'text');
  if (f !== 'cas') return { value: readValue(value, line) };
  if (!isPair(value)) throw malformed(line, 'value', value, '[expected, new]');
  return { expected: readValue(value[0], line), value: readValue(value[1], line) };
}

function readMismatch(type: Event['type'], mismatch: unknown, line: number): boolean {
  if (typeof mismatch !== 'boolean') throw malformed(line, 'mismatch', mismatch, 'true or false');
  if (mismatch && type !== 'fail') throw historyError(line, `mismatch: is only allowed on fail, not on ${type}`);
  return mismatch;
}

function readValue(value: unknown, line: number): Value {
  if (!isValue(value)) throw malformed(line, 'value', value, valueForms);
  return value;
}

function readTag(tag: unknown, line: number): Tag {
  const [counter, writer, ...more] = Array.isArray(tag) ? (tag as unknown[]) : [];
  if (typeof writer !== 'string' || more.length > 0) throw malformed(line, 'tag', tag, '[counter, "writer"]');
  return [readWhole(counter, 'tag[0]', line), writer];
}

function malformed(line: number, field: string, value: unknown, expected: string): SynodError {
  if (value === undefined) return historyError(line, `${field}: is missing: write ${expected}`);
  const written = JSON.stringify(value);
  const shown = written.length > 80 ? `${written.slice(0, 80)}…` : written;
  return historyError(line, `${field}: ${shown} is not ${expected}`);
}
