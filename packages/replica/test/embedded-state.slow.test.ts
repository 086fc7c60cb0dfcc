// Divergence, halts, versions and snapshots on demand, on real servers.
import { once as nodeOnce, type EventEmitter } from 'node:events';
import { json } from 'node:stream/consumers';
import { afterEach, expect, jest, test } from '@jest/globals';
import { freeAddresses } from '@synod/cluster';
import { WordCluster, type Words } from './words.js';
import { HaltError, type ReplicaStatus } from '../src/index.js';

let cluster: WordCluster;
afterEach(() => cluster.close());

const once = (replica: Words, event: string) => nodeOnce(replica as unknown as EventEmitter, event);

async function until(replica: Words, holds: (status: ReplicaStatus) => boolean): Promise<void> {
  while (!holds(replica.status())) await once(replica, 'status');
}

test('a server whose `apply` has failed once shows that in its event, its probes and its metrics', async () => {
  cluster = await WordCluster.make(3);
  const [admin] = await freeAddresses(1);
  const apply = (): number => {
    throw new Error('database is locked');
  };
  const [s1, , s3] = await Promise.all([
    cluster.start('S1'),
    cluster.start('S2'),
    cluster.start('S3', { apply, admin: admin! }),
  ]);
  const get = (path: string) => fetch(`http://${admin}${path}`);
  await s3.sync();
  expect((await get('/readyz/data_corruption')).status).toBe(200);
  const found = once(s3, 'divergence');
  await s1.submit('word');
  expect(await found).toMatchObject([{ divergence: { verdict: 'diverged', firstHeight: 1, lastHeight: 1 } }]);
  await expect(s3.sync()).rejects.toMatchObject({ code: 'diverged' });
  for (const path of ['/readyz', '/readyz/data_corruption']) {
    const response = await get(path);
    expect([response.status, await response.text()]).toEqual([503, expect.stringContaining('S3 has diverged')]);
  }
  expect((await get('/livez')).status).toBe(200);
  expect(await (await get('/metrics')).text()).toMatch(/^synod_state_diverged\S* 1$/m);
});

test('a `HaltError` ends the server, fails its call as unknown, and a restart applies the command', async () => {
  cluster = await WordCluster.make(1);
  const halt = new HaltError('the disk is full');
  const seen: string[] = [];
  const apply = (word: string): number => {
    if (seen.push(word) === 2) throw halt;
    return seen.length;
  };
  const first = await cluster.start('S1', { apply });
  const calls = await Promise.allSettled(['a', 'b', 'c'].map((word) => first.submit(word)));
  const unknown = { reason: { code: 'unavailable', definite: false, cause: halt } };
  expect(calls).toMatchObject([{ value: 1 }, unknown, unknown]);
  expect(await first.ended).toBe(halt);
  await first.stop();
  expect(seen).toEqual(['a', 'b']);

  const halting = (): number => {
    throw halt;
  };
  await expect(cluster.start('S1', { apply: halting })).rejects.toBe(halt);
  expect((await cluster.start('S1')).words).toEqual(['a', 'b', 'c']);
});

test('servers of two versions link until the switch, and then the old one is refused', async () => {
  cluster = await WordCluster.make(3);
  const second = { version: 2, earlierVersions: [{ version: 1, apply: () => 1 }], apply: () => 2 };
  const old = await Promise.all(['S1', 'S2', 'S3'].map((id) => cluster.start(id, { version: 1 })));
  await old[0]!.submit('word');
  await old[0]!.stop();
  const s1 = await cluster.start('S1', second);
  const waiting = s1.submit('word');
  expect(await s1.submit('word', { sufficientVersion: 1 })).toBe(1);
  expect(s1.status().version).toBe(1);

  const switched = once(s1, 'version');
  await old[1]!.stop();
  await cluster.start('S2', second);
  await old[2]!.stop();
  expect(await switched).toMatchObject([{ version: 2 }]);
  expect(await waiting).toBe(2);

  let refuse!: (message: string) => void;
  const refused = new Promise<string>((resolve) => (refuse = resolve));
  const note = (...args: unknown[]) => JSON.stringify(args).includes('`version` differs') && refuse('refused');
  await cluster.start('S3', { version: 1, logger: { debug() {}, info: note, warn: note, error: note } });
  expect(await refused).toBe('refused');
}, 20_000);

test('`takeSnapshot` resolves when the state is stored, needs no majority, and passes on a failure', async () => {
  cluster = await WordCluster.make(2);
  let text = 'saved';
  const restored: unknown[] = [];
  const options = {
    snapshot: () => Buffer.from(JSON.stringify(text.toString())),
    restore: async (data: AsyncIterable<Uint8Array>) => void restored.push(await json(data)),
  };
  const [s1, s2] = await Promise.all([cluster.start('S1', options), cluster.start('S2')]);
  await s1.submit('word');
  await expect(s2.takeSnapshot()).rejects.toMatchObject({ code: 'config' });
  await s2.stop();
  await until(s1, ({ leader }) => leader === undefined);
  text = undefined as never;
  await expect(s1.takeSnapshot()).rejects.toThrow('toString');
  text = 'saved';
  await Promise.all([s1.takeSnapshot(), s1.takeSnapshot()]);
  expect(s1.status().snapshot).toMatchObject({ index: 1 });
  await s1.takeSnapshot();
  await s1.stop();
  await cluster.start('S1', options);
  expect(restored).toEqual(['saved']);
});

test('`on` warns of an event that does not exist, but not of what `once` of node:events adds', async () => {
  cluster = await WordCluster.make(1);
  const replica = await cluster.start('S1');
  const warn = jest.spyOn(process, 'emitWarning').mockImplementation(() => {});
  void once(replica, 'version');
  replica.on('leaders' as 'leader', () => {});
  expect(warn.mock.calls).toEqual([[expect.stringContaining("no event 'leaders'"), { code: 'SYNOD_UNKNOWN_EVENT' }]]);
  warn.mockRestore();
});
