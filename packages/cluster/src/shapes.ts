// The parts that the schema of `cluster.yaml` is made of. Each checks a value, and describes itself as JSON Schema.
// Every server and every shared store checks its options with them, and a general library would take a tenth of its start.
import { quote, type FieldPath } from './config-error.js';

export interface Problem {
  readonly path: FieldPath;
  readonly message: string;
  readonly isUnknownKey?: boolean;
}

export interface Shape<T> {
  readonly jsonSchema: object;
  readonly isOptional?: boolean;
  /** Returns a copy of the value, and adds all that is wrong with it to `problems`. After a problem the copy is useless. */
  readonly read: (written: unknown, path: FieldPath, problems: Problem[]) => T;
}

interface OptionalShape<T> extends Shape<T | undefined> {
  readonly isOptional: true;
}

export type ValueOf<S> = S extends Shape<infer T> ? T : never;

type Fields = Readonly<Record<string, Shape<unknown>>>;
type OptionalKeys<F extends Fields> = { [K in keyof F]: F[K] extends OptionalShape<unknown> ? K : never }[keyof F];
type Mapping<F extends Fields> = { [K in Exclude<keyof F, OptionalKeys<F>>]: ValueOf<F[K]> } & {
  [K in OptionalKeys<F>]?: ValueOf<F[K]>;
};

/** Adds keywords to the published schema, or replaces them. */
export function published<T>(shape: Shape<T>, keywords: object): Shape<T> {
  return { ...shape, jsonSchema: { ...shape.jsonSchema, ...keywords } };
}

export function required<T>(shape: Shape<T>, description: string): Shape<T> {
  return published(shape, { description });
}

export function optional<T>(shape: Shape<T>, description?: string): OptionalShape<T> {
  return {
    jsonSchema: { description, ...shape.jsonSchema },
    isOptional: true,
    read: (written, path, problems) => (written === undefined ? undefined : shape.read(written, path, problems)),
  };
}

/** Text that matches a pattern. `what` and `example` end the sentence `"…" is not …, for example …`. */
export function text(pattern: RegExp, what: string, example: string): Shape<string> {
  return {
    jsonSchema: { type: 'string', pattern: pattern.source },
    read(written, path, problems) {
      if (written === undefined) {
        problems.push({ path, message: `is missing, for example ${example}` });
      } else if (typeof written !== 'string') {
        problems.push({ path, message: `is not ${what}, for example ${example}` });
      } else if (!pattern.test(written)) {
        problems.push({ path, message: `${quote(written)} is not ${what}, for example ${example}` });
      } else {
        return written;
      }
      return '';
    },
  };
}

export function oneOf<const Word extends string>(words: readonly Word[]): Shape<Word> {
  return {
    jsonSchema: { type: 'string', enum: words },
    read(written, path, problems) {
      const word = written as Word;
      if (!words.includes(word)) problems.push({ path, message: `must be ${words.join(' or ')}` });
      return word;
    },
  };
}

/** A list with at least one item. */
export function list<T>(item: Shape<T>, example: string): Shape<T[]> {
  return {
    jsonSchema: { minItems: 1, type: 'array', items: item.jsonSchema },
    read(written, path, problems) {
      if (!Array.isArray(written)) {
        const what = written === undefined ? 'is missing' : 'is not a list';
        problems.push({ path, message: `${what}, for example ${example}` });
        return [];
      }
      if (written.length === 0) problems.push({ path, message: `is empty, for example ${example}` });
      // Unlike `map`, this also visits the holes of an array.
      return Array.from(written, (value, index) => item.read(value, [...path, index], problems));
    },
  };
}

/** A mapping with these fields and no others. Inherited fields count, because a program may pass any object. */
export function mapping<F extends Fields>(fields: F): Shape<Mapping<F>> {
  const entries = Object.entries(fields);
  const requiredKeys = entries.filter(([, field]) => !field.isOptional).map(([key]) => key);
  const known = `known keys are ${Object.keys(fields).join(', ')}`;
  return {
    jsonSchema: {
      type: 'object',
      properties: Object.fromEntries(entries.map(([key, field]) => [key, field.jsonSchema])),
      required: requiredKeys.length > 0 ? requiredKeys : undefined,
      additionalProperties: false,
    },
    read(written, path, problems) {
      const copy: Record<string, unknown> = {};
      if (!isObject(written)) {
        problems.push({ path, message: `is not a mapping: ${known}` });
        return copy as Mapping<F>;
      }
      for (const [key, field] of entries) {
        if (key in written || !field.isOptional) copy[key] = field.read(written[key], [...path, key], problems);
      }
      const unknown: string[] = [];
      for (const key in written) {
        if (!Object.hasOwn(fields, key)) unknown.push(quote(key));
      }
      if (unknown.length > 0) {
        problems.push({ path, message: `unknown key ${unknown.join(', ')}: ${known}`, isUnknownKey: true });
      }
      return copy as Mapping<F>;
    },
  };
}

/** A mapping whose keys the user chooses. */
export function dictionary<T>(key: Shape<string>, value: Shape<T>, example: string): Shape<Record<string, T>> {
  return {
    jsonSchema: { type: 'object', propertyNames: key.jsonSchema, additionalProperties: value.jsonSchema },
    read(written, path, problems) {
      const copy: Record<string, T> = {};
      // A `Map` would otherwise pass for an empty mapping.
      if (!isObject(written) || isInstance(written)) {
        problems.push({ path, message: `is not a mapping, for example ${example}` });
        return copy;
      }
      for (const [name, item] of Object.entries(written)) {
        // Assigning to this key would replace the prototype of the copy.
        if (name === '__proto__') continue;
        const problemsBefore = problems.length;
        key.read(name, [...path, name], problems);
        if (problems.length === problemsBefore) copy[name] = value.read(item, [...path, name], problems);
      }
      return copy;
    },
  };
}

function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** Whether a class has made the object. Names are compared, because Jest gives each test file its own `Object`. */
function isInstance({ constructor }: object): boolean {
  return typeof constructor === 'function' && constructor.name !== 'Object';
}
