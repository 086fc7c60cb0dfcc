// The target is a store in memory, of which the import uses only etcd's methods. apps/cli/e2e has a real etcd.
import { expect, test } from '@jest/globals';
import { SynodError } from '@synod/kernel';
import { gate, startCluster } from '../../test/cluster.js';
import { contend } from '../../test/store.js';
import type { Kv } from '../protocol/api.js';
import { EtcdError } from '../protocol/errors.js';
import { ImportIntoEtcd, unfinishedKey } from './import-into-etcd.js';
import type { Backend } from '../protocol/protocol.js';
import { wireOf } from '../protocol/wire.js';

type Carry = (send: () => Promise<unknown>, stage: string, method: string, request: object) => Promise<unknown>;

const queued = ['c', 'a', 'b'].map((id) => `run-once/open/job/${id}`);
const contentOf = async (kv: Kv) => (await kv.list('')).map(({ key, value, lease }) => ({ key, value, lease }));
const lost = new SynodError('unavailable', 'the connection was lost', { definite: false });

async function setUp() {
  const { a: source, clock: sourceClock } = await startCluster();
  const { a: target, clock: targetClock } = await startCluster();
  await source.put('z', 'first');
  for (const key of queued) await source.put(key, '{}');
  await source.put('brief', '', { ttl: 5 });
  await source.put('lasting', '', { ttl: 600 });
  const advice: string[] = [];
  /** `carry` stands between the import and its target, and is given the last stage that was reported. */
  const run = (carry: Carry = (send) => send()) => {
    let stage = '';
    const call = ((...given) =>
      carry(() => target.backend.call(...given), stage, given[0], given[1])) as Backend['call'];
    const listener = { progress: (what: string) => (stage = what), advice: (text: string) => advice.push(text) };
    return new ImportIntoEtcd(source.backend, { call }, listener).run();
  };
  const advance = (ms: number) => Promise.all([sourceClock.advance(ms), targetClock.advance(ms)]);
  return { source, target, run, advance, advice };
}

function onceAfter(stage: string, action: () => Promise<unknown>): Carry {
  let done: Promise<unknown> | undefined;
  return async (send, reached) => {
    if (reached === stage) await (done ??= action());
    return send();
  };
}

test('keys arrive above the revision of the source, queued runs in their order, and leases with the time left', async () => {
  const { source, target, run, advance } = await setUp();
  await advance(3_500);
  const { sourceRevision } = await run();
  expect(await contentOf(target)).toEqual(await contentOf(source));
  const copied = await target.list('', { sortBy: 'createRevision' });
  expect(copied.map(({ key }) => key)).toEqual(['z', ...queued, 'brief', 'lasting']);
  expect(copied[0]!.createRevision).toBeGreaterThan(sourceRevision);
  expect(await target.timeToLive(copied.at(-1)!.lease!)).toMatchObject({ ttl: 597 });
  await expect(target.watch('z', { fromRevision: sourceRevision + 1 }).next()).rejects.toThrow('compacted');
  await expect(run()).rejects.toThrow('etcd is not empty');
});

test('wherever a run is cut off, the copy is marked, and the next run completes it from the changed source', async () => {
  const { source, target, run } = await setUp();
  for (let cutAt = 3; ; cutAt++) {
    await source.transaction({ then: [{ delete: `changed/${cutAt - 1}` }, { put: `changed/${cutAt}`, value: '' }] });
    let calls = 0;
    const error = await run((send) => (++calls < cutAt ? send() : send().then(() => Promise.reject(lost)))).catch(
      String,
    );
    if (typeof error === 'string' && error.includes('If etcd still has the key')) break;
    expect(await target.get(unfinishedKey)).toBeDefined();
  }
  expect(await contentOf(target)).toEqual(await contentOf(source));
});

test('a second run deletes nothing that a program has written into half a copy', async () => {
  const { target, run } = await setUp();
  await expect(run(onceAfter('keys copied', () => Promise.reject(lost)))).rejects.toThrow('run the import again');
  await target.put('theirs', '');
  await expect(run()).rejects.toThrow('has been written to since');
  expect(await target.get('theirs')).toBeDefined();
});

