import { expect, test } from '@jest/globals';
import { startCluster } from '../../test/cluster.js';
import { begin } from '../../test/port-call.js';
import { pb } from '../protocol/protocol.js';
import { MemoryPort } from '../testing/memory-channel.js';

test('each refusal of MemberRemove gives its true reason', async () => {
  const { clock, cluster, a, b, c } = await startCluster();
  const ids = new Map(a.node.members('http').map(({ name, ID }) => [name, ID]));
  const atA = new MemoryPort(a.node);
  const atC = new MemoryPort(c.node);
  const remove = async (port: MemoryPort, id: string, ms = 1_000) => {
    const { replies } = begin(port, pb.ClusterService.memberRemove, { ID: ids.get(id) ?? 1n });
    await clock.advance(ms);
    return replies[0];
  };
  expect(await remove(atA, 'nobody')).toBe('etcdserver: member not found');
  cluster.partition([c.id]);
  expect(await remove(atC, b.id, 8_000)).toBe('etcdserver: no leader');
  expect(await remove(atA, b.id)).toBe(
    `etcdserver: the change would leave the cluster without a majority, because it cannot reach ${c.id}`,
  );
  cluster.crash(c.id);
  expect(await remove(atC, b.id)).toBe('etcdserver: server stopped');
  expect(await remove(atA, c.id)).toMatchObject({ members: { length: 2 } });
  expect(await remove(atA, b.id)).toMatchObject({ members: { length: 1 } });
  expect(await remove(atA, a.id)).toBe(`etcdserver: ${a.id} is the last voter`);
});
