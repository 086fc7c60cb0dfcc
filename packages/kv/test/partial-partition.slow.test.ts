// What the probes and metrics of a follower report when only its link to the leader fails, on real servers.
import { join } from 'node:path';
import { afterEach, expect, test } from '@jest/globals';
import { freeAddresses } from '@synod/cluster';
import { until } from '@synod/kernel/testing';
import { AdminConnection } from '@synod/rpc/client';
import { cleanup } from '@synod/rpc/testing';
import { temporaryDirectory } from '../../kernel/test/temporary-directory.js';
import { KvClient } from '../src/client/kv-client.js';
import { startNode } from '../src/server/start-node.js';

const opened = cleanup(afterEach);
const timeoutMs = 60_000;

async function startFollower() {
  const folder = temporaryDirectory();
  const addresses = await freeAddresses(6);
  const servers = ['S1', 'S2', 'S3'].map((id, i) => ({ id, address: addresses[i]!, admin: addresses[3 + i]! }));
  const started = await Promise.all(
    servers.map(async (server) => {
      const { id, admin } = server;
      const place = { cluster: 'test', servers, id, admin, dataDirectory: join(folder, id), client: '127.0.0.1:0' };
      const { node, clientAddress, stop } = await startNode({ ...place, allowFaults: true });
      return { ...server, node, clientAddress, kv: opened(new KvClient(node.backend(stop), undefined)) };
    }),
  );
  await started[0]!.kv.put('key', 'before');
  const leader = await until(() => started[0]!.node.replica.status().leader, 'there is a leader');
  const { id: self, address, admin, clientAddress, kv } = started.find(({ id }) => id !== leader)!;
  const metrics = async () => (await fetch(`http://${admin}/metrics`)).text();
  const verdicts = async () => ({
    readyz: (await fetch(`http://${admin}/readyz`)).ok,
    health: (await fetch(`http://${clientAddress}/health`)).ok,
    metric: /^synod_has_majority\S* 1$/m.test(await metrics()),
  });
  const untilAllSay = (expected: boolean) =>
    until(async () => Object.values(await verdicts()).every((is) => is === expected), `all say ${expected}`);
  const untilLeaderIsSilent = () => {
    const silent = new RegExp(`^synod_peer_responding.*peer="${leader}".* 0$`, 'm');
    return until(async () => silent.test(await metrics()), 'the leader does not respond');
  };
  await untilAllSay(true);
  const peers = servers.map(({ id }) => id).filter((id) => id !== self);
  const faults = opened(new AdminConnection(address));
  return { kv, leader, peers, faults, verdicts, untilAllSay, untilLeaderIsSilent };
}

test(
  'a follower that reaches the leader through a peer is ready and has a majority',
  async () => {
    const { kv, leader, faults, verdicts, untilLeaderIsSilent } = await startFollower();
    await faults.setFaults({ dropTo: [leader], dropFrom: [leader] });
    await untilLeaderIsSilent();
    await kv.put('key', 'relayed');
    expect(await verdicts()).toEqual({ readyz: true, health: true, metric: true });
  },
  timeoutMs,
);

test(
  'a follower that hears the leader but reaches nobody fails every probe, until its links work again',
  async () => {
    const { peers, faults, verdicts, untilAllSay } = await startFollower();
    await faults.setFaults({ dropTo: peers, dropFrom: [] });
    await untilAllSay(false);
    await faults.setFaults({ dropTo: [], dropFrom: [] });
    await untilAllSay(true);
    expect(await verdicts()).toEqual({ readyz: true, health: true, metric: true });
  },
  timeoutMs,
);
