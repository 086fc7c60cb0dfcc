// Makes the errors that Node 20 has serialized readable for later versions.
//
// Node 20 writes the `cause` of an error before its `stack`. Later versions demand the opposite order, although the header of
// the format is the same. V8's format has no lengths for nested values, so finding the errors takes a walk through all of it.

/** The kinds of field that can follow a type tag in V8's serialization format. */
type Field = 'number' | 'double' | 'bytes' | 'digits' | 'value' | { readonly valuesUntil: string };

const primitives: Readonly<Record<string, readonly Field[]>> = {
  '\0': ['value'], // padding
  '-': [], // a hole in an array
  _: [], // undefined
  0: [], // null
  T: [], // true
  F: [], // false
  I: ['number'], // a signed integer
  U: ['number'], // an unsigned integer
  N: ['double'], // any other number
  Z: ['digits'], // a BigInt
  '"': ['bytes'], // a string in Latin-1
  c: ['bytes'], // a string in UTF-16
};

const objects: Readonly<Record<string, readonly Field[]>> = {
  o: [{ valuesUntil: '{' }, 'number'], // a plain object
  A: ['number', { valuesUntil: '$' }, 'number', 'number'], // a dense array
  a: ['number', { valuesUntil: '@' }, 'number', 'number'], // a sparse array
  ';': [{ valuesUntil: ':' }, 'number'], // a Map
  "'": [{ valuesUntil: ',' }, 'number'], // a Set
  D: ['double'], // a Date
  R: ['value', 'number'], // a RegExp
  y: [], // a boxed true
  x: [], // a boxed false
  n: ['double'], // a boxed number
  z: ['digits'], // a boxed BigInt
  s: ['value'], // a boxed string
  B: ['bytes'], // an ArrayBuffer
  '\\': ['number', 'bytes'], // a Buffer, a typed array or a DataView
};

/** A copy in which each error has its stack before its cause. Undefined if the bytes are no value that Node 20 can read. */
export function withStacksBeforeCauses(serialized: Uint8Array): Uint8Array | undefined {
  const copy = Uint8Array.from(serialized);
  try {
    new Walk(copy).passValue();
    return copy;
  } catch {
    return undefined;
  }
}

/** One pass through a serialized value, which reorders its errors in place. Throws at whatever it does not expect. */
class Walk {
  readonly #bytes: Uint8Array;
  /** The value begins after the two bytes of the header. */
  #offset = 2;
  /** Objects are numbered in the order in which they begin, and a reference gives such a number. */
  #nextObject = 0;
  /** The numbers of the errors that enclose the current offset. */
  readonly #openErrors = new Set<number>();

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  passValue(): void {
    const tag = String.fromCharCode(this.#readByte());
    if (tag === 'r') return this.#passError();
    if (tag === '^') return this.#passReference();
    if (tag === '~') return this.#passResizableBuffer();
    const fields = primitives[tag] ?? objects[tag];
    if (!fields) throw new RangeError('unknown tag');
    if (tag in objects) this.#nextObject++;
    for (const field of fields) this.#passField(field);
  }

  #passField(field: Field): void {
    if (field === 'value') this.passValue();
    else if (field === 'number') this.#readNumber();
    else if (field === 'double') this.#skip(8);
    else if (field === 'bytes') this.#skip(this.#readNumber());
    // The digits of a BigInt follow a number whose lowest bit is the sign, and whose other bits are the length in
    // bytes.
    else if (field === 'digits') this.#skip(this.#readNumber() >>> 1);
    else while (!this.#takeTag(field.valuesUntil)) this.passValue();
  }

  /**
   * Moves past an error, and swaps its cause and stack. Node 20 writes the class, message, cause and stack, each of
   * which may be missing, and then the end tag `.`.
   */
  #passError(): void {
    const error = this.#nextObject++;
    this.#openErrors.add(error);
    for (const errorClass of 'ERFSTU') this.#takeTag(errorClass);
    if (this.#takeTag('m')) this.passValue();
    const causeStart = this.#offset;
    if (this.#takeTag('c')) this.passValue();
    const stackStart = this.#offset;
    if (this.#takeTag('s')) this.passValue();
    // Move the stack before the cause. References stay valid: they count only objects, and the stack is a string.
    const stack = this.#bytes.slice(stackStart, this.#offset);
    this.#bytes.copyWithin(causeStart + stack.length, causeStart, stackStart);
    this.#bytes.set(stack, causeStart);
    if (!this.#takeTag('.')) throw new RangeError('unknown part of an error');
    this.#openErrors.delete(error);
  }

  /**
   * Moves past a reference to an earlier object, and rejects an error whose cause refers back to it. Node 20 cannot
   * read such an error, so later versions must fail too, or the servers would have different outcomes.
   */
  #passReference(): void {
    if (this.#openErrors.has(this.#readNumber())) throw new RangeError('an error contains itself');
  }

  #passResizableBuffer(): void {
    this.#nextObject++;
    const length = this.#readNumber();
    this.#readNumber(); // the length to which it may grow
    this.#skip(length);
  }

  /** Moves past the next byte only if it is this tag. */
  #takeTag(tag: string): boolean {
    const isNext = this.#bytes[this.#offset] === tag.charCodeAt(0);
    if (isNext) this.#skip(1);
    return isNext;
  }

  /** A varint: seven bits in each byte, the lowest first. */
  #readNumber(): number {
    let number = 0;
    for (let weight = 1; ; weight *= 0x80) {
      const byte = this.#readByte();
      number += (byte & 0x7f) * weight;
      if (byte < 0x80) return number;
    }
  }

  #readByte(): number {
    const byte = this.#bytes[this.#offset];
    if (byte === undefined) throw new RangeError('the value is cut short');
    this.#skip(1);
    return byte;
  }

  #skip(count: number): void {
    this.#offset += count;
  }
}
