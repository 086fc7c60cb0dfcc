import { historyError, isNemesis, packEvent, readEvent, type PackedEvent } from './event.js';
import { EventScanner } from './event-scanner.js';
import { formatOf, jsonLines, type Format } from './history-formats.js';
import type { History, Instant } from './operation.js';
import { PackedHistory, type PackedOperation } from './packed-history.js';
import { SpelledWords } from './spelled-words.js';
import { noWord } from './words.js';

export interface ReadOptions {
  /** Whether every `cas` that failed found another value than it expected, unless it says otherwise. By default it only had no effect. */
  readonly failedCasIsMismatch?: boolean;
}

/** The key of a history without keys. */
const onlyKey = 'register';

/**
 * Reads a history in JSON lines, EDN or a Jepsen log (docs/reference/fault-tests.md), given whole or line by line. Blank lines and a byte
 * order mark are ignored. Throws `SynodError` `invalid_argument` that names the first wrong line.
 */
export function readHistory(text: string | Iterable<string>, options?: ReadOptions): History {
  const reader = new HistoryReader(options);
  // A lone surrogate has no bytes.
  if (typeof text === 'string' && !/\p{Surrogate}/u.test(text)) reader.addBytes(Buffer.from(text));
  else for (const line of typeof text === 'string' ? text.split('\n') : text) reader.add(line);
  return reader.end();
}

/**
 * Only LF ends a line, and CR LF, whose CR is white space in JSON: U+2028, at which others end lines too, may stand in
 * JSON as it is.
 */
const lineFeed = 0x0a;

/**
 * Reads a history as it arrives, such as from a stream: `addBytes` as they come, or `add` each of its lines, then `end` or `endPacked`.
 * The bytes of a file that Synod has recorded are read several times as fast as its lines.
 */
export class HistoryReader {
  readonly #words = new SpelledWords();
  readonly #history = new PackedHistory(this.#words);
  readonly #processes = new Map<number | bigint, Process>();
  readonly #scanner = new EventScanner(this.#words);
  /** Bytes behind the last line break. */
  readonly #rest: Uint8Array[] = [];
  readonly #failedCasIsMismatch: boolean;
  #format: Format | undefined;
  /** The first lines, until they show the format. */
  readonly #undecided: [text: string, line: number][] = [];
  /** All events have a time or none has, and likewise all invocations a key. */
  #first: { readonly line: number; readonly hasKey: boolean; readonly hasTime: boolean } | undefined;
  #line = 0;
  /** Where the latest event began. */
  #eventLine = 0;
  /** Stands in for its time. It is that line, unless events share lines. */
  #position = 0;
  /** Whether the history has keys and times. Only JSON lines have times. */
  #isScannable = false;
  #nemesisEvents = 0;

  constructor({ failedCasIsMismatch = false }: ReadOptions = {}) {
    this.#failedCasIsMismatch = failedCasIsMismatch;
  }

  /** Takes the next bytes, UTF-8, wherever they are cut. */
  addBytes(bytes: Uint8Array): void {
    const end = bytes.lastIndexOf(lineFeed) + 1;
    if (end > 0) {
      const second = bytes.indexOf(lineFeed) + 1;
      this.#addLines(Buffer.concat([...this.#rest.splice(0), bytes.subarray(0, second)]));
      this.#addLines(Buffer.from(bytes.buffer, bytes.byteOffset + second, end - second));
    }
    if (end < bytes.length) this.#rest.push(Buffer.from(bytes.subarray(end)));
  }

