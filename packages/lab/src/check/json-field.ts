// Reads parsed JSON field by field. Each field knows its path, so that an error can say where the file is wrong.
import { escapeLine, SynodError } from '@synod/kernel';

/** A value in a JSON document. Each method that returns it as a type throws `invalid_argument` if it has another one. */
export class JsonField {
  /** Undefined if the field is missing. */
  readonly value: unknown;
  readonly #path: readonly string[];
  readonly #document: string;

  /** @param document - What the whole document must be, such as `a ledger dump`. Every error ends with it. */
  constructor(value: unknown, document: string, path: readonly string[] = []) {
    this.value = value;
    this.#document = document;
    this.#path = path;
  }

  /** A field of this object. Fields that nobody asks for are ignored. */
  field(name: string): JsonField {
    return this.#child(name, this.#object()[name]);
  }

  string(): string {
    if (typeof this.value !== 'string') throw this.#wrongType('a string');
    return this.value;
  }

  /** A number that JavaScript holds exactly. */
  integer(): number {
    if (typeof this.value !== 'number') throw this.#wrongType('a number');
    if (!Number.isInteger(this.value)) throw this.error('is not an integer');
    if (!Number.isSafeInteger(this.value)) throw this.error('is not between -(2^53-1) and 2^53-1');
    return this.value;
  }

  list<T>(readItem: (item: JsonField) => T): T[] {
    if (!Array.isArray(this.value)) throw this.#wrongType('a list');
    return this.value.map((item: unknown, index) => readItem(this.#child(String(index), item)));
  }

  pair(): [JsonField, JsonField] {
    if (!Array.isArray(this.value)) throw this.#wrongType('a list');
    if (this.value.length !== 2) throw this.error('is not a list of two items');
    return [this.#child('0', this.value[0]), this.#child('1', this.value[1])];
  }

  /** An object whose keys the writer chooses. */
  dictionary<T>(readItem: (item: JsonField) => T): Record<string, T> {
    const items: Record<string, T> = {};
    for (const [name, item] of Object.entries(this.#object())) {
      // Assigning to this key would replace the prototype of the result.
      if (name !== '__proto__') items[name] = readItem(this.#child(name, item));
    }
    return items;
  }

  /** Undefined if the field is missing. */
  optional<T>(read: (field: JsonField) => T): T | undefined {
    return this.value === undefined ? undefined : read(this);
  }

  nullable<T>(read: (field: JsonField) => T): T | null {
    return this.value === null ? null : read(this);
  }

  /** The error for a wrong value, given a problem such as `is less than 1`. A missing field is reported as missing. */
  error(problem: string): SynodError {
    const place = this.#path.join('.') || 'top level';
    const what = this.value === undefined ? 'is missing' : problem;
    return new SynodError('invalid_argument', escapeLine(`${place}: ${what}; expected ${this.#document}`));
  }

  #wrongType(expected: string): SynodError {
    return this.error(`is ${typeNameOf(this.value)}, not ${expected}`);
  }

  #object(): Readonly<Record<string, unknown>> {
    const isObject = typeof this.value === 'object' && this.value !== null && !Array.isArray(this.value);
    if (!isObject) throw this.#wrongType('an object');
    return this.value as Record<string, unknown>;
  }

  #child(name: string, value: unknown): JsonField {
    return new JsonField(value, this.#document, [...this.#path, name]);
  }
}

function typeNameOf(value: unknown): string {
  if (value === null) return 'null';
  if (Array.isArray(value)) return 'a list';
  return typeof value === 'object' ? 'an object' : `a ${typeof value}`;
}
