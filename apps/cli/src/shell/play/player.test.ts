import { expect, test } from '@jest/globals';
import type { LedgerClient } from '@synod/client';
import { SynodError } from '@synod/kernel';
import { readTransactionFile } from '@synod/ledger/file';
import { FakeLedger } from '../../../test/fake-ledger.js';
import { Player } from './player.js';

test('a set that fails is the next one again, with the same ids, and its error speaks of those in the file', async () => {
  const cluster = new FakeLedger();
  const sent: string[] = [];
  cluster.answers = {
    log: async () => ({ entries: [], pending: [] }),
    balance: async () => ({ spendable: 100n, pending: 0 }),
    transfer: async ({ id = '' }) => {
      sent.push(id);
      throw new SynodError('no_quorum', `transfer ${id}: S3 did not contribute`);
    },
  } as unknown as LedgerClient;
  const ends: (string | undefined)[] = [];
  const observer = { setEnded: (stopped?: Error) => void ends.push(stopped?.message) };
  const text = '1,"(S1, S2, 5)","[S1, S2, S3]"\n2,"(S2, S1, 5)","[S1, S2, S3]"';
  const file = readTransactionFile(text, { servers: cluster.servers, accounts: cluster.homes });
  const player = new Player(cluster, file, { short: 'queue', concurrent: false, observer });
  const stopped = 'set 1 stopped early: transfer 1-1: S3 did not contribute';
  await expect(player.playNext()).rejects.toMatchObject({ code: 'no_quorum', message: stopped });
  expect([player.next?.set, player.begun, ends]).toEqual(['1', 0, [stopped]]);
  await expect(player.playNext()).rejects.toThrow(stopped);
  expect(sent[1]).toBe(sent[0]);
  cluster.board.close();
  cluster.client.close();
});