  /** Takes the next line, with or without what ended it. */
  add(text: string): void {
    // A file with CR line ends arrives as one line. Within a JSON object a CR is white space, but none stands between `}` and `{`.
    if (/\}[ \t]*\r\s*\{/.test(text) || (/\r[^\r\n]/.test(text) && !/^\s*\{\s*"/.test(text))) {
      for (const part of text.split('\r')) this.add(part);
      return;
    }
    const line = (++this.#line === 1 ? text.replace(/^\uFEFF/, '') : text).replace(/\r?\n?$/, '');
    if (this.#format) return this.#format.add(line, this.#line);
    if (line.trim() === '') return;
    this.#undecided.push([line, this.#line]);
    const format = formatOf(this.#undecided.map(([it]) => it).join('\n'), this.#takeFields);
    if (format) this.#begin(format);
  }

  /** How many events of Jepsen's nemesis were skipped so far. */
  get nemesisEvents(): number {
    return this.#nemesisEvents;
  }

  /** The operations in order of their last lines; those without an end have an unknown outcome. */
  end(): History {
    return this.endPacked().unpack();
  }

  /** The same without an object for each operation: for who only wants it checked. */
  endPacked(): PackedHistory {
    if (this.#rest.length > 0) this.add(Buffer.concat(this.#rest.splice(0)).toString());
    if (this.#undecided.length > 0) this.#begin(jsonLines(this.#takeFields));
    this.#format?.end();
    for (const process of this.#processes.values()) {
      if (process.open) this.#history.add(unknownOutcome(process.open));
      process.open = undefined;
    }
    return this.#history;
  }

  /** `lines`: whole ones. */
  #addLines(lines: Buffer): void {
    this.#scanner.open(lines);
    for (let at = 0; at < lines.length;) {
      const event = this.#isScannable ? this.#scanner.scan(at) : undefined;
      if (event === undefined) {
        const end = lines.indexOf(lineFeed, at);
        this.add(lines.toString('utf8', at, end));
        at = end + 1;
      } else {
        this.#take(event, ++this.#line);
        at = this.#scanner.end;
      }
    }
  }

  #begin(format: Format): void {
    this.#format = format;
    for (const [text, line] of this.#undecided.splice(0)) format.add(text, line);
  }

  readonly #takeFields = (fields: Record<string, unknown>, line: number): void => {
    if (isNemesis(fields)) {
      this.#nemesisEvents++;
      return;
    }
    const event = readEvent(fields, line);
    const [hasKey, hasTime] = [event.key !== undefined, event.time !== undefined];
    const first = (this.#first ??= { line, hasKey, hasTime });
    this.#isScannable = first.hasKey && first.hasTime;
    const unlikeFirst = (field: string, has: boolean) =>
      historyError(
        line,
        `${field}: ${has ? `is given, but line ${first.line} has none` : `is missing, but line ${first.line} has one`}`,
      );
    if (hasTime !== first.hasTime) throw unlikeFirst('time', hasTime);
    if (event.type === 'invoke' && hasKey !== first.hasKey) throw unlikeFirst('key', hasKey);
    const key = first.hasKey || hasKey ? event.key : onlyKey;
    const mismatch = event.mismatch ?? (this.#failedCasIsMismatch && event.type === 'fail');
    this.#position = Math.max(this.#position + 1, line);
    this.#take(packEvent({ ...event, key, mismatch }, this.#words, this.#position), line);
  };

  #take(event: PackedEvent, line: number): void {
    this.#eventLine = line;
    if (event.type === 'invoke') this.#invoke(event);
    else this.#end(event);
  }

  #invoke(event: PackedEvent): void {
    const { process: name, time } = event;
    const process = this.#processes.get(name) ?? this.#newProcess(name, time);
    if (process.retiredAt !== undefined) {
      throw this.#error(`process ${name} cannot be reused after the unknown outcome in line ${process.retiredAt}`);
    }
    if (process.open)
      throw this.#error(`process ${name} has not completed the operation invoked in line ${process.line}`);
    this.#advance(process, event);
    process.open = event;
    process.line = this.#eventLine;
  }

  #newProcess(name: PackedEvent['process'], last: Instant): Process {
    const process = { open: undefined, line: 0, last, retiredAt: undefined };
    this.#processes.set(name, process);
    return process;
  }

  #end(event: PackedEvent): void {
    const { process: name, type, time } = event;
    const process = this.#processes.get(name);
    if (!process?.open) throw this.#error(`process ${name} has no pending operation to complete`);
    const { open: invoked, line } = process;
    if (invoked.f !== event.f) throw this.#error(`ends a ${event.f}, but line ${line} invoked a ${invoked.f}`);
    if (event.key !== noWord && event.key !== invoked.key)
      throw this.#error(`has a different key than its invocation in line ${line}`);
    const repeats = type === 'ok' && event.f !== 'read' && (event.value !== noWord || event.expected !== undefined);
    if (repeats && (event.value !== invoked.value || event.expected !== invoked.expected)) {
      throw this.#error(`has a different value than its invocation in line ${line}`);
    }
    this.#advance(process, event);
    process.open = undefined;
    if (type === 'ok' || type === 'fail') {
      const { f, mismatch, writer } = event;
      const counter = invoked.expected ?? event.counter;
      const value = f === 'read' ? event.value : invoked.value;
      const { key, time: start } = invoked;
      this.#history.add({ process: name, f, key, value, outcome: type, mismatch, start, end: time, counter, writer });
    } else {
      process.retiredAt = this.#eventLine;
      this.#history.add(unknownOutcome(invoked));
    }
  }

  #advance(process: Process, { process: name, time }: PackedEvent): void {
    if (time < process.last)
      throw this.#error(`time: ${time} is before ${process.last}, the previous time of process ${name}`);
    process.last = time;
  }

  #error(what: string): Error {
    return historyError(this.#eventLine, what);
  }
}

interface Process {
  open: PackedEvent | undefined;
  /** The line of its last invocation. */
  line: number;
  last: Instant;
  /** The line of its unknown outcome. */
  retiredAt: number | undefined;
}

function unknownOutcome({ process, f, key, value, expected = 0, time }: PackedEvent): PackedOperation {
  return {
    process,
    f,
    key,
    value,
    outcome: 'info',
    mismatch: false,
    start: time,
    end: undefined,
    counter: expected,
    writer: noWord,
  };
}
