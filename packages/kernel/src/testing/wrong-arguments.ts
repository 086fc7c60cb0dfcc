// The property that all libraries share: one caller's mistake is only that caller's.
//
// A library lists its calls, each with valid arguments. A trial replaces one argument, or one field within it, by an odd
// value, and makes that call beside valid ones of the same turn. The call may work, because many odd values always have.
// Otherwise it must fail with a definite error that names the argument. The valid calls must succeed in either case.
import { seeded } from './storage-model.js';

/** @internal By name: a function, and its valid arguments in their order. */
export type CallTable = Record<string, readonly [call: (...args: never[]) => unknown, args: Record<string, unknown>]>;

/** @internal A client for one trial. */
export interface TriedClient {
  readonly calls: CallTable;
  /** Makes valid calls that share batches and streams with those of the table. */
  neighbours(): Promise<unknown>;
  release?(): unknown;
}

interface Mistake {
  readonly call: string;
  /** The argument, and then the fields that lead to the replaced value. */
  readonly path: readonly string[];
  readonly kind: string;
  /** The first call of a turn begins the work that the others share, such as a lookup. */
  readonly isFirst: boolean;
}

interface Failure {
  readonly code?: string;
  readonly definite?: boolean;
  readonly message?: string;
}

const hangsAfterMs = 8_000;

/** Each gets the valid value. */
const oddValues: Record<string, (valid: unknown) => unknown> = {
  undefined: () => undefined,
  null: () => null,
  true: () => true,
  false: () => false,
  zero: () => 0,
  number: () => 7017,
  fraction: () => 7017.5,
  negative: () => -1,
  NaN: () => NaN,
  bigint: () => 7017n,
  digits: () => '7017',
  word: () => 'odd',
  'empty string': () => '',
  symbol: () => Symbol('odd'),
  function: () => () => {},
  object: () => ({}),
  'object without a prototype': () => Object.create(null) as object,
  'circular object': circularObject,
  'object with a length': () => ({ length: 2 }),
  'half of a signal': () => ({ addEventListener() {} }),
  'imitated signal': () => ({ aborted: false, addEventListener() {}, removeEventListener() {} }),
  EventTarget: () => new EventTarget(),
  AbortController: () => new AbortController(),
  'empty list': () => [],
  'list with a hole': () => new Array<unknown>(1),
  'list of the value': (valid) => [valid],
  Set: (valid) => new Set(Array.isArray(valid) ? valid : [valid]),
  'boxed value': (valid) => Object(valid) as object,
  Buffer: (valid) => Buffer.from(typeof valid === 'string' ? valid : 'odd'),
  Date: () => new Date(7017),
  promise: (valid) => Promise.resolve(valid),
};

/**
 * @internal Tries `valuesPerField` odd values in every field of every call, and returns what has broken the property.
 * `open` gets a name that no other trial has.
 */
export async function tryWrongArguments(
  open: (unique: string) => TriedClient | Promise<TriedClient>,
  { seed, valuesPerField }: { readonly seed: number; readonly valuesPerField: number },
): Promise<string[]> {
  const first = await open('first');
  const mistakes = drawMistakes(first.calls, seed, valuesPerField);
  await first.release?.();
  const violations: string[] = [];
  for (const [index, mistake] of mistakes.entries()) {
    const client = await open(`trial-${index}`);
    const { violation } = await tryMistake(client, mistake);
    if (violation) violations.push(`${mistake.call} with ${mistake.kind} as ${mistake.path.join('.')}: ${violation}`);
    await client.release?.();
  }
  return violations;
}

function drawMistakes(calls: CallTable, seed: number, valuesPerField: number): Mistake[] {
  const random = seeded(seed);
  const mistakes: Mistake[] = [];
  for (const [call, [, args]] of Object.entries(calls)) {
    for (const path of pathsIn(args)) {
      const kinds = Object.keys(oddValues);
      while (kinds.length > valuesPerField) kinds.splice(Math.floor(random() * kinds.length), 1);
      mistakes.push(...kinds.map((kind) => ({ call, path, kind, isFirst: random() < 0.5 })));
    }
  }
  return mistakes;
}

async function tryMistake(client: TriedClient, mistake: Mistake): Promise<{ own?: Failure; violation?: string }> {
  const [call, valid] = client.calls[mistake.call]!;
  const args = Object.values(replaced(valid, mistake.path, oddValues[mistake.kind]!) as object) as never[];
  const [before, own, after] = await Promise.all([
    mistake.isFirst ? undefined : failureOf(() => client.neighbours()),
    failureOf(() => call(...args)),
    failureOf(() => client.neighbours()),
  ]);
  const ofNeighbour = before ?? after;
  if (ofNeighbour) return { own, violation: `a neighbour failed: ${ofNeighbour.message}` };
  if (!own || isClear(own, mistake, valid)) return { own };
  return { own, violation: `${own.code}, definite: ${own.definite}: ${own.message}` };
}

function isClear({ code, definite, message = '' }: Failure, { path, kind }: Mistake, args: unknown): boolean {
  // These are time limits that pass at once: `true` counts as one millisecond.
  const isInstant = path.at(-1) === 'timeoutMs' && (kind === 'true' || kind === 'zero');
  if (isInstant && (code === 'deadline' || code === 'unavailable')) return true;
  if (definite !== true || code === 'internal') return false;
  const valid = path.reduce((value, name) => (value as Record<string, unknown>)[name], args);
  const odd = oddValues[kind]!(valid);
  // A value of the right type may be refused for other reasons, such as a name that nothing has.
  if (typeof odd === typeof valid && typeof valid !== 'object') return true;
  // In place of an object, the error may name a field that is missing. Of a list, it may name one item.
  const names = [...path, ...pathsIn(valid).flat()].filter((name) => Number.isNaN(Number(name)));
  // An operation of a transaction holds its key under its verb.
  if (['put', 'get', 'delete'].includes(path.at(-1)!)) names.push('key');
  const words = `${code} ${message}`.split(/[\W_]+/);
  return names.some((name) => words.includes(name) || words.includes(name.replace(/s$/, '')));
}

/** Also finds an error among the results of a batch, and at the beginning of a stream. */
async function failureOf(call: () => unknown): Promise<Failure | undefined> {
  const finish = async (): Promise<Failure | undefined> => {
    const result = await call();
    if (Symbol.asyncIterator in Object(result)) {
      const stream = result as AsyncGenerator;
      await stream.next();
      await stream.return(undefined);
    }
    return Array.isArray(result) ? result.find((each) => each instanceof Error) : undefined;
  };
  let timer: NodeJS.Timeout | undefined;
  const hang = new Promise<Failure>((resolve) => {
    timer = setTimeout(resolve, hangsAfterMs, { message: 'it hangs' });
  });
  const failure = await Promise.race([finish().catch((error: Failure) => error), hang]);
  clearTimeout(timer);
  return failure;
}

function pathsIn(value: unknown): string[][] {
  const hasFields = Array.isArray(value) || value?.constructor === Object;
  if (!hasFields) return [];
  return Object.entries(value).flatMap(([name, field]) => [[name], ...pathsIn(field).map((path) => [name, ...path])]);
}

function replaced(value: unknown, [name, ...rest]: readonly string[], replace: (valid: unknown) => unknown): unknown {
  if (name === undefined) return replace(value);
  const fields = value as Record<string, unknown>;
  return Object.assign(Array.isArray(value) ? [] : {}, fields, { [name]: replaced(fields[name], rest, replace) });
}

function circularObject(): object {
  const object = {};
  return Object.assign(object, { object });
}
