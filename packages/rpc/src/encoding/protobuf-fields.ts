import { PackedReader, PackedWriter } from './packed-bytes.js';
import { reject } from './wire-checks.js';

/** Protobuf tags: the byte before a field, which holds its number and its wire type. */
export const field = {
  /** Varint fields. */
  number1: 0x08,
  number2: 0x10,
  number3: 0x18,
  number4: 0x20,
  number5: 0x28,
  number6: 0x30,
  /** Length-delimited fields: text, bytes or a message. */
  sized1: 0x0a,
  sized2: 0x12,
  sized3: 0x1a,
  sized4: 0x22,
  sized5: 0x2a,
} as const;

/** Writes Protobuf by hand. It produces the same bytes as the generated code. */
export class FieldWriter extends PackedWriter {
  /** Omits the field if the value is 0. */
  numberField(tag: number, value: number): void {
    if (value === 0) return;
    this.byte(tag);
    this.number(value);
  }

  /** Omits the field if the text is empty. */
  textField(tag: number, value: string): void {
    if (value === '') return;
    this.byte(tag);
    this.text(value);
  }

  /** Writes an element of a repeated field, even if it is empty. */
  listedText(tag: number, value: string): void {
    this.byte(tag);
    this.text(value);
  }

  /** Writes the field even if it is empty. */
  bytesField(tag: number, value: Uint8Array): void {
    this.byte(tag);
    this.number(value.length);
    this.raw(value);
  }

  /** Begins a nested message. Pass the result to `close`. */
  openField(tag: number): number {
    this.byte(tag);
    return this.open();
  }
}

/**
 * Reads Protobuf by hand in its usual form: known fields, in order, each at most once. Throws `SynodError` on any other
 * form. That may still be valid, so the caller should fall back to generated code.
 */
export class FieldReader extends PackedReader {
  constructor(bytes: Buffer) {
    super(bytes, 0);
  }

  expect(tag: number): void {
    if (this.byte() !== tag) reject('message', 'has an unexpected field');
  }

  /** Consumes this tag if it comes next and before `end`, the end of its message. Returns whether it did. */
  has(tag: number, end: number): boolean {
    return this.at < end && this.take(tag);
  }

  /** The number in this field if it comes next, else 0. */
  numberField(tag: number, end: number): number {
    return this.has(tag, end) ? this.number() : 0;
  }

  /** The text in this field if it comes next, else an empty one. */
  textField(tag: number, end: number): string {
    return this.has(tag, end) ? this.text() : '';
  }

  /** Reads the length of a nested part, and checks that the part ends at `end`. */
  last(end: number): void {
    if (this.end() !== end) reject('message', 'has unexpected trailing fields');
  }

  bytes(): Buffer {
    return this.raw(this.number());
  }

  /** Like `bytes`, but without a copy. */
  view(): Buffer {
    return this.part(this.number());
  }

  endsAt(end: number): void {
    if (this.at !== end) reject('message', 'is longer than its length prefix');
  }
}