test('a run that has stalled writes nothing after another has finished', async () => {
  const { target, run } = await setUp();
  const finishedAt = gate<number>();
  const overtake = async () => finishedAt.open((await run()).revision);
  await expect(run(onceAfter('keys copied', overtake))).rejects.toThrow(/replaced this one$/);
  expect(await target.revision()).toBe(await finishedAt);
});

test.each(['revisions raised', 'leases copied'])('a key may expire after the stage "%s"', async (stage) => {
  const { source, target, run, advance } = await setUp();
  expect(await run(onceAfter(stage, () => advance(7_000)))).toMatchObject({ keys: 5 });
  expect(await contentOf(target)).toEqual(await contentOf(source));
});

test.each<[string, 'source' | 'target', (kv: Kv) => Promise<unknown>, string]>([
  ['a put', 'source', (kv) => kv.put('z', 'later'), 'revision moved'],
  ['a delete of a key with a lease', 'source', (kv) => kv.delete('lasting'), 'revision moved'],
  ['a lock that leaves no key', 'source', (kv) => kv.lock('l', () => {}), 'revision moved'],
  ['a put', 'target', (kv) => kv.put('z', 'other'), '"z" differs'],
  ['a delete', 'target', (kv) => kv.delete('z'), '"z" differs'],
])('%s in the %s leaves the copy unfinished', async (_, side, write, message) => {
  const stores = await setUp();
  await expect(stores.run(onceAfter('keys copied', () => write(stores[side])))).rejects.toThrow(message);
  expect(await stores.target.get(unfinishedKey)).toBeDefined();
});

test('the revision exceeds the last one of the source, however many keys have expired', async () => {
  const { source, run, advance } = await setUp();
  for (let i = 0; i < 20; i++) await source.put(`record/${i}`, '', { ttl: 5 });
  const { revision } = await run(onceAfter('revisions raised', () => advance(7_000)));
  expect(revision).toBeGreaterThan(await source.revision());
});

test('a step is not repeated while its leases end one after another', async () => {
  const { source, run, advance } = await setUp();
  for (let i = 0; i < 10; i++) await source.put(`record/${i}`, '', { ttl: 2 + 2 * i });
  let largeSteps = 0;
  await run(async (send, _, method, request) => {
    if (method === 'txn' && (request as { success: unknown[] }).success.length > 5) {
      largeSteps++;
      await advance(3_000);
    }
    return send();
  });
  expect(largeSteps).toBe(1);
});

test('a user who may not compact is refused before anything is written, and learns the role', async () => {
  const { target, run } = await setUp();
  const denied = new EtcdError('permissionDenied');
  await expect(run((send, _, method) => (method === 'compact' ? Promise.reject(denied) : send()))).rejects.toThrow(
    'role root',
  );
  expect(await target.revision()).toBe(1);
});

test('the key of a value that is too large is named, also if it shares its step', async () => {
  const { source, run } = await setUp();
  await source.put('big', 'x'.repeat(5_000));
  const limited: Carry = (send, _, method, request) => {
    const isTooLarge = method === 'txn' && wireOf('txn').requestSerialize(request as never).length > 4_000;
    return isTooLarge ? Promise.reject(new EtcdError('tooLarge')) : send();
  };
  await expect(run(limited)).rejects.toThrow('the value of "big" is too large');
});

test('a held lock is refused before anything is written', async () => {
  const { source, target, run } = await setUp();
  const holder = contend(source, 'reports/daily');
  await holder.begun;
  await expect(run()).rejects.toThrow('the lock "reports/daily" is held');
  expect(await target.revision()).toBe(1);
  await holder.release();
});

test('a large gap gets advice, and one that would take hours is refused', async () => {
  const { source, target, run, advice } = await setUp();
  source.node.machine.state.store.revision = 1e9;
  await expect(run()).rejects.toThrow('--bump-revision 1000000000 --mark-compacted');
  expect(await target.revision()).toBe(1);
  source.node.machine.state.store.revision = 1e6;
  await expect(run(onceAfter('revisions raised', () => Promise.reject(lost)))).rejects.toThrow('unfinished');
  expect(advice).toEqual([expect.stringContaining('--bump-revision 1000000 ')]);
});
