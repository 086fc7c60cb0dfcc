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

/** One line of a history (docs/reference/formats.md). */
export interface Event {
  readonly process: number | bigint;
  readonly type: 'invoke' | Outcome;
  readonly f: Operation['f'];
  readonly key: string;
  readonly value: Value;
  /** Of a `cas`; undefined if its completion does not repeat the pair. */
  readonly expected?: Value | undefined;
  readonly mismatch?: boolean;
  readonly time: Instant;
  readonly tag: Tag | undefined;
}

/** The same with words for its texts and values. `writer`: of its tag, `noWord` if it has none. */
export interface PackedEvent extends Pick<Event, 'process' | 'type' | 'f' | 'time' | 'mismatch'> {
  readonly key: Word;
  readonly value: Word;
  readonly expected?: Word | undefined;
  readonly counter: Tag[0];
  readonly writer: Word;
}

export function packEvent(
  { process, type, f, key, value, expected, mismatch = false, time, tag }: Event,
  words: Words,
): PackedEvent {
  const [counter, writer] = tag ?? [0, null];
  const event = {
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
    ? { ...event, expected: expected === undefined ? undefined : words.of(expected), mismatch }
    : event;
}

/** Reads one line. Throws `SynodError` `invalid_argument`; `line` begins its message. Unknown fields are let pass. */
export function readEvent(text: string, line: number): Event {
  const record = readObject(text, line);
  const type = readWord(record, 'type', ['invoke', 'ok', 'fail', 'info'], line);
  const { key, tag } = record;
  if (typeof key !== 'string') throw malformed(line, 'key', key, 'text');
  if (tag !== undefined && type !== 'ok') throw historyError(line, `tag: is only allowed on ok, not on ${type}`);
  const process = readWhole(record.process, 'process', line);
  const f = readWord(record, 'f', [...functions], line);
  if (tag !== undefined && (f === 'cas' || f === 'append'))
    throw historyError(line, `tag: is only allowed on read and write, not on ${f}`);
  return {
    process,
    type,
    f,
    key,
    ...readArguments(type, f, record, line),
    time: readWhole(record.time, 'time', line),
    tag: tag === undefined ? undefined : readTag(tag, line),
  };
}

/** `line 3: what`, as an error. */
export function historyError(line: number, what: string): SynodError {
  return new SynodError('invalid_argument', `line ${line}: ${what}`);
}

function readObject(text: string, line: number): Record<string, unknown> {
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

function readWord<W extends string>(record: Record<string, unknown>, field: string, words: W[], line: number): W {
  const word = words.find((it) => it === record[field]);
  if (word === undefined) throw malformed(line, field, record[field], words.join(', '));
  return word;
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
  { value = null, mismatch = false }: Record<string, unknown>,
  line: number,
): Pick<Event, 'value' | 'expected' | 'mismatch'> {
  const isOmitted = value === null && type !== 'invoke';
  if (f === 'append' && typeof value !== 'string' && !isOmitted) throw malformed(line, 'value', value, 'text');
  if (f !== 'cas') return { value: readValue(value, line) };
  if (typeof mismatch !== 'boolean') throw malformed(line, 'mismatch', mismatch, 'true or false');
  if (mismatch && type !== 'fail') throw historyError(line, `mismatch: is only allowed on fail, not on ${type}`);
  if (isOmitted) return { value, mismatch };
  if (!Array.isArray(value) || value.length !== 2) throw malformed(line, 'value', value, '[expected, new]');
  return { expected: readValue(value[0], line), value: readValue(value[1], line), mismatch };
}

function readValue(value: unknown, line: number): Value {
  if (value === undefined) return null;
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
