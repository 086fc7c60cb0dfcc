import { expect, test } from '@jest/globals';
import { temporaryCluster } from '../src/local/temporary-cluster.js';

test('links that are set while a server is restarting are sent to it, too', async () => {
  const { local, close } = await temporaryCluster(2, {});
  try {
    await local.crash('S2');
    const restarted = local.restart('S2');
    await local.setLinks(() => []);
    await restarted;
    expect(local.servers.map((server) => local.board.get(server)?.status.connected)).toEqual([[], []]);
    await local.setLinks(() => local.servers);
    expect(local.board.get('S2')?.status.connected).toEqual(['S1']);
  } finally {
    await close();
  }
});
