import { expect, test } from '@jest/globals';
import { startCluster } from '../../test/cluster.js';
import { begin } from '../../test/port-call.js';
import { KvClient } from '../client/kv-client.js';
import { keysOf } from '../protocol/requests.js';
import { needsLeader } from '../client/remote/grpc-transport.js';
import { Importer } from '../migration/import.js';
import { pb } from '../protocol/protocol.js';
import { MemoryPort } from '../testing/memory-channel.js';

const catchingUp = 'this server has not caught up with the cluster yet';
const name = Buffer.from('l');
const watch = { requestUnion: { $case: 'createRequest', value: pb.WatchCreateRequest.create(keysOf('k')) } } as const;

const waits = (port: MemoryPort) => [
  begin(port, pb.WatchService.watch, watch, needsLeader),
  begin(port, pb.LeaseService.leaseKeepAlive, {}, needsLeader),
  begin(port, pb.LockService.lock, { name }, needsLeader),
  begin(port, pb.ElectionService.campaign, { name }, needsLeader),
  begin(port, pb.ElectionService.observe, { name }, needsLeader),
];
const allCalls = (port: MemoryPort) => [
  ...waits(port),
  begin(port, pb.MaintenanceService.hashKv),
  begin(port, pb.LockService.unlock, { key: name }),
  begin(port, pb.ElectionService.leader, { name }),
];
const endsOf = (calls: { replies: unknown[] }[]) => [...new Set(calls.map(({ replies }) => replies.at(-1)))];

/** The port and an embedded client of a server that has just started. */
function attach({ cluster, clock }: Awaited<ReturnType<typeof startCluster>>, id: string) {
  const node = cluster.machine(id);
  node.attach(cluster.replica(id));
  return {
    port: new MemoryPort(node),
    kv: new KvClient(
      node.backend(async () => {}),
      undefined,
      clock,
    ),
  };
}

test.each([
  ['a', 'removed', 'server stopped'],
  ['b', 'removed', 'server stopped'],
  ['b', 'failed', 'server stopped'],
  ['b', 'cut off', 'no leader'],
] as const)('server %s, %s, ends its streams with "%s"', async (role, fate, text) => {
  const { clock, cluster, c, [role]: server } = await startCluster();
  await server.put('l/holder', '');
  const calls = waits(new MemoryPort(server.node));
  await clock.advance(50);
  if (fate === 'removed') await clock.advanceUntil(c.node.replica.removeServer(server.id));
  else if (fate === 'failed') cluster.crash(server.id);
  else cluster.partition([server.id]);
  await clock.advance(1_000);
  // The keys of Lock and Campaign cannot be withdrawn, so they go on waiting or say that.
  const contenders = calls.splice(2, 2);
  expect(endsOf(contenders)).toEqual([fate === 'cut off' ? undefined : expect.stringContaining('may still win')]);
  expect(endsOf(calls)).toEqual([`etcdserver: ${text}`]);
});

test('a server that restarts without a majority serves stale reads, and sends streams elsewhere', async () => {
  const all = await startCluster();
  const { clock, cluster, a } = all;
  await a.put('k', 'v');
  await clock.advance(200);
  cluster.partition([a.id]);
  await clock.advanceUntil(cluster.restart(a.id));
  const { kv, port } = attach(all, a.id);
  expect(await kv.get('k', { stale: true })).toMatchObject({ version: 1 });
  const calls = waits(port);
  await clock.advance(50);
  expect(endsOf(calls)).toEqual([catchingUp]);
});

test('a joining server refuses calls, and its embedded stale reads and watches wait', async () => {
  const all = await startCluster();
  const { clock, cluster, a } = all;
  await a.put('k', 'old');
  cluster.partition(cluster.ids);
  const added = cluster.add('S4');
  await clock.advance(50);
  const { kv, port } = attach(all, 'S4');
  const [calls, read] = [allCalls(port), kv.get('k', { stale: true })];
  const events = [kv.watch('k').next(), kv.watch('k', { fromRevision: 1 }).next()];
  await clock.advance(500);
  expect(endsOf(calls)).toEqual([catchingUp]);
  cluster.heal();
  await clock.advanceUntil(added);
  expect(await read).toMatchObject({ version: 1 });
  await clock.advanceUntil(kv.put('k', 'new'));
  expect(await Promise.all(events)).toMatchObject([{ value: { revision: 3 } }, { value: { revision: 2 } }]);
  await kv.close();
});

test('an import refuses calls, and ends the watches from before it as compacted', async () => {
  const [{ a: source }, { clock, a }] = [await startCluster(), await startCluster()];
  await source.put('k', 'v');
  const port = new MemoryPort(a.node);
  const [idle, active] = [begin(port, pb.WatchService.watch, watch), begin(port, pb.WatchService.watch, watch)];
  const embedded = a
    .watch('k')
    .next()
    .catch((error: Error) => error);
  await clock.advance(1_000);
  await a.node.call('import', pb.ImportRequest.create({ id: 1n }), {});
  active.sendAgain();
  const calls = [active, ...allCalls(port)];
  await clock.advance(50);
  expect(endsOf(calls)).toEqual(['etcdserver: an import is unfinished']);
  await new Importer(source.node, a.node, () => {}).run();
  expect(idle.replies).toMatchObject([{ created: true }, { canceled: true, compactRevision: 3n }]);
  expect(await embedded).toMatchObject({ code: 'compacted' });
});
