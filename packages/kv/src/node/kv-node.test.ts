import { expect, jest, test } from '@jest/globals';
import { TestClock } from '@synod/kernel/testing';
import { commands } from '../../test/commands.js';
import { startCluster } from '../../test/cluster.js';
import { keysOf, rangeOf } from '../protocol/requests.js';
import type { Command } from '../store/commands.js';
import { Revisions } from '../store/revisions.js';
import { KvNode } from './kv-node.js';

const keys = 5_000;
const run = (node: KvNode, command: Command) =>
  node.apply(command, { index: 1_000, height: 1, last: true, origin: 'S1', time: 0 });

function fill(node: KvNode): void {
  for (let i = 0; i < keys; i++) run(node, commands.put(`k${i}`, ''));
}

test('a large range lets a delete and a compaction pass, and still returns its revision', async () => {
  const clock = new TestClock();
  const node = new KvNode({ cluster: 'c', id: 'S1', quotaBytes: Infinity, keepRevisions: Infinity, clock });
  fill(node);
  const index = Revisions.indexOf(node.machine.state.store);
  let afterCompaction: unknown;
  clock.soon(() => {
    run(node, commands.delete('k', true));
    run(node, commands.compact(keys + 2));
    afterCompaction = { bytes: node.machine.bytes, isFreed: index.size === 0 };
  });
  const { kvs, header } = await node.call('range', rangeOf(keysOf('k', true), { serializable: true }), {});
  expect([kvs.length, Number(header!.revision)]).toEqual([keys, keys + 1]);
  expect(afterCompaction).toEqual({ bytes: 0, isFreed: false });
  await clock.advance(0);
  expect(index.size).toBe(0);
});

test('the time of a large delete does not count against a lease', async () => {
  const { clock, a } = await startCluster();
  const { ID } = await a.node.call('leaseGrant', { ID: 0n, TTL: 10n }, {});
  await clock.advance(700);
  fill(a.node);
  const [{ store }, now] = [a.node.machine.state, clock.now.bind(clock)];
  jest.spyOn(clock, 'now').mockImplementation(() => now() + (store.liveBytes === 0 ? 400 : 0));
  run(a.node, commands.delete('k', true));
  expect(await a.node.call('leaseTimeToLive', { ID, keys: false }, {})).toMatchObject({ TTL: 9n });
});
