// Reads requests in the JSON form of Protobuf. It does not use the Protobuf library's reader, because that accepts
// invalid base64 as bytes, and accepts '' or '0x10' as an integer.
import { create, ScalarType, toBinary, type DescField, type DescMessage, type JsonValue } from '@bufbuild/protobuf';

/** The most JSON values in one request. Parsing takes time and memory for each value, however short it is. */
const maxValues = 20_000;
/** The deepest nesting of a request. No service accepts a deeper one, and this depth does not overflow the stack. */
const maxDepth = 256;
/**
 * The limit on the length and on the exponent of a number. No valid integer exceeds it, and `BigInt` would take long to
 * convert a number that does.
 */
const maxDigits = 100;

const stringOrNumber = /"[^"\\]*(?:\\[^][^"\\]*)*"|[-+.\deE]+/g;
const jsonNumber = /^(-?(?:0|[1-9]\d*))(?:\.(\d+))?(?:[eE]([-+]?\d+))?$/;
const base64Alphabets = [/^[A-Za-z\d+/]*$/, /^[A-Za-z\d_-]*$/];

interface IntegerRange {
  readonly min: bigint;
  readonly max: bigint;
}

const int32: IntegerRange = { min: -(2n ** 31n), max: 2n ** 31n - 1n };
const int64: IntegerRange = { min: -(2n ** 63n), max: 2n ** 63n - 1n };
const uint64: IntegerRange = { min: 0n, max: 2n ** 64n - 1n };

/** Splits a body that arrives in pieces into its JSON objects. */
export class JsonSplitter {
  /** The pieces of the incomplete object. */
  #pieces: Buffer[] = [];
  #depth = 0;
  #values = 0;
  #place: 'outside' | 'string' | 'escape' = 'outside';
  /** The approximate memory of the incomplete object. */
  bytes = 0;

  /** Yields the objects that a piece completes. Throws if the body holds anything else. */
  *take(piece: Buffer): Generator<string> {
    let start = 0;
    for (let at = 0; at < piece.length; at++) {
      const character = String.fromCharCode(piece[at]!);
      if (this.#depth === 0) {
        if (' \t\r\n'.includes(character)) continue;
        if (character !== '{') throw new Error('it is not a JSON object');
        start = at;
      }
      this.#step(character);
      if (this.#depth > 0) continue;
      const text = Buffer.concat([...this.#pieces, piece.subarray(start, at + 1)]).toString();
      [this.#pieces, this.#values, this.bytes] = [[], 0, 0];
      yield text;
    }
    if (this.#depth === 0) return;
    this.#pieces.push(piece.subarray(start));
    this.bytes += Math.max(piece.length, 256);
  }

  #step(character: string): void {
    if (this.#place === 'escape') {
      this.#place = 'string';
    } else if (character === '"') {
      this.#place = this.#place === 'string' ? 'outside' : 'string';
    } else if (this.#place === 'string') {
      if (character === '\\') this.#place = 'escape';
    } else {
      if (character === '{') this.#depth++;
      if (character === '}') this.#depth--;
      if ('{[,'.includes(character) && ++this.#values > maxValues) throw new Error(`it has over ${maxValues} values`);
    }
  }
}

/** Encodes a request that is given as JSON. Throws if it does not fit the type. Unknown fields are ignored. */
export function encodeRequest(type: DescMessage, text: string): Uint8Array {
  return toBinary(type, create(type, new RequestReader().read(type, text)));
}

/** Converts the JSON of one request into the fields of its message. */
class RequestReader {
  /**
   * The request's numbers as they were written. `JSON.parse` would round a large one, such as a lease ID, so each
   * number is replaced by its index in this list before the text is parsed.
   */
  readonly #numbers: string[] = [];

  read(type: DescMessage, text: string): Record<string, unknown> {
    const indexed = text.replace(stringOrNumber, (token) => {
      if (!jsonNumber.test(token)) return token;
      this.#numbers.push(token);
      return String(this.#numbers.length - 1);
    });
    let json: Record<string, JsonValue>;
    try {
      json = JSON.parse(indexed) as Record<string, JsonValue>;
    } catch {
      // The parser's message would quote the indexes.
      throw new Error('it is not valid JSON');
    }
    return this.#message(type, json, 1);
  }

  #message(type: DescMessage, json: Record<string, JsonValue>, depth: number): Record<string, unknown> {
    if (depth > maxDepth) throw new Error(`it is nested more than ${maxDepth} levels deep`);
    const fields: Record<string, unknown> = {};
    for (const field of type.fields) {
      const { name, jsonName, localName, oneof } = field;
      // Either name may be used, and null stands for a field that is left out.
      const names = [...new Set([name, jsonName])].filter((each) => (json[each] ?? null) !== null);
      if (names.length === 0) continue;
      if (names.length > 1) throw new Error(`give only one of ${name} and ${jsonName}`);
      const value = this.#field(field, json[names[0]!]!, depth);
      if (!oneof) {
        fields[localName] = value;
      } else if (oneof.localName in fields) {
        throw new Error(`give only one of ${oneof.fields.map((each) => each.name).join(', ')}`);
      } else {
        fields[oneof.localName] = { case: localName, value };
      }
    }
    return fields;
  }

  #field(field: DescField, json: JsonValue, depth: number): unknown {
    if (field.fieldKind !== 'list') return this.#value(field, json, depth);
    if (!Array.isArray(json)) throw mustBe(field, 'an array');
    return json.map((each) => this.#value(field, each, depth));
  }

  #value(field: DescField, json: JsonValue, depth: number): unknown {
    if (field.message) {
      if (typeof json !== 'object' || json === null || Array.isArray(json)) throw mustBe(field, 'an object');
      return this.#message(field.message, json, depth + 1);
    }
    if (field.enum) {
      // As in gRPC, a number that the enum does not define is passed on, and the service decides about it.
      if (typeof json === 'number') return Number(this.#integer(field, json, int32));
      const named = field.enum.values.find(({ name }) => name === json);
      if (!named) throw mustBe(field, `one of ${field.enum.values.map(({ name }) => name).join(', ')}`);
      return named.number;
    }
    switch (field.scalar) {
      case ScalarType.BYTES: {
        const bytes = typeof json === 'string' ? fromBase64(json) : undefined;
        if (!bytes) throw mustBe(field, 'a string in base64');
        return bytes;
      }
      case ScalarType.STRING:
        if (typeof json !== 'string') throw mustBe(field, 'a string');
        return json;
      case ScalarType.BOOL:
        if (typeof json !== 'boolean') throw mustBe(field, 'true or false');
        return json;
      case ScalarType.INT64:
        return this.#integer(field, json, int64);
      case ScalarType.UINT64:
        return this.#integer(field, json, uint64);
      default:
        throw new Error(`${field.name}: its type is not supported`);
    }
  }

  #integer(field: DescField, json: JsonValue, { min, max }: IntegerRange): bigint {
    const text = typeof json === 'number' ? this.#numbers[json] : json;
    const value = typeof text === 'string' ? toInteger(text) : undefined;
    if (value === undefined || value < min || value > max) throw mustBe(field, `an integer from ${min} to ${max}`);
    return value;
  }
}

/** The message leaves the value out, because it may be a secret. */
function mustBe({ name }: DescField, expected: string): Error {
  return new Error(`${name}: must be ${expected}`);
}

/**
 * Returns the exact value of a JSON number, such as `1.0` or `1e2`. Returns undefined if the text is not a number, or
 * not a whole one.
 */
function toInteger(text: string): bigint | undefined {
  const parts = text.length <= maxDigits ? jsonNumber.exec(text) : null;
  if (!parts) return undefined;
  const [, whole, fraction = '', exponent = '0'] = parts;
  const shift = Number(exponent) - fraction.length;
  if (Math.abs(shift) > maxDigits) return undefined;
  const digits = BigInt(whole! + fraction);
  const scale = 10n ** BigInt(Math.abs(shift));
  if (shift >= 0) return digits * scale;
  return digits % scale === 0n ? digits / scale : undefined;
}

/**
 * Decodes base64 in the standard or the URL alphabet, with full padding or none, and ignores line breaks. Returns
 * undefined for any other text, whereas Node's decoder would silently skip the invalid characters.
 */
function fromBase64(text: string): Buffer | undefined {
  const padded = text.replace(/[\r\n]+/g, '');
  const digits = padded.length % 4 === 0 ? padded.replace(/={1,2}$/, '') : padded;
  if (digits.length % 4 === 1 || !base64Alphabets.some((alphabet) => alphabet.test(digits))) return undefined;
  return Buffer.from(digits, 'base64');
}
