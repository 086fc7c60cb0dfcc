import { once } from 'node:events';
import { buffer } from 'node:stream/consumers';
import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';
import { WordCluster } from './words.js';
import { startReplica, type Position, type ReplicaOptions } from '../src/index.js';
import { startTestCluster } from '../src/testing/index.js';

let cluster: WordCluster;
let warnings: unknown[];
beforeEach(async () => {
  cluster = await WordCluster.make(1);
  warnings = [];
  jest.spyOn(process, 'emitWarning').mockImplementation((message) => void warnings.push(message));
});
afterEach(async () => {
  jest.restoreAllMocks();
  await cluster.close();
});

/** Has no property of its own: every option is a getter or a method, and needs its `this`. */
class Counter implements ReplicaOptions<number, number> {
  #total = 0;
  #height = 0;
  get cluster() {
    return 'words';
  }
  get servers() {
    return cluster.servers;
  }
  get id() {
    return 'S1';
  }
  get dataDirectory() {
    return cluster.dataOf('S1');
  }
  get after() {
    return this.#height;
  }
  get total() {
    return this.#total;
  }
  set total(total) {
    this.#total = total;
  }
  get unrelated(): never {
    throw new Error('not an option');
  }
  apply(amount: number, { height }: Position) {
    this.#height = height;
    return (this.#total += amount);
  }
}

test('getters and methods of a class are options, so blocks up to `after` are not applied twice', async () => {
  const counter = new Counter();
  for (const expected of [5, 10]) {
    const replica = await startReplica(counter);
    expect(await replica.submit(5).finally(() => replica.stop())).toBe(expected);
  }
  expect(warnings).toEqual([]);
});

test('`snapshot` and `restore` may be methods, and a method called `listen` is no option', async () => {
  class Saved extends Counter {
    snapshotEvery = 1;
    snapshot() {
      return Buffer.from(String(this.total));
    }
    async restore(data: AsyncIterable<Uint8Array>) {
      this.total = 100 + Number(String(await buffer(data)));
    }
    listen() {}
  }
  const first = await startReplica(new Saved() as Counter);
  await Promise.all([once(first as never, 'snapshot'), first.submit(5)]).finally(() => first.stop());
  const restored = new Saved();
  await (await startReplica(restored as Counter)).stop();
  expect(restored.total).toBe(105);
});

test('the test cluster reads inherited options too', async () => {
  const options = { servers: 1, step: 2, machine: () => ({ apply: () => 0 }) };
  options.machine = function (this: typeof options) {
    return { apply: () => this.step };
  };
  const memory = await startTestCluster<{ apply: (command: number) => number }>(
    Object.create(options) as typeof options,
  );
  const result = await memory
    .replica('S1')
    .submit(1)
    .finally(() => memory.stop());
  expect([result, memory.ids]).toEqual([2, ['S1']]);
});

test.each([
  {
    snapshot: 'state.json',
    restore: true,
    snapshotEvery: 1000,
    codec: 'json',
    version: { major: 1 },
    acceptChangedOutcomes: 'no',
    quorumTimeoutMs: Number.NaN,
    join: false,
    learner: true,
    diskIo: 'fast',
    logMaxBytes: '10M',
    logFiles: ['a.log'],
    logger: null,
    access: 'public',
  },
  { snapshot: () => 'state', snapshotEvery: 0, codec: JSON, join: 'inner', logFiles: 0, access: { token: 't' } },
])('each setting of the program under the name of a later option is ignored with a warning: %#', async (settings) => {
  const place = { cluster: 'words', servers: cluster.servers, id: 'S1', dataDirectory: cluster.dataOf('S1') };
  const replica = await startReplica({ ...(settings as object), ...place, tls: false, apply: (n: number) => n + 1 });
  expect(await replica.submit(1).finally(() => replica.stop())).toBe(2);
  const ignored = warnings.map((message) => /^(\w+) is ignored: it (must|needs) /.exec(String(message))?.[1]);
  expect(ignored.sort()).toEqual(Object.keys(settings).sort());
});

test.each([
  [{ tls: true }, 'tls: must be'],
  [{ tls: 'off' }, 'tls: must be'],
  [{ tls: {} }, 'tls.ca: is missing'],
  [{ access: { admins: ['ops'] } }, 'needs tls'],
  [{ access: {}, tls: false }, 'needs tls'],
])('%j is refused, because ignoring it would leave the server open', async (options, message) => {
  const refusal = { code: 'config', message: expect.stringContaining(message) };
  await expect(cluster.start('S1', options as never)).rejects.toMatchObject(refusal);
});

test.each(['auto', 'async'] as const)('with diskIo %s calls settle in order, throws included', async (diskIo) => {
  const replica = await cluster.start('S1', { diskIo });
  const [calls, order] = [[] as Promise<unknown>[], [] as number[]];
  const track = (call: Promise<unknown>) => {
    const number = calls.length;
    const note = () => order.push(number);
    calls.push(call.then(note, note));
  };
  for (let turn = 0; turn < 20; turn++) {
    for (const word of turn % 3 === 0 ? ['a', 'no', 'b'] : ['c']) track(replica.submit(word));
    await new Promise(setImmediate);
  }
  await Promise.all(calls);
  expect(order).toEqual(calls.map((_, i) => i));
});

test('code for the types of either release compiles', async () => {
  const place = { cluster: 'words', id: 'S1', dataDirectory: cluster.dataOf('S1') };
  const apply = (word: string, position: Position): number => Number(position.index ?? position.height);
  const joiner: ReplicaOptions<string, number> = { ...place, address: '127.0.0.1:2', join: ['127.0.0.1:1'], apply };
  const founder: ReplicaOptions<string, number> = { ...place, servers: cluster.servers, apply };
  expect(joiner.apply('a', { height: 7, last: true })).toBe(7);
  expect(founder.servers?.map(({ id }) => id)).toEqual(['S1']);

  const settings = { tls: false, snapshot: 'state.json' };
  const replica = await startReplica({
    ...settings,
    ...place,
    servers: cluster.servers,
    // @ts-expect-error -- a function that is written in place gets the exact types
    apply: (_: string, { index }): string => index,
  });
  expect(await replica.submit('a').finally(() => replica.stop())).toBe(1);
});
