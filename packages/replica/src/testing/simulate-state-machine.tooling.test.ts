import { setImmediate as nextTurn } from 'node:timers/promises';
import { describe, expect, test } from '@jest/globals';
import { decode, encode, Store, type StoreCommand } from '../../test/store.js';
import { structuredCodec, type FullPosition } from '../index.js';
import { simulateStateMachine, StateMachineError, type SimulationOptions } from './index.js';

const command = (random: () => number): StoreCommand => ({
  op: (['set', 'add', 'delete'] as const)[Math.floor(random() * 3)]!,
  key: `k${Math.floor(random() * 8)}`,
  value: Math.floor(random() * 100),
});
const started = Date.now();
const byState = { state: (store: Store) => store.values };
const modes = [
  ['by state', byState],
  ['by snapshot bytes', {}],
] as const;

type Options = Partial<SimulationOptions<Store>>;
const simulate = (Machine: new () => Store, options: Options = {}) =>
  simulateStateMachine({ machine: () => new Machine(), command, seeds: [7], ...options });

async function reportOf(Machine: new () => Store, options: Options): Promise<StateMachineError> {
  const error: unknown = await simulate(Machine, options).catch((error: unknown) => error);
  expect(error).toBeInstanceOf(StateMachineError);
  return error as StateMachineError;
}

/** Writes one entry per chunk. */
function* chunksOf(entries: Iterable<[string, number]>): Generator<Uint8Array> {
  yield Buffer.from('[');
  let separator = '';
  for (const entry of entries) {
    yield Buffer.from(separator + JSON.stringify(entry));
    separator = ',';
  }
  yield Buffer.from(']');
}

