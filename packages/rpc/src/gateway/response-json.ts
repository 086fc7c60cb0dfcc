// Converts the responses of a gRPC call to JSON as their bytes arrive. No response is ever held whole, so a large one
// stays in the gRPC server, within its bounds, for as long as the HTTP client does not read.
import { ScalarType, type DescField, type DescMessage } from '@bufbuild/protobuf';
import { WireType } from '@bufbuild/protobuf/wire';
import { prefixLength } from '../stream/unfinished-message.js';

/** A varint of up to so many bytes fits a `number`. */
const safeVarintBytes = 7;

/** The next part of a response's JSON. */
export interface JsonPart {
  readonly text: string;
  /** Whether the response ends with it. */
  readonly isLast: boolean;
}

/** A message whose JSON object is open. */
interface OpenMessage {
  readonly type: DescMessage;
  /** The offset in the call's bytes at which it ends. */
  readonly end: number;
  lastField: DescField | undefined;
}

/**
 * Writes etcd's JSON: the names of the proto files, 64-bit integers as strings, and bytes in base64. It expects what
 * our encoders send: no default values, each field once, and the elements of a list in a row.
 */
export class ResponseConverter {
  readonly #type: DescMessage;
  /** The response, and the messages in it that have begun but not ended. The innermost is the last. */
  readonly #open: OpenMessage[] = [];
  /** The offset at which the open base64 string ends, if there is one. */
  #base64End: number | undefined;
  /** The bytes that have arrived. Those before `#at` are converted. */
  #input: Buffer = Buffer.alloc(0);
  #at = 0;
  /** The offset of `#input` in the call's bytes. */
  #inputOffset = 0;
  #text = '';

  constructor(type: DescMessage) {
    this.#type = type;
  }

  /** Returns the JSON for the next bytes of the call. Throws if they do not fit the type. */
  take(piece: Buffer): JsonPart[] {
    this.#input = this.#input.length === 0 ? piece : Buffer.concat([this.#input, piece]);
    const parts: JsonPart[] = [];
    let converted = 0;
    while (this.#step()) {
      converted = this.#at;
      if (this.#open.length === 0) parts.push(this.#takeText(true));
    }
    if (this.#text !== '') parts.push(this.#takeText(false));
    // The few bytes of an incomplete step are copied, so that they do not keep the whole piece alive.
    this.#input = Buffer.from(this.#input.subarray(converted));
    this.#inputOffset += converted;
    this.#at = 0;
    return parts;
  }

  get #offset(): number {
    return this.#inputOffset + this.#at;
  }

  get #available(): number {
    return this.#input.length - this.#at;
  }

  #takeText(isLast: boolean): JsonPart {
    const text = this.#text;
    this.#text = '';
    return { text, isLast };
  }

  /**
   * Converts the next small part of the input. Like the methods that it calls, it returns false and writes nothing if
   * it needs more bytes.
   */
  #step(): boolean {
    const message = this.#open.at(-1);
    if (!message) return this.#beginResponse();
    if (this.#base64End !== undefined) return this.#continueBase64(this.#base64End);
    if (this.#offset < message.end) return this.#beginField(message);
    this.#text += message.lastField?.fieldKind === 'list' ? ']}' : '}';
    this.#open.pop();
    return true;
  }

  #beginResponse(): boolean {
    if (this.#available < prefixLength) return false;
    const length = this.#input.readUInt32BE(this.#at + 1);
    this.#at += prefixLength;
    this.#beginMessage(this.#type, length);
    return true;
  }

  #beginMessage(type: DescMessage, length: number): void {
    this.#open.push({ type, end: this.#offset + length, lastField: undefined });
    this.#text += '{';
  }

  #beginField(message: OpenMessage): boolean {
    const tag = this.#varint();
    if (tag === undefined) return false;
    // In etcd's responses every tag is followed by a varint, which is the field's value or its length.
    const varint = this.#varint();
    if (varint === undefined) return false;
    const fieldNumber = Number(tag) >>> 3;
    const field = message.type.fields.find(({ number }) => number === fieldNumber);
    if (!field) throw new Error(`${message.type.typeName} has no field ${fieldNumber}`);
    const length = Number(varint);
    if (field.scalar === ScalarType.STRING && this.#available < length) return false;

    this.#writeName(message, field);
    if ((Number(tag) & 7) === Number(WireType.Varint)) {
      this.#text += jsonOfVarint(field, varint);
    } else if (field.message) {
      this.#beginMessage(field.message, length);
    } else if (field.scalar === ScalarType.BYTES) {
      this.#text += '"';
      this.#base64End = this.#offset + length;
    } else if (field.scalar === ScalarType.STRING) {
      this.#text += JSON.stringify(this.#read(length, 'utf8'));
    } else {
      throw unsupported(field);
    }
    return true;
  }

  /**
   * Writes the JSON between the previous value of a message and the next one: a comma, brackets and the field's name.
   */
  #writeName(message: OpenMessage, field: DescField): void {
    const { lastField } = message;
    message.lastField = field;
    if (lastField === field && field.fieldKind === 'list') {
      this.#text += ',';
      return;
    }
    if (lastField) this.#text += lastField.fieldKind === 'list' ? '],' : ',';
    this.#text += field.fieldKind === 'list' ? `"${field.name}":[` : `"${field.name}":`;
  }

  #continueBase64(end: number): boolean {
    const remaining = end - this.#offset;
    if (remaining <= this.#available) {
      this.#text += `${this.#read(remaining, 'base64')}"`;
      this.#base64End = undefined;
      return true;
    }
    // Only groups of three bytes are encoded without padding.
    const length = this.#available - (this.#available % 3);
    this.#text += this.#read(length, 'base64');
    return length > 0;
  }

  #read(length: number, encoding: 'utf8' | 'base64'): string {
    const start = this.#at;
    this.#at += length;
    return this.#input.toString(encoding, start, this.#at);
  }

  /** Reads an unsigned varint, if all of it has arrived. Only a long one costs a `bigint`. */
  #varint(): number | bigint | undefined {
    const start = this.#at;
    let value = 0;
    for (let scale = 1; this.#available > 0; scale *= 128) {
      const byte = this.#input[this.#at]!;
      this.#at++;
      value += (byte & 0x7f) * scale;
      if (byte >= 0x80) continue;
      if (this.#at - start <= safeVarintBytes) return value;
      return this.#input.subarray(start, this.#at).reduceRight((sum, each) => sum * 128n + BigInt(each & 0x7f), 0n);
    }
    return undefined;
  }
}

function jsonOfVarint(field: DescField, value: number | bigint): string {
  if (field.enum) {
    const number = Number(BigInt.asIntN(32, BigInt(value)));
    return JSON.stringify(field.enum.value[number]?.name ?? number);
  }
  switch (field.scalar) {
    case ScalarType.INT64:
      // A negative number uses all 64 bits, so it always arrives as a `bigint`.
      return `"${typeof value === 'bigint' ? BigInt.asIntN(64, value) : value}"`;
    case ScalarType.UINT64:
      return `"${value}"`;
    case ScalarType.UINT32:
      return String(value);
    case ScalarType.BOOL:
      return String(value !== 0);
    default:
      throw unsupported(field);
  }
}

function unsupported({ parent, name }: DescField): Error {
  return new Error(`the type of ${parent.typeName}.${name} is not supported`);
}
