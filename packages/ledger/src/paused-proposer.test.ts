import { expect, test } from '@jest/globals';
import { violationOf, type Schedule } from '@synod/simulator';
import { ledgerSystem, type LedgerOperation } from './simulation/ledger-system.js';

/**
 * S4 leads a round, and pauses while its Accept goes out. Its links stay up. A second later, S1 must propose that block
 * again. If it first waits for the log of S4, then S5 beats its ballot and waits likewise, and the block stays undecided
 * for longer than a read at S5 may take.
 */
const schedule: Schedule<LedgerOperation> = {
  system: 'ledger',
  seed: 720113939,
  nodes: ['S1', 'S2', 'S3', 'S4', 'S5'],
  network: { delayMs: [5, 60] },
  disk: { writeMs: [5, 40] },
  limits: { accountsPerServer: 1 },
  forMs: 5865,
  faults: [
    { at: 943.059167216459, kind: 'torn-tail', node: 'S3', forMs: 718.0902000352014, skip: 2 },
    { at: 3760.830631885699, kind: 'pause', node: 'S4', forMs: 3705.769306862927 },
  ],
  operations: [
    {
      at: 1052.75099877658,
      type: 'transfer',
      id: 't15',
      from: 'S3',
      to: 'S4',
      amount: 25,
      short: 'reject',
      durability: 'local',
    },
    { at: 1072.9020142540821, type: 'open', account: 'Ñ4', home: 'S1', server: 'S5' },
    {
      at: 1703.8754864051489,
      type: 'transfer',
      id: 'Ñ4-0',
      from: 'S3',
      to: 'Ñ4',
      amount: 1,
      short: 'reject',
      durability: 'local',
      memo: 'für 0',
    },
    {
      at: 3394.0963971772685,
      type: 'transfer',
      id: 't184',
      from: 'S1',
      to: 'S5',
      amount: 18,
      short: 'reject',
      durability: 'local',
    },
    {
      at: 3486.557496922126,
      type: 'transfer',
      id: 't194',
      from: 'S1',
      to: 'S4',
      amount: 20,
      short: 'queue',
      durability: 'local',
    },
    {
      at: 3509.9392261064813,
      type: 'transfer',
      id: 't163',
      from: 'S4',
      to: 'S5',
      amount: 23,
      short: 'reject',
      durability: 'committed',
    },
    {
      at: 3541.3183167212937,
      type: 'transfer',
      id: 't131',
      from: 'S1',
      to: 'S5',
      amount: 30,
      short: 'queue',
      durability: 'committed',
    },
    { at: 3684.5754323494225, type: 'statement', account: 'S5' },
    { at: 3744.281550478938, type: 'open', account: 'Ñ2', home: 'S2', server: 'S5' },
  ],
};

test('no call at the other servers fails when a proposer pauses after its Accept', () => {
  expect(violationOf(ledgerSystem, schedule)?.what).toBeUndefined();
});
