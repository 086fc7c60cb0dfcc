import { afterEach, expect, test } from '@jest/globals';
import { until } from '@synod/kernel/testing';
import type { PeerLinksOptions } from './peer-links.js';
import { PeerNetwork } from './testing/peer-network.js';

let network: PeerNetwork;
afterEach(() => network.close());

async function start(options: Record<string, Partial<PeerLinksOptions<string>>>) {
  const nodes = Object.keys(options);
  network = await PeerNetwork.of(nodes, (node) => ({ limits: { heartbeatMs: 20 }, ...options[node] }));
  return network.start();
}

/** Waits until a node says this of its first peer. */
async function says(node: string, problem: string | undefined): Promise<void> {
  await until(() => network.links(node).health.states[0]!.problem === problem);
}

test('each link uses the highest version that both ends speak, and the lowest of them is common to all', async () => {
  const upTo = (max: number) => ({ versions: { min: 6, max } });
  await start({ S1: upTo(9), S2: upTo(8), S3: upTo(7) });
  const versions = (node: string) => network.links(node).health.states.map(({ version }) => version);
  expect(['S1', 'S2', 'S3'].map(versions)).toEqual([
    [8, 7],
    [8, 7],
    [7, 7],
  ]);
  expect(network.links('S1').health.commonVersion).toBe(7);
  network.leave('S3');
  await network.reported('S1', 'link-down');
  expect(network.links('S1').health.commonVersion).toBeUndefined();
});

test('a peer of version 6 gets no heartbeats, and counts while its link is up', async () => {
  await start({ S1: {}, S2: { versions: { min: 6, max: 6 } } });
  expect(network.links('S1').health.states).toEqual([{ peer: 'S2', version: 6, problem: undefined }]);
});

test('a peer counts only while it serves, is heard and hears', async () => {
  let isSilent = false;
  await start({ S1: {}, S2: { isSilent: () => isSilent } });
  await says('S1', 'it is not ready');
  for (const node of ['S1', 'S2']) network.links(node).health.setServing(true);
  await says('S1', undefined);
  isSilent = true;
  await says('S1', 'it is connected, but silent');
  await says('S2', 'it does not hear this server');
  expect(network.links('S1').connected).toEqual(['S2']);
  isSilent = false;
  await says('S1', undefined);
  await says('S2', undefined);
});
