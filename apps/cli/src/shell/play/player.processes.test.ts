import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { temporaryCluster, type TemporaryCluster } from '@synod/lab/internal/cluster';
import { readTransactionFile } from '@synod/ledger/file';
import { Player } from './player.js';

let bank: TemporaryCluster;
beforeEach(async () => {
  bank = await temporaryCluster(3, { initial: 100 });
});
afterEach(() => bank.close());

test('a set tells a pending transfer that another client has withdrawn from one that was paid', async () => {
  const { local } = bank;
  const rows = ['1,"(S1, S2, 250)","[S1, S2, S3]"', ',"(S1, S2, 5)"', '2,"(S3, S2, 1)","[S1, S2, S3]"'];
  const file = readTransactionFile(rows.join('\n'), { servers: local.servers, accounts: local.homes });
  const player = new Player(local, file, { short: 'queue', concurrent: false, observer: {} });
  expect(await player.playNext()).toMatchObject({ pending: ['1-1', '1-2'] });

  const { pending } = await local.ledger.log('S1');
  await local.ledger.withdraw('S1', pending[0]!.id);
  expect(await player.playNext()).toMatchObject({ pending: [], late: { '1-1': 'rejected', '1-2': 'consensus' } });
});
