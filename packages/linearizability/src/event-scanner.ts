import type { Event } from './event.js';
import type { Tag, Value } from './operation.js';
import { RecentWords } from './recent-words.js';

/** So many digits are always an exact number. */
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

/** Bytes that are expected: four at least, for they are compared four at a time. The last four may overlap the others. */
interface Literal {
  readonly length: number;
  readonly words: Int32Array;
  readonly last: number;
}

function literal(text: string): Literal {
  const bytes = Buffer.from(text);
  const { length } = bytes;
  const words = Int32Array.from({ length: (length - 1) >> 2 }, (_, i) => bytes.readInt32LE(4 * i));
  return { length, words, last: bytes.readInt32LE(length - 4) };
}

const beforeProcess = literal('{"process":');
const beforeValue = literal('","value":');
const noValue = literal('null');
const beforeTime = literal(',"time":');
const beforeTag = literal(',"tag":[');
/** What may stand between the process and the key. */
const kinds = (['invoke', 'ok', 'fail', 'info'] as const).flatMap((type) =>
  (['read', 'write'] as const).map((f) => ({ type, f, text: literal(`,"type":"${type}","f":"${f}","key":"`) })),
);

/**
 * Reads lines of a history as `JSON.stringify` writes them: their fields in the order of docs/formats.md, texts of
 * printable ASCII without escapes, whole numbers. Synod's own recorders write such lines, and to read them so takes a
 * fraction of the time that JSON does. Whatever else a line may be is left to `readEvent`.
 */
export class EventScanner {
  readonly #words = new RecentWords();
  #bytes: Buffer = Buffer.alloc(0);
  #view: DataView = new DataView(new ArrayBuffer(0));
  #at = 0;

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
  scan(from: number): Event | undefined {
    this.#at = from;
    if (!this.#take(beforeProcess)) return undefined;
    const process = this.#whole();
    const kind = this.#kind();
    if (process === undefined || kind === undefined) return undefined;
    const { type, f } = kind;
    const key = this.#text();
    if (key === undefined || !this.#take(beforeValue)) return undefined;
    const value = this.#value();
    if (value === undefined || !this.#take(beforeTime)) return undefined;
    const time = this.#whole();
    if (time === undefined) return undefined;
    const hasTag = type === 'ok' && this.#take(beforeTag);
    const tag = hasTag ? this.#tag() : undefined;
    if ((hasTag && tag === undefined) || !this.#takeTwo(closingBrace, lineFeed)) return undefined;
    return { process, type, f, key, value, time, tag };
  }

  /** Whether these bytes come next; then it goes on behind them. */
  #take({ length, words, last }: Literal): boolean {
    const view = this.#view;
    const at = this.#at;
    if (at + length > this.#bytes.length || view.getInt32(at + length - 4, true) !== last) return false;
    for (let i = 0; i < words.length; i++) if (view.getInt32(at + 4 * i, true) !== words[i]) return false;
    this.#at = at + length;
    return true;
  }

  #takeTwo(first: number, second: number): boolean {
    if (this.#bytes[this.#at] !== first || this.#bytes[this.#at + 1] !== second) return false;
    this.#at += 2;
    return true;
  }

  #kind(): Pick<Event, 'type' | 'f'> | undefined {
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
  #text(): string | undefined {
    const bytes = this.#bytes;
    const from = this.#at;
    let at = from;
    let hash = 0;
    for (let byte = bytes[at]!; byte !== quote; byte = bytes[++at]!) {
      if (byte < space || byte > tilde || byte === backslash) return undefined;
      hash = (Math.imul(hash, 31) + byte) | 0;
    }
    this.#at = at;
    return this.#words.of(bytes, from, at, hash);
  }

  #value(): Value | undefined {
    if (this.#bytes[this.#at] !== quote) return this.#take(noValue) ? null : undefined;
    this.#at++;
    const text = this.#text();
    this.#at++;
    return text;
  }

  #tag(): Tag | undefined {
    const counter = this.#whole();
    if (counter === undefined || !this.#takeTwo(comma, quote)) return undefined;
    const writer = this.#text();
    return writer !== undefined && this.#takeTwo(quote, closingBracket) ? [counter, writer] : undefined;
  }
}
