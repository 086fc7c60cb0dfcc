import { describe, expect, test } from '@jest/globals';
import { violationOf, type Schedule } from '@synod/simulator';
import { ledgerSystem, type LedgerOperation } from './simulation/ledger-system.js';
import { LoneHome } from '../test/lone-home.js';

const committed = { durability: 'committed', short: 'reject' } as const;

/** Leads a round for its transfer `a`, and lacks the promise of S3. */
function leading(what = '10 to S2'): LoneHome {
  const home = new LoneHome();
  for (const peer of ['S2', 'S3']) home.link(peer);
  home.transfer('a', what, committed);
  home.promise('S2');
  return home;
}

describe('a transfer that is to be committed, and arrives while its home counts votes', () => {
  test('is written with the own acceptance, not with a promise before it', () => {
    const home = leading();
    expect(home.transfer('b', '20 to S2', committed)).toEqual([]);
    expect(home.promise('S2')).toEqual([]);
    expect(home.promise('S3')).toEqual(['write entry 2 b, outcome b local']);
  });

  test('is written with the own commit, and stands in the next block', () => {
    const home = leading();
    home.promise('S3');
    expect(home.transfer('b', '20 to S2', committed)).toEqual([]);
    expect(home.accept('S2')).toEqual([
      'write entry 2 b, outcome b local, block 1, -entry 1 a, S1=90, S2=110',
      '1: local 1 committed',
      'round 2',
    ]);
    home.promise('S2');
    home.promise('S3');
    expect(home.accept('S2').at(-1)).toBe('2: local 2 committed');
  });

  test('comes before a later local transfer, which does not wait', () => {
    const home = leading();
    home.transfer('b', '20 to S2', committed);
    expect(home.transfer('c', '1 to S2')).toEqual([
      'write entry 2 b, outcome b local, entry 3 c, outcome c local',
      '3: local 3',
    ]);
  });

  test('is seen by an inspection that comes later', () => {
    const home = leading();
    home.transfer('b', '20 to S2', committed);
    expect(home.spendable()).toBe(70n);
  });

  test('gets a round at once if the running one finds nothing', () => {
    const home = leading('150 to S2');
    home.transfer('b', '20 to S2', committed);
    expect(home.promise('S3')).toEqual([
      'write outcome a rejected, entry 1 b, outcome b local',
      '1: rejected',
      'round 2',
    ]);
  });

  test('is answered in less than 3 s if no vote comes any more', () => {
    const home = leading();
    home.transfer('b', '20 to S2', committed);
    expect(home.wait(2999)).toContain('2: local 2');
  });

  test('is executed once if its repeat waits with it', () => {
    const home = leading();
    home.transfer('b', '20 to S2', committed);
    home.transfer('b', '20 to S2', committed);
    expect(home.promise('S3')).toEqual(['write entry 2 b, outcome b local']);
  });

  test('gets the refusal of that very round if it is a repeat', () => {
    const home = leading('150 to S2');
    home.transfer('a', '150 to S2', committed);
    expect(home.promise('S3')).toEqual(['write outcome a rejected', '1: rejected', '2: rejected']);
  });
});

test('a leader without a majority executes a transfer once that is repeated while it waits (seed 21, shrunk)', () => {
  const schedule: Schedule<LedgerOperation> = {
    system: 'ledger',
    seed: 21,
    nodes: ['S1', 'S2', 'S3', 'S4'],
    network: { delayMs: [0.2, 2] },
    disk: { writeMs: [0.2, 2] },
    limits: { accountsPerServer: 2, gatherEntries: 3, pageEntries: 4, snapshotEntries: 1 },
    forMs: 14096,
    faults: [
      { at: 2182.1705141266743, kind: 'clock-rate', node: 'S4', forMs: 3411.1152724546264, rate: 0.5324281937837567 },
      { at: 7957.309392623927, kind: 'torn-tail', node: 'S1', forMs: 2720.989479173613, skip: 0 },
      { at: 11964.401714673973, kind: 'majority', nodes: ['S2', 'S1', 'S3'], forMs: 2232.4161394441944 },
    ],
    operations: [
      {
        at: 2734.725170742165,
        type: 'transfer',
        id: 't29',
        from: 'A4',
        to: 'S4',
        amount: 151,
        short: 'queue',
        durability: 'local',
      },
      {
        at: 13763.616493727131,
        type: 'transfer',
        id: 't146',
        from: 'S4',
        to: 'S2',
        amount: 4,
        short: 'queue',
        durability: 'committed',
      },
      { at: 13965.850115908097, type: 'repeat', id: 't146' },
    ],
  };
  expect(violationOf(ledgerSystem, schedule)).toBeUndefined();
});
