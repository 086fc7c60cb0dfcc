import { setTimeout as pause } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { SynodError, type NodeId } from '@synod/kernel';
import type { AdminConnection } from '@synod/transport/client';
import { seededRandom } from '@synod/simulator';
import { LocalCluster } from '../src/local/local-cluster.js';
import { auditAtRest, auditCluster } from '../test/audit-cluster.js';
import { temporaryCluster, temporaryFolder, type TemporaryCluster } from '../src/local/temporary-cluster.js';
import { TransferWorkload } from '../src/torture/transfer-workload.js';

/** How long a failpoint may take to be reached before it counts as never hit. */
const timeoutMs = 60_000;

const seed = Number(process.env['SEED'] ?? 20_260_101);
/** `npm run soak`: at every failpoint; otherwise at one of each message, in turn before and after its write and its release. */
const isSoak = process.env['npm_lifecycle_event'] === 'soak';

/** Servers write what these are about when they meet for the first time. */
const firstMeetings = ['introduce', 'acquainted'].flatMap((type) =>
  ['before-write', 'after-write', 'after-release'].map((point) => `${type}:${point}`),
);

/** Random trouble reaches these only by luck. catch-ups.processes.test.ts stages every one of them. */
const ofSnapshots = /^(snapshot|backfill|history):/;

test.each(firstMeetings)('a new cluster whose servers are killed at %s starts from what they left', async (name) => {
  const { options, remove } = await temporaryFolder(3, {});
  try {
    const killed = LocalCluster.start({ ...options, serverFlags: ['--failpoint', name] });
    await expect(killed).rejects.toThrow('could not start: signal SIGKILL');
    const local = await LocalCluster.start(options);
    try {
      const transfer = { id: 't', from: 'S1', to: 'S2', amount: 100n };
      const outcome = await local.ledger.transfer(transfer, { durability: 'committed' });
      expect(outcome).toMatchObject({ status: 'local', committed: true });
      await local.reached(1, local.servers);
      expect(
        await auditCluster(local, { executed: [{ owner: 'S1', sequence: 1, value: transfer }], refused: [] }),
      ).toEqual([]);
    } finally {
      await local.stop();
    }
  } finally {
    await remove();
  }
});

describe(`servers that are killed while clients transfer (SEED=${seed})`, () => {
  const random = seededRandom(seed, 'crashes');
  const pick = <T>(items: readonly T[]): T => items[Math.floor(random() * items.length)]!;
  let temporary: TemporaryCluster;
  let cluster: LocalCluster;
  let workload: TransferWorkload;
  beforeAll(async () => {
    temporary = await temporaryCluster(3, { initial: 300 }, { serverFlags: ['--snapshot-entries', '16'] });
    cluster = temporary.local;
    workload = new TransferWorkload({ cluster: cluster.cluster, clients: 16, seed });
  });
  afterAll(async () => {
    workload?.close();
    await temporary?.close();
  });

  /** Audits the ledger. Call when nothing is in flight, and all servers are up and hold the same blocks. */
  async function expectSoundLedger(): Promise<void> {
    await workload.stop();
    for (const server of cluster.servers) await ifAlive(server, (admin) => admin.setLinks(undefined));
    await restart(cluster.servers.filter((server) => !cluster.isRunning(server)));
    expect(await auditAtRest(cluster, workload)).toEqual([]);
    expect(workload.contradictions).toEqual([]);
  }

  /** All at once: to start takes longer than what is tested. */
  async function restart(servers: readonly NodeId[]): Promise<void> {
    await Promise.all(servers.map((server) => cluster.restart(server)));
  }

  /** Arms one point on each server, and makes trouble until each of them was killed there; then it is started again. */
  async function killEachAt(points: ReadonlyMap<NodeId, string>, hits: Map<string, number>): Promise<void> {
    const open = new Map(points);
    for (const [server, name] of open) {
      await ifAlive(server, (admin) => admin.setFailpoint({ name, action: 'kill', hits: 1 }));
    }
    const deadline = performance.now() + timeoutMs;
    while (open.size > 0 && performance.now() < deadline) {
      await pick([calm, cutOff])();
      const killed = cluster.servers.filter((server) => !cluster.isRunning(server));
      for (const server of killed) {
        const name = open.get(server);
        if (name !== undefined) hits.set(name, hits.get(name)! + 1);
        open.delete(server);
      }
      await restart(killed);
    }
    for (const [server, name] of open) {
      await ifAlive(server, (admin) => admin.setFailpoint({ name, action: 'off', hits: 0 }));
    }
  }

  /** Ignores the failure of a request to a server that is killed meanwhile. */
  async function ifAlive(server: NodeId, ask: (admin: AdminConnection) => Promise<void>): Promise<void> {
    if (!cluster.isRunning(server)) return;
    await ask(cluster.admin(server)).catch((error: unknown) => {
      if (!(error instanceof SynodError)) throw error;
    });
  }

  /** Clients make rounds, contend, and find no money. */
  async function calm(): Promise<void> {
    await pause(100);
  }

  /** A server misses blocks, and fetches them: a few, or so many that it is sent a snapshot and fills in the rest. */
  async function cutOff(): Promise<void> {
    const server = pick(cluster.servers);
    await ifAlive(server, (admin) => admin.setLinks([]));
    await pause(pick([20, 200]));
    await ifAlive(server, (admin) => admin.setLinks(undefined));
  }

  test('at failpoints of every message of a cluster that runs', async () => {
    const all = (await cluster.admin('S1').failpoints()).map(({ name }) => name);
    expect(all).toEqual(expect.arrayContaining([...firstMeetings]));
    const names = all.filter((name) => !firstMeetings.includes(name) && !ofSnapshots.test(name));
    const types = [...new Set(names.map((name) => name.split(':')[0]!))];
    expect(names).toHaveLength(3 * types.length);
    const open = types.flatMap((type, turn) => {
      const points = names.filter((name) => name.startsWith(`${type}:`));
      return isSoak ? points : [points[turn % points.length]!];
    });
    const hits = new Map(open.map((name) => [name, 0]));
    workload.start();
    while (open.length > 0) {
      const armed = open.splice(0, cluster.servers.length);
      await killEachAt(new Map(armed.map((name, i) => [cluster.servers[i]!, name])), hits);
    }
    await expectSoundLedger();
    console.log([...hits].map(([name, n]) => `${name} ${n}`).join(', '), `${workload.made} transfers`);
    expect([...hits].filter(([, n]) => n === 0)).toEqual([]);
  }, 300_000);

  test('at random moments', async () => {
    workload.start();
    for (let i = 0; i < 8; i++) {
      await pause(random() * 250);
      const victims = cluster.servers.filter(() => random() < 0.5);
      await Promise.all(victims.map((server) => cluster.crash(server)));
      await pause(random() * 100);
      await restart(victims);
    }
    await expectSoundLedger();
  }, 120_000);
});
