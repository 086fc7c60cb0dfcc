import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from '@jest/globals';
import { temporaryCluster, type TemporaryCluster } from '@synod/lab/internal/cluster';
import { RemoteLedger } from '../src/cluster/remote-cluster/remote-ledger.js';

let temporary: TemporaryCluster;
let remote: RemoteLedger;
beforeAll(async () => {
  temporary = await temporaryCluster(3, {});
});
afterAll(() => temporary?.close());
beforeEach(async () => {
  const { id, servers } = temporary.local.cluster;
  remote = await RemoteLedger.open({ id, servers });
  await remote.setLinks((server) => (server === 'S3' ? [] : ['S1', 'S2']));
});
afterEach(() => remote.close());

/** As the servers say. */
const links = () => temporary.local.servers.map((server) => temporary.local.board.get(server)?.status.connected);
const all = [
  ['S2', 'S3'],
  ['S1', 'S3'],
  ['S1', 'S2'],
];

test('what one has cut who looks at the cluster from elsewhere, its owner joins again', async () => {
  const { local } = temporary;
  await local.setLinks(() => local.servers);
  expect(links()).toEqual(all);
});

test('who looks at a cluster from elsewhere gives it back the links that it had', async () => {
  await remote.restoreLinks();
  await temporary.local.settle(temporary.local.servers);
  expect(links()).toEqual(all);
});

test('… but not if others have changed them', async () => {
  const { id, servers } = temporary.local.cluster;
  const watching = await RemoteLedger.open({ id, servers });
  await remote.restoreLinks();
  await watching.restoreLinks();
  await temporary.local.settle(temporary.local.servers);
  expect(links()).toEqual(all);
  watching.close();
});