describe.each(modes)('compared %s', (_, mode) => {
  test('a correct machine passes, after restarts and restores', async () => {
    const summary = await simulate(Store, mode);
    expect(summary.commands).toBeGreaterThan(150);
    expect(summary.thrown).toBeGreaterThan(0);
    expect(Math.min(summary.restarts, summary.snapshots, summary.restores)).toBeGreaterThan(2);
  });

  test('an async snapshot that copies the state first passes', async () => {
    class Copying extends Store {
      override async *snapshot() {
        for (const chunk of chunksOf([...this.values].sort())) yield await nextTurn(chunk);
      }
    }
    expect((await simulate(Copying, mode)).restores).toBeGreaterThan(2);
  });

  test.each([
    ['Math.random', () => Math.random()],
    ['the day by Date.now', () => Math.floor(Date.now() / 86_400_000)],
    ['an expiry in an hour', () => Number(Date.now() > started + 3_600_000)],
    ['the year by new Date', () => new Date().getFullYear()],
  ])('%s in the state is reported with seed, command, servers and difference', async (_, draw) => {
    class Drawing extends Store {
      override apply({ op, key }: StoreCommand) {
        if (op === 'add') this.values.set(key, draw());
      }
    }
    const { kind, seed, message } = await reportOf(Drawing, mode);
    expect([kind, seed]).toEqual(['apply', 7]);
    expect(message).toMatch(/^`apply` is not deterministic \(seed 7\)\nAfter command \d+, { op: 'add', key: 'k\d'/);
    expect(message).toMatch(/^ {2}(state\.get\('k\d'\)|snapshot): .+ on .*S\d, but .+ on .*S\d$/m);
  });

  test('state that instances share is reported', async () => {
    const shared = new Map<string, number>();
    class Sharing extends Store {
      override values = shared;
    }
    expect(await reportOf(Sharing, mode)).toMatchObject({
      kind: 'apply',
      message: expect.stringContaining('Create all state inside the `machine` function'),
    });
  });

  test('state that survives the restart of a server is reported', async () => {
    const stores = new Map<string, Store>();
    const machine = (id: string) => stores.get(id) ?? stores.set(id, new Store()).get(id)!;
    expect(await reportOf(Store, { ...mode, machine })).toMatchObject({
      kind: 'apply',
      message: expect.stringContaining('Create all state inside the `machine` function'),
    });
  });

  test('a field that the snapshot leaves out is reported when it changes a result', async () => {
    class Counting extends Store {
      #count = 0;
      override apply(command: StoreCommand) {
        return [super.apply(command), ++this.#count];
      }
    }
    const { kind, message } = await reportOf(Counting, mode);
    expect(kind).toBe('snapshot');
    expect(message).toMatch(/result\[1\]: \d+ on S\d.*, but \d+ on S\d/);
    expect(message).toMatch(/restored the snapshot that S\d.* took after command \d+/);
  });

  test('a restore that merges into the old state is reported', async () => {
    class Merging extends Store {
      override async restore(data: AsyncIterable<Uint8Array>) {
        for (const [key, value] of await decode(data)) this.values.set(key, value);
      }
    }
    expect(await reportOf(Merging, mode)).toMatchObject({
      kind: 'snapshot',
      message: expect.stringContaining('must replace the state, not merge into it'),
    });
  });

  test('an async snapshot that reads live state is reported', async () => {
    class Live extends Store {
      override async *snapshot() {
        await Promise.resolve();
        yield encode([...this.values].sort());
      }
    }
    expect(await reportOf(Live, mode)).toMatchObject({
      kind: 'snapshot',
      message: expect.stringContaining('must copy the state before its first `await` or `yield`'),
    });
  });
});

test('with `state`, a field that the snapshot leaves out is named although no result shows it', async () => {
  class Counting extends Store {
    changes = 0;
    override apply(command: StoreCommand) {
      this.changes++;
      return super.apply(command);
    }
  }
  const state = (store: Store) => ({ ...store, restores: undefined });
  const { kind, message } = await reportOf(Counting, { state });
  expect(kind).toBe('snapshot');
  expect(message).toMatch(/state\.changes: \d+ on S\d.*, but \d+ on S\d.*\n`snapshot` must write/);
});

test('snapshot bytes that are not canonical pass with `state`; without it the report names that option', async () => {
  class Shuffling extends Store {
    override snapshot() {
      return chunksOf([...this.values].sort(() => Math.random() - 0.5));
    }
  }
  expect((await simulate(Shuffling, byState)).restores).toBeGreaterThan(2);
  expect((await reportOf(Shuffling, {})).message).toContain('pass the option `state`');
});

test.each(['snapshot', 'restore'] as const)('a %s that throws is reported with its error', async (name) => {
  const cause = new Error('broken');
  const machine = () =>
    Object.assign(new Store(), {
      [name]: () => {
        throw cause;
      },
    });
  for (const [, mode] of modes)
    expect(await reportOf(Store, { ...mode, machine })).toMatchObject({ kind: 'snapshot', cause });
});

test('a machine without snapshots may use a codec, `position.time`, and change its command; a seed repeats its run', async () => {
  const run = async () => {
    let last: unknown;
    const summary = await simulateStateMachine({
      machine() {
        let total = 0n;
        return {
          apply: (amounts: bigint[], { time }: FullPosition) => (last = [(total += amounts.pop()!), new Date(time)]),
        };
      },
      command: (random) => [BigInt(Math.floor(random() * 10))],
      codec: structuredCodec,
      seeds: 1,
      commands: 100,
    });
    return { summary, last };
  };
  const [realDate, first] = [Date, await run()];
  expect(first.summary).toMatchObject({ thrown: 0, snapshots: 0 });
  expect(await run()).toEqual(first);
  expect(Date).toBe(realDate);
});

test.each<[object, string]>([
  [{ machine: new Store() }, 'machine: must be a function that returns a new object with `apply`'],
  [{ machine: () => ({ apply() {}, snapshot() {} }) }, 'restore: is missing'],
  [{ machine: () => ({ async apply() {} }) }, 'apply: returned a promise'],
  [{ command: () => null }, 'apply: threw for every command, so nothing was checked'],
  [{ command: () => undefined }, 'a command must be JSON-serializable'],
  [{ command: undefined }, 'command: must be a function'],
  [{ seeds: 0 }, 'seeds: must be'],
  [{ seeds: [] }, 'seeds: must be'],
  [{ commands: 5 }, 'commands: must be a whole number of at least 100, got 5'],
])('a run that could check nothing is refused: %#', async (options, message) => {
  await expect(simulate(Store, { commands: 100, ...options })).rejects.toThrow(message);
});
