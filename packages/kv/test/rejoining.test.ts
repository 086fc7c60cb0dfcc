// An embedded store whose instance is removed and joins afresh, on real servers.
import { mkdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals';
import { freeAddresses } from '@synod/cluster';
import { until } from '@synod/kernel/testing';
import { temporaryDirectory } from '../../kernel/test/temporary-directory.js';
import { openKv, type FullKv, type KvInstance } from '../src/index.js';

jest.setTimeout(60_000);

describe('an instance that joins afresh (large)', () => {
  const opened: FullKv[] = [];
  let root: string;
  let addresses: string[];
  let voter: KvInstance;
  let learner: KvInstance;

  async function open(
    name: string,
    options: { address: string; admin?: string; client?: string },
  ): Promise<KvInstance> {
    const common = { cluster: 'app', discover: [addresses[0]!], voters: 1 };
    const kv = await openKv({ ...common, ...options, dataDirectory: join(root, name) });
    opened.push(kv);
    return kv;
  }

  function openLearner(): Promise<KvInstance> {
    return open('learner', { address: addresses[1]!, admin: addresses[2]!, client: '127.0.0.1:0' });
  }

  /** Removes the running learner, and calls `inGap` between its two servers. */
  async function removeLearner<T>(inGap: () => Promise<T>): Promise<T> {
    const { replica } = learner;
    const gap = new Promise<void>((resolve) => {
      replica.on('status', () => {
        if (replica.status().problem?.includes('joining afresh')) resolve();
      });
    });
    const [result] = await Promise.all([gap.then(inGap), voter.replica.removeServer(replica.id)]);
    return result;
  }

  beforeEach(async () => {
    root = temporaryDirectory();
    addresses = await freeAddresses(3);
    voter = await open('voter', { address: addresses[0]! });
    await voter.put('config', 'on');
    learner = await openLearner();
    await learner.get('config');
  });

  afterEach(async () => {
    for (const kv of opened.splice(0).reverse()) await kv.close();
  });

  test('answers its first calls after a removal while it was down', async () => {
    await learner.close();
    await voter.replica.removeServer(learner.replica.id);
    learner = await openLearner();
    const answers = await Promise.all([
      learner.get('config'),
      learner.watch('config', { initial: true }).next(),
      learner.lock('job', () => 'locked'),
      learner.elect('cron', () => 'elected'),
    ]);
    expect(answers).toMatchObject([{ value: 'on' }, { value: { key: 'config' } }, 'locked', 'elected']);
  });

  test.each(['its process', 'its client port'])('keeps the watches, waits and new writes of %s', async (caller) => {
    const kv = caller === 'its process' ? learner : await openKv({ endpoints: learner.clientAddress! });
    opened.push(kv);
    const changes = kv.watch('config', { initial: true });
    await changes.next();
    const waits = await voter.lock('job', async () => {
      const queued = [kv.lock('job', () => 'locked'), kv.elect('job', () => 'elected')];
      await until(async () => (await kv.list('job/')).length === 3, 'both wait for the lock');
      await removeLearner(() => kv.put('config', 'off'));
      return queued;
    });
    expect(await Promise.all(waits)).toEqual(['locked', 'elected']);
    expect((await changes.next()).value).toMatchObject({ entry: { value: 'off', version: 2 } });
  });

  test('goes on waiting for a lock whose write was in flight at the removal', async () => {
    let hasRejoined = false;
    const lockRepeatedly = async (name: number): Promise<void> => {
      while (!hasRejoined) await learner.lock(`job-${name}`, () => {});
    };
    const lockers: Promise<void>[] = [];
    // They begin one after another, so that some are in each step of a lock at any time.
    for (let name = 0; name < 20; name++) {
      lockers.push(lockRepeatedly(name));
      await voter.put('started', String(name));
    }
    const rejoined = removeLearner(() => learner.get('config')).finally(() => (hasRejoined = true));
    await expect(Promise.all([rejoined, ...lockers])).resolves.toBeDefined();
  });

  test('fails its waiting calls and frees its ports and directory if it is closed between its servers', async () => {
    const [put] = await removeLearner(() => Promise.allSettled([learner.put('config', 'off'), learner.close()]));
    expect(put).toMatchObject({ reason: { code: 'unavailable', definite: true } });
    expect(await learner.replica.ended).toBeUndefined();
    learner = await openLearner();
    expect(await learner.get('config')).toMatchObject({ value: 'on' });
  });

  test('still serves the metrics of its store', async () => {
    await removeLearner(() => learner.put('second', ''));
    const page = await fetch(`http://${addresses[2]}/metrics`);
    expect(await page.text()).toMatch(/^synod_kv_keys\{.*\} 2$/m);
  });

  test('leaves for good if it is asked to between its servers', async () => {
    await removeLearner(() => learner.leave());
    expect(await learner.replica.ended).toBeUndefined();
    expect(voter.replica.status().members).toHaveLength(1);
  });

  test('fails waiting and later calls with the reason if its next server cannot start', async () => {
    const log = join(root, 'learner', 'server.log');
    await rm(log);
    await mkdir(log);
    const failure = { code: 'unavailable', definite: true, message: expect.stringContaining('server.log') };
    await expect(removeLearner(() => learner.put('config', 'off'))).rejects.toMatchObject(failure);
    await expect(learner.get('config')).rejects.toMatchObject(failure);
    expect(await learner.replica.ended).toMatchObject({ message: failure.message });
  });
});
