import { expect, test } from '@jest/globals';
import { readCluster } from '@synod/cluster';
import { Tellers } from './tellers.js';

test('tellers that are closed make no transfer any more, also if somebody starts them then', async () => {
  const servers = '[{ id: S1, address: "127.0.0.1:1" }, { id: S2, address: "127.0.0.1:2" }]';
  const cluster = readCluster(`{ cluster: bank, servers: ${servers} }`, { file: 'cluster.yaml' });
  const tellers = new Tellers({ cluster, clients: 1, seed: 1 });
  tellers.close();
  tellers.start();
  await new Promise(setImmediate);
  await tellers.stop();
  expect(tellers.made).toBe(0);
});
