import * as fc from 'fast-check';
import type { Operation, Value } from '../src/operation.js';

/** Histories of one register that follow a hidden order, with overlaps, failures and unknown outcomes. */
export function linearizable(options: { readonly uniqueWrites: boolean; readonly maxLength: number }) {
  const action = fc.record({
    kind: fc.constantFrom('read', 'read', 'read', 'write', 'write', 'unknown', 'never', 'failed'),
    value: fc.integer({ min: 1, max: 3 }),
    before: fc.integer({ min: 0, max: 25 }),
    after: fc.integer({ min: 0, max: 25 }),
  });
  return fc.array(action, { minLength: 1, maxLength: options.maxLength }).map((actions) => {
    let state: Value = null;
    const operations = actions.map(({ kind, value, before, after }, i): Operation => {
      const point = 100 + 10 * i;
      const written = options.uniqueWrites || kind === 'never' || kind === 'failed' ? 1000 + i : value;
      const f = kind === 'read' ? 'read' : 'write';
      if (kind === 'write' || kind === 'unknown') state = written;
      return {
        process: i,
        f,
        key: 'x',
        value: f === 'read' ? state : written,
        outcome: kind === 'failed' ? 'fail' : kind === 'unknown' || kind === 'never' ? 'info' : 'ok',
        start: point - before,
        end: kind === 'unknown' || kind === 'never' ? undefined : point + after,
      };
    });
    return operations;
  });
}

/** Any small histories, most of them wrong in some way. Times repeat on purpose. */
export function arbitrary(options: { readonly uniqueWrites: boolean; readonly maxLength: number }) {
  const operation = fc.record({
    f: fc.constantFrom('read' as const, 'read' as const, 'write' as const),
    value: fc.integer({ min: 1, max: 3 }),
    initial: fc.integer({ min: 0, max: 4 }).map((chance) => chance === 0),
    outcome: fc.constantFrom(
      'ok' as const,
      'ok' as const,
      'ok' as const,
      'ok' as const,
      'info' as const,
      'fail' as const,
    ),
    start: fc.integer({ min: 0, max: 9 }),
    duration: fc.integer({ min: 0, max: 6 }),
  });
  return fc.array(operation, { minLength: 1, maxLength: options.maxLength }).map((all) => {
    const written = new Set<number>();
    return all.flatMap(({ f, value, initial, outcome, start, duration }, process): Operation[] => {
      const isRepeated = f === 'write' && written.has(value);
      if (f === 'write') written.add(value);
      if (options.uniqueWrites && isRepeated) return [];
      const end = outcome === 'info' ? undefined : start + duration;
      return [{ process, f, key: 'x', value: f === 'read' && initial ? null : value, outcome, start, end }];
    });
  });
}

/** Any small histories of these functions and values. */
export function smallUpdates(functions: readonly Operation['f'][], written: readonly string[], read = written) {
  const text = fc.constantFrom(...written);
  const observed = fc.oneof(
    { arbitrary: fc.constantFrom(...read), weight: 3 },
    { arbitrary: fc.constant(null), weight: 1 },
  );
  const operation = fc.record({
    f: fc.constantFrom(...functions),
    text,
    observed,
    outcome: fc.constantFrom(...(['ok', 'ok', 'ok', 'info', 'info', 'fail'] as const)),
    mismatch: fc.constantFrom(true, true, false),
    start: fc.integer({ min: 0, max: 9 }),
    duration: fc.integer({ min: 0, max: 6 }),
  });
  return fc.array(operation, { minLength: 1, maxLength: 6, size: 'max' }).map((all) =>
    all.map(({ f, text, observed, outcome, mismatch, start, duration }, process): Operation => {
      const end = outcome === 'info' ? undefined : start + duration;
      const compared = f === 'cas' && { expected: observed, mismatch: mismatch && outcome === 'fail' };
      return { process, f, key: 'x', value: f === 'read' ? observed : text, outcome, start, end, ...compared };
    }),
  );
}

/** A linearizable history of about `clients` operations at a time. `unknown`: the share of unknown outcomes, half of which took effect. */
export async function concurrentUpdates(options: {
  readonly update: 'cas' | 'append';
  readonly values: number;
  readonly clients: number;
  readonly unknown: number;
  readonly length: number;
  readonly seed: number;
}): Promise<Operation[]> {
  const { update, values, clients, unknown, length, seed } = options;
  const chance = fc.noBias(fc.nat(9999)).map((n) => n / 10_000);
  const draws = await fc.sample(fc.tuple(chance, chance, chance, chance, chance), { seed, numRuns: length });
  const states: Value[] = [null];
  return draws.map(([kind, luck, pick, before, after], i): Operation => {
    const state = states.at(-1)!;
    const f = kind < 0.45 ? 'read' : kind < 0.55 ? 'write' : update;
    const value = f === 'read' ? state : values === Infinity ? `<${i}>` : Math.floor(pick * 10_000) % values;
    const expected = pick < 0.5 ? state : (states.at(-3) ?? null);
    const mismatch = f === 'cas' && expected !== state;
    if (f !== 'read' && !mismatch && luck >= unknown / 2)
      states.push(f === 'append' ? `${state ?? ''}${value}` : value);
    const outcome = luck < unknown ? 'info' : mismatch ? 'fail' : 'ok';
    const point = 100 * (i + clients);
    const start = point - Math.floor(100 * clients * before);
    const end = outcome === 'info' ? undefined : point + Math.floor(100 * clients * after);
    const compared = f === 'cas' && { expected, mismatch: outcome === 'fail' };
    return { process: i, f, key: 'x', value, outcome, start, end, ...compared };
  });
}
