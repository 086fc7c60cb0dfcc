import { afterEach, expect, jest, test } from '@jest/globals';
import { cleanup } from '@synod/rpc/testing';
import { startCluster } from '../../test/cluster.js';
import { openKv } from '../index.js';
import { logRefusals } from './refusal-log.js';

const opened = cleanup(afterEach);
const value = 'x'.repeat(3_000);
const full = { code: 'resource_exhausted' };

test('a full store is logged once, however long it stays idle, and so is its room after a compaction', async () => {
  const { clock, a } = await startCluster({ quotaBytes: 5_000 });
  const log = jest.spyOn(a.node.replica, 'log');
  const kinds = (): string[] => log.mock.calls.map(([, kind]) => kind).filter((kind) => kind.startsWith('quota-'));
  logRefusals(a.node);
  await a.put('first', value);
  for (let i = 0; i < 3; i++) {
    await expect(a.put('second', value)).rejects.toMatchObject(full);
    await clock.advance(200);
  }
  await a.delete('first');
  await clock.advance(6_000);
  expect(kinds()).toEqual(['quota-reached']);
  await a.compact(await a.revision());
  await clock.advance(6_000);
  expect(kinds()).toEqual(['quota-reached', 'quota-cleared']);
});

test('the logger of an opened store hears of the quota', async () => {
  let warn!: (message: string) => void;
  const warning = new Promise<string>((resolve) => (warn = resolve));
  const kv = await openKv({ memory: true, quotaBytes: 5_000, logger: { debug() {}, info() {}, warn, error() {} } });
  opened(kv);
  await kv.put('first', value);
  await expect(kv.put('second', value)).rejects.toMatchObject(full);
  expect(await warning).toContain('quota of 5000');
});
