import type { PackedEvent } from './event.js';
import { emptyHash, hashWith, type SpelledWords } from './spelled-words.js';
import { noWord, type Word } from './words.js';

/** A number of at most this many digits is always exact. */
const exactDigits = 15;

const lineFeed = 0x0a;
const space = 0x20;
const quote = 0x22;
const comma = 0x2c;
const zero = 0x30;
const backslash = 0x5c;
const closingBracket = 0x5d;
const closingBrace = 0x7d;
const tilde = 0x7e;

/**
 * Expected bytes. There are at least eight, because they are compared eight at a time, as doubles. Printable ASCII is
 * never NaN or a zero, so equal doubles are equal bytes. The last eight may overlap the others.
 */
interface Literal {
  readonly length: number;
  readonly doubles: Float64Array;
  readonly last: number;
}

function literal(text: string): Literal {
  const bytes = Buffer.from(text);
  const { length } = bytes;
  const doubles = Float64Array.from({ length: (length - 1) >> 3 }, (_, i) => bytes.readDoubleLE(8 * i));
  return { length, doubles, last: bytes.readDoubleLE(length - 8) };
}

const beforeProcess = literal('{"process":');
const beforeValue = literal('","value":"');
const noValue = literal('","value":null,"time":');
const behindValue = literal('","time":');
const beforeTag = literal(',"tag":[');
/** What may stand between the process and the key. */
const kinds = (['invoke', 'ok', 'fail', 'info'] as const).flatMap((type) =>
  (['read', 'write'] as const).map((f) => ({ type, f, text: literal(`,"type":"${type}","f":"${f}","key":"`) })),
);

/**
 * Reads lines of a history as `JSON.stringify` writes them: their fields in the order of docs/reference/fault-tests.md, texts of
 * printable ASCII without escapes, whole numbers. Synod's own recorders write such lines, and to read them so takes a
 * fraction of the time that JSON does. Whatever else a line may be is left to `readEvent`.
 */
export class EventScanner {
  readonly #words: SpelledWords;
  #bytes: Buffer = Buffer.alloc(0);
  #view: DataView = new DataView(new ArrayBuffer(0));
  #at = 0;

  constructor(words: SpelledWords) {
    this.#words = words;
  }

  /** Where the line begins that comes behind the last one that was read. */
  get end(): number {
    return this.#at;
  }

  /** What is scanned from now on: whole lines. */
  open(bytes: Buffer): void {
    this.#bytes = bytes;
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  }

  /** The event in the line that begins there; undefined if it is of another form. */
  scan(from: number): PackedEvent | undefined {
    this.#at = from;
    if (!this.#take(beforeProcess)) return undefined;
    const process = this.#whole();
    const kind = this.#kind();
    if (process === undefined || kind === undefined) return undefined;
    const { type, f } = kind;
    const key = this.#text();
    if (key === undefined) return undefined;
    const value = this.#value();
    if (value === undefined) return undefined;
    const time = this.#whole();
    if (time === undefined) return undefined;
    const hasTag = type === 'ok' && this.#take(beforeTag);
    const counter = hasTag ? this.#whole() : 0;
    const writer = hasTag ? this.#writer() : noWord;
    if (counter === undefined || writer === undefined || !this.#takeTwo(closingBrace, lineFeed)) return undefined;
    return { process, type, f, key, value, time, counter, writer };
  }

  /** Whether these bytes come next; then it goes on behind them. */
  #take({ length, doubles, last }: Literal): boolean {
    const view = this.#view;
    const at = this.#at;
    if (at + length > this.#bytes.length || view.getFloat64(at + length - 8, true) !== last) return false;
    for (let i = 0; i < doubles.length; i++) if (view.getFloat64(at + 8 * i, true) !== doubles[i]) return false;
    this.#at = at + length;
    return true;
  }

  #takeTwo(first: number, second: number): boolean {
    if (this.#bytes[this.#at] !== first || this.#bytes[this.#at + 1] !== second) return false;
    this.#at += 2;
    return true;
  }

  #kind(): Pick<PackedEvent, 'type' | 'f'> | undefined {
    for (let i = 0; i < kinds.length; i++) if (this.#take(kinds[i]!.text)) return kinds[i];
    return undefined;
  }

  #whole(): number | undefined {
    const bytes = this.#bytes;
    const from = this.#at;
    let at = from;
    let number = 0;
    for (let digit = bytes[at]! - zero; digit >= 0 && digit <= 9; digit = bytes[++at]! - zero) {
      number = number * 10 + digit;
    }
    const digits = at - from;
    if (digits === 0 || digits > exactDigits || (digits > 1 && bytes[from] === zero)) return undefined;
    this.#at = at;
    return number;
  }

  /** What stands before the next quote, which is left. */
  #text(): Word | undefined {
    const bytes = this.#bytes;
    const from = this.#at;
    let at = from;
    let hash = emptyHash;
    for (let byte = bytes[at]!; byte !== quote; byte = bytes[++at]!) {
      if (byte < space || byte > tilde || byte === backslash) return undefined;
      hash = hashWith(hash, byte);
    }
    this.#at = at;
    return this.#words.spelled(bytes, from, at, hash);
  }

  /** All between the key and the time. */
  #value(): Word | undefined {
    if (!this.#take(beforeValue)) return this.#take(noValue) ? noWord : undefined;
    const text = this.#text();
    return this.#take(behindValue) ? text : undefined;
  }

  /** What follows the counter of a tag. */
  #writer(): Word | undefined {
    const writer = this.#takeTwo(comma, quote) ? this.#text() : undefined;
    return writer !== undefined && this.#takeTwo(quote, closingBracket) ? writer : undefined;
  }
}
