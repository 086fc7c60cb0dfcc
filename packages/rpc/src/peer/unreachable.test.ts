import dns from 'node:dns';
import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { afterEach, expect, jest, test } from '@jest/globals';
import { TestEndpoint, until } from '@synod/kernel/testing';
import { cleanup } from '../testing/cleanup.js';
import type { PeerLinksOptions } from './peer-links.js';
import { PeerNetwork } from './testing/peer-network.js';

const keep = cleanup(afterEach);
afterEach(() => void jest.restoreAllMocks());

const quick = { redialMinMs: 1, redialMaxMs: 5 };
const outages = ({ reports }: PeerNetwork) =>
  reports.filter(({ node, event }) => node === 'S1' && event.kind === 'link-unreachable').map(({ event }) => event);

async function dialling(address: string, limits: PeerLinksOptions<string>['limits'] = quick) {
  const network = keep(await PeerNetwork.of(['S1'], () => ({ peers: new Map([['S2', address]]), limits })));
  new TestEndpoint('S1', await network.transport('S1'));
  return network;
}

test('a name that does not resolve is reported once, however often it is dialled', async () => {
  const lookup = jest.spyOn(dns.promises, 'lookup').mockRejectedValue(new Error('ENOTFOUND'));
  const network = await dialling('s2.invalid:7002');
  await until(() => lookup.mock.calls.length > 3);
  expect(outages(network)).toMatchObject([
    { level: 'warn', peer: 'S2', message: 'cannot reach S2 at s2.invalid:7002: the name does not resolve' },
  ]);
});

test('a peer that accepts the connection and says nothing is reported as timed out', async () => {
  const silent = keep(createServer((socket) => keep({ close: () => void socket.on('error', () => {}).destroy() })));
  await once(silent.listen(0, '127.0.0.1'), 'listening');
  const address = `127.0.0.1:${(silent.address() as AddressInfo).port}`;
  const network = await dialling(address, { handshakeMs: 50 });
  expect(await network.reported('S1', 'link-unreachable')).toMatchObject({ address, reason: 'timed out' });
});

test('every outage is reported once, and the peer is missing while it lasts', async () => {
  const network = keep(await PeerNetwork.of(['S1', 'S2'], () => ({ limits: quick })));
  await network.start();
  const links = network.links('S1');
  const before = outages(network).length;
  for (const outage of [1, 2]) {
    expect(links.missing).toEqual([]);
    network.leave('S2');
    await until(() => links.missing[0]?.reason === 'connection refused');
    expect(links.missing).toMatchObject([{ peer: 'S2', address: network.address('S2') }]);
    expect(outages(network)).toHaveLength(before + outage);
    new TestEndpoint('S2', await network.transport('S2'));
    await until(() => links.connected.length === 1);
  }
});

test('a peer of another cluster is reported with its address', async () => {
  const network = keep(await PeerNetwork.of(['S1', 'S2'], (node) => ({ cluster: node, limits: quick })));
  for (const node of ['S1', 'S2']) new TestEndpoint(node, await network.transport(node));
  const missing = { peer: 'S2', address: network.address('S2'), reason: "S2 belongs to cluster 'S2', not to 'S1'" };
  expect(await network.reported('S1', 'link-refused')).toMatchObject(missing);
  expect(network.links('S1').missing).toEqual([missing]);
});
