import { expect, test } from '@jest/globals';
import { readCluster } from '@synod/cluster';
import { TransferWorkload } from './transfer-workload.js';

test('a closed workload makes no transfer, even if it is started afterwards', async () => {
  const servers = '[{ id: S1, address: "127.0.0.1:1" }, { id: S2, address: "127.0.0.1:2" }]';
  const cluster = readCluster(`{ cluster: bank, servers: ${servers} }`, { file: 'cluster.yaml' });
  const workload = new TransferWorkload({ cluster, clients: 1, seed: 1 });
  workload.close();
  workload.start();
  await new Promise(setImmediate);
  await workload.stop();
  expect(workload.made).toBe(0);
});
