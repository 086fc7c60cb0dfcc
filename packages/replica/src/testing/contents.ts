import { inspect, types } from 'node:util';

/** A copy of a value, as the text of each of its parts by path. Later changes of the value do not affect it. */
export type Contents = ReadonlyMap<string, string>;

const differencesShown = 5;
const charactersShown = 100;

/**
 * Copies what some values hold. It ignores what a correct `restore` may change: prototypes, the order of keys in
 * objects, maps and sets, and properties that are undefined. However, an object that is a key of a map or an item of a
 * set is compared as `util.inspect` prints it, with its class name and undefined properties.
 *
 * @param values - The values, by the names with which their paths begin.
 */
export function contentsOf(values: Readonly<Record<string, unknown>>): Contents {
  const contents = new Map<string, string>();
  const ancestors = new Set<unknown>();
  const visit = (path: string, part: unknown): void => {
    if (ancestors.has(part)) {
      contents.set(path, 'a circular reference');
      return;
    }
    const [text, children = []] = split(part);
    contents.set(path, text);
    ancestors.add(part);
    for (const [step, child] of children) visit(path + step, child);
    ancestors.delete(part);
  };
  for (const [name, value] of Object.entries(values)) visit(name, value);
  return contents;
}

function split(value: unknown): [text: string, children?: (readonly [step: string, child: unknown])[]] {
  if (typeof value === 'function') return ['a function'];
  if (typeof value !== 'object' || value === null) return [inspect(value === 0 ? 0 : value, wholeLine)];
  if (types.isDate(value) || types.isRegExp(value)) return [inspect(value)];
  if (types.isNativeError(value)) return [`${value.name}: ${value.message}`];
  if (types.isAnyArrayBuffer(value)) return split(new Uint8Array(value));
  if (ArrayBuffer.isView(value)) {
    const bytes = Buffer.from(value.buffer, value.byteOffset, value.byteLength);
    return [`bytes ${inspect(bytes.toString('latin1'), wholeLine)}`];
  }
  if (types.isMap(value)) return ['a Map', byKey('get', value)];
  if (types.isSet(value))
    return [
      'a Set',
      byKey(
        'has',
        [...value].map((item) => [item, true]),
      ),
    ];
  if (Symbol.iterator in value) {
    return ['a list', Array.from(value as Iterable<unknown>, (item, i) => [`[${i}]`, item])];
  }
  const { toJSON } = value as { toJSON?: () => unknown };
  if (typeof toJSON === 'function') return ['an object', [['.toJSON()', toJSON.call(value)]]];
  const defined = Object.entries(value).filter(([, child]) => child !== undefined);
  return ['an object', defined.map(([key, child]) => [/^\w+$/.test(key) ? `.${key}` : `[${inspect(key)}]`, child])];
}

const wholeLine = { maxStringLength: null, maxArrayLength: null, depth: null, breakLength: Infinity, sorted: true };

/**
 * Names each entry of a Map or Set by its key, as in `.get('a')`. Keys that print alike get the suffixes #2, #3 and so
 * on.
 */
function byKey(method: string, entries: Iterable<readonly [unknown, unknown]>): [string, unknown][] {
  const seen = new Map<string, number>();
  return Array.from(entries, ([key, value]) => {
    const step = `.${method}(${inspect(key, wholeLine).replaceAll('[Object: null prototype] ', '')})`;
    const count = (seen.get(step) ?? 0) + 1;
    seen.set(step, count);
    return [count === 1 ? step : `${step}#${count}`, value];
  });
}

/** A copy of an outcome or a state. `on` names the instance that it was taken from. */
export interface Observation {
  readonly on: string;
  readonly contents: Contents;
}

/** Describes the first few differences, one per line. Returns undefined if there is none. */
export function differences(a: Observation, b: Observation): string | undefined {
  const paths = [...a.contents.keys()].filter((path) => a.contents.get(path) !== b.contents.get(path));
  for (const path of b.contents.keys()) if (!a.contents.has(path)) paths.push(path);
  if (paths.length === 0) return undefined;
  const lines = paths.slice(0, differencesShown).map((path) => {
    const [left = 'missing', right = 'missing'] = [a.contents.get(path), b.contents.get(path)];
    let same = 0;
    while (same < left.length && left[same] === right[same]) same++;
    const from = Math.max(left.length, right.length) > charactersShown ? Math.max(0, same - charactersShown / 2) : 0;
    return `  ${path}: ${excerpt(left, from)} on ${a.on}, but ${excerpt(right, from)} on ${b.on}`;
  });
  if (paths.length > differencesShown) lines.push(`  and ${paths.length - differencesShown} more`);
  return lines.join('\n');
}

function excerpt(text: string, from: number): string {
  const to = from + charactersShown;
  return `${from > 0 ? '…' : ''}${text.slice(from, to)}${to < text.length ? '…' : ''}`;
}
