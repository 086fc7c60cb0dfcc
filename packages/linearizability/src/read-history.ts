import { historyError, packEvent, readEvent, type PackedEvent } from './event.js';
import { EventScanner } from './event-scanner.js';
import type { History, Instant } from './operation.js';
import { PackedHistory, type PackedOperation } from './packed-history.js';
import { SpelledWords } from './spelled-words.js';
import { noWord } from './words.js';

/**
 * Reads a history, JSON lines (docs/reference/formats.md), given whole or line by line. Blank lines and a byte
 * order mark are let pass. Throws `SynodError` `invalid_argument` that names the first wrong line.
 */
export function readHistory(text: string | Iterable<string>): History {
  const reader = new HistoryReader();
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
  #line = 0;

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
    // A file with CR line ends arrives as one line. No JSON value holds a CR between `}` and `{`.
    if (/\}[ \t]*\r\s*\{/.test(text)) {
      for (const part of text.split('\r')) this.add(part);
      return;
    }
    this.#line++;
    const line = (this.#line === 1 ? text.replace(/^\uFEFF/, '') : text).trim();
    if (this.#processes.size === 0 && /^\[\s*(\{|$)/.test(line)) {
      throw this.#error("this is a JSON array: write one object per line, for example with jq -c '.[]'");
    }
    if (line !== '') this.#take(packEvent(readEvent(line, this.#line), this.#words));
  }

  /** The operations in order of their last lines; those without an end have an unknown outcome. */
  end(): History {
    return this.endPacked().unpack();
  }

  /** The same without an object for each operation: for who only wants it checked. */
  endPacked(): PackedHistory {
    if (this.#rest.length > 0) this.add(Buffer.concat(this.#rest.splice(0)).toString());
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
      const event = this.#scanner.scan(at);
      if (event === undefined) {
        const end = lines.indexOf(lineFeed, at);
        this.add(lines.toString('utf8', at, end));
        at = end + 1;
      } else {
        this.#line++;
        this.#take(event);
        at = this.#scanner.end;
      }
    }
  }

  #take(event: PackedEvent): void {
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
    process.line = this.#line;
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
    if (invoked.key !== event.key) throw this.#error(`has a different key than its invocation in line ${line}`);
    const repeats = event.f !== 'read' && (event.value !== noWord || event.expected !== undefined);
    if (repeats && (event.value !== invoked.value || event.expected !== invoked.expected)) {
      throw this.#error(`has a different value than its invocation in line ${line}`);
    }
    this.#advance(process, event);
    process.open = undefined;
    if (type === 'ok' || type === 'fail') {
      const { f, key, mismatch, writer } = event;
      const counter = invoked.expected ?? event.counter;
      const value = f === 'read' ? event.value : invoked.value;
      const start = invoked.time;
      this.#history.add({ process: name, f, key, value, outcome: type, mismatch, start, end: time, counter, writer });
    } else {
      process.retiredAt = this.#line;
      this.#history.add(unknownOutcome(invoked));
    }
  }

  #advance(process: Process, { process: name, time }: PackedEvent): void {
    if (time < process.last)
      throw this.#error(`time: ${time} is before ${process.last}, the previous time of process ${name}`);
    process.last = time;
  }

  #error(what: string): Error {
    return historyError(this.#line, what);
  }
}

interface Process {
  open: PackedEvent | undefined;
  /** Of its last invocation. */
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
