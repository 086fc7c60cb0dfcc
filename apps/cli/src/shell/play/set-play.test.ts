import { setImmediate as turn } from 'node:timers/promises';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import type { LedgerClient } from '@synod/client';
import { until } from '@synod/kernel/testing';
import type { TransferOutcome } from '@synod/ledger';
import { readTransactionFile } from '@synod/ledger/file';
import { SetPlay, type PlayOptions } from '@synod/ledger/internal/set-play';
import { FakeLedger } from '../../../test/fake-ledger.js';
import type { PlayedTransfer } from './played-transfer.js';

let cluster: FakeLedger;
beforeEach(() => {
  cluster = new FakeLedger();
});
afterEach(() => {
  cluster.board.close();
  cluster.client.close();
});

/** The set of a file. Dispositions are appended to `reported` as they are decided. */
function setOf(text: string, reported: string[], options: Partial<PlayOptions> = {}): SetPlay {
  const { sets } = readTransactionFile(text, { servers: cluster.servers, accounts: cluster.homes });
  const decided = ({ transfer, fate }: { transfer: { id: string }; fate: string }, done: number, total: number) =>
    reported.push(`${done} of ${total}: ${transfer.id} ${fate}`);
  const usual = { short: 'queue', concurrent: false, prefix: '', observer: { decided }, earlier: new Map() } as const;
  return new SetPlay(cluster, sets[0]!, { ...usual, ...options });
}

test('dispositions are reported as the answers come, and kept in the order of the file', async () => {
  const answers = new Map<string, (outcome: TransferOutcome) => void>();
  const known = { spendable: 100n, pending: 0 };
  cluster.answers = {
    log: async () => ({ entries: [], pending: [] }),
    balance: async () => known,
    transfer: ({ id = '' }) => new Promise((resolve) => answers.set(id, resolve)),
  } as unknown as LedgerClient;
  cluster.down.add('S3');
  const reported: string[] = [];
  const play = setOf('1,"(S1, S2, 5) ; (S3, S1, 5) ; (S2, S1, 5)","[S1, S2, S3]"', reported);
  const playing = play.play();
  await until(() => answers.size >= 2);
  expect(reported).toEqual(['1 of 3: 1-2 skipped']);
  const local = { status: 'local', reason: '', sequence: 1, height: 0 } as TransferOutcome;
  answers.get('1-3')!(local);
  await turn();
  expect(reported).toEqual(['1 of 3: 1-2 skipped', '2 of 3: 1-3 local']);
  answers.get('1-1')!(local);
  await playing;
  expect(reported.at(-1)).toBe('3 of 3: 1-1 local');
  expect(play.played.map(({ transfer }) => transfer.id)).toEqual(['1-1', '1-2', '1-3']);
});

test('what was decided when the set was begun before stays so, though its home has crashed since', async () => {
  cluster.answers = {
    log: async () => ({ entries: [], pending: [] }),
    balance: async () => ({ spendable: 100n, pending: 0 }),
    transfer: async () => {
      throw new Error('nobody is asked');
    },
  } as unknown as LedgerClient;
  for (const server of cluster.servers) cluster.down.add(server);
  const text = '1,"(S1, S2, 5) ; (S3, S1, 5)","[S1, S2, S3]"';
  const earlier = new Map<string, PlayedTransfer>();
  const { sets } = readTransactionFile(text, { servers: cluster.servers, accounts: cluster.homes });
  earlier.set('1-1', { transfer: sets[0]!.transfers[0]!, fate: 'local', reason: '', sequence: 1 });
  const reported: string[] = [];
  await setOf(text, reported, { earlier }).play();
  expect(reported).toEqual(['1 of 2: 1-1 local', '2 of 2: 1-2 skipped']);
});

test('an answer that fails before it is waited for fails the set, and nothing else', async () => {
  let asked = 0;
  cluster.answers = {
    log: async () => ({ entries: [], pending: [] }),
    balance: async () => {
      if (asked > 0) await turn(); // the failure comes while something else is waited for
      return { spendable: 100n, pending: 0 };
    },
    transfer: async () => {
      asked++;
      throw new Error('gone');
    },
  } as unknown as LedgerClient;
  await expect(setOf('1,"(S1, S2, 5) ; (S2, S1, 5)","[S1, S2, S3]"', []).play()).rejects.toThrow('gone');
});

test.each([false, true])(
  'where short transfers are refused one joins a queue that is there, concurrent: %s',
  async (concurrent) => {
    const sent: unknown[] = [];
    cluster.answers = {
      log: async () => ({ entries: [], pending: [] }),
      balance: async (account: string) => ({ spendable: 100n, pending: account === 'S1' ? 1 : 0 }),
      attemptQueue: async () => ({ height: 0 }),
      transfer: async ({ id }: { id: string }, { short }: { short: string }) => {
        sent.push([id, short]);
        return { status: 'local', reason: '', sequence: 1, height: 0 };
      },
    } as unknown as LedgerClient;
    await setOf('1,"(S1, S2, 5) ; (S2, S1, 5)","[S1, S2, S3]"', [], { short: 'reject', concurrent }).play();
    expect(sent.sort()).toEqual([
      ['1-1', 'queue'],
      ['1-2', 'reject'],
    ]);
  },
);
