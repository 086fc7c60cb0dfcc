import { expect, test } from '@jest/globals';
import { simulate } from '@synod/simulator';
import { ledgerSystem } from '../simulation/ledger-system.js';
import { SimulatedBank } from '../simulation/simulated-bank.js';
import { LoneHome, transfer } from '../../test/lone-home.js';

function homeWithTransfer(options: ConstructorParameters<typeof LoneHome>[0]): LoneHome {
  const home = new LoneHome(options);
  for (const peer of ['S2', 'S3']) home.link(peer);
  home.transfer('a', '1 to S2');
  return home;
}

const rounds = (lines: string[]) => lines.filter((line) => line.startsWith('round'));

function finishRound(home: LoneHome): string[] {
  home.promise('S2');
  home.promise('S3');
  return home.accept('S2');
}

test('without an interval a local transfer starts no round', () => {
  expect(rounds(homeWithTransfer({}).wait(60_000))).toEqual([]);
});

test('a round starts one interval after the oldest local transfer, and none while the log is empty', () => {
  const home = homeWithTransfer({ commitIntervalMs: 1000 });
  expect(rounds([...home.wait(999), ...home.transfer('b', '1 to S2')])).toEqual([]);
  expect(rounds(home.wait(1))).toEqual(['round 1']);
  expect(rounds([...finishRound(home), ...home.wait(60_000)])).toEqual([]);
});

test('what one block cannot hold follows at once', () => {
  const home = homeWithTransfer({ commitIntervalMs: 1000, limits: { gatherEntries: 1 } });
  home.transfer('b', '1 to S2');
  home.wait(1000);
  expect(rounds(finishRound(home))).toEqual(['round 2']);
});

test.each([0, -1, 1.5, Number.NaN, 86_400_001])('an interval of %d is refused', (commitIntervalMs) => {
  expect(() => new LoneHome({ commitIntervalMs })).toThrow(
    'commitIntervalMs: must be a whole number from 1 to 86400000',
  );
});

test('the receiver sees a local transfer, also after its home has crashed', () => {
  const bank = new SimulatedBank({ commitIntervalMs: 1000 });
  const command = { type: 'transfer', short: 'queue', durability: 'local', gather: undefined } as const;
  const seen = () => bank.ask('S2', { type: 'balance', account: 'S2' }, 'balance').balance.spendable;
  bank.ask('S1', { ...command, transfer: transfer('a', '30 to S2') }, 'outcome');
  bank.simulation.crash('S1');
  bank.simulation.restart('S1');
  expect(seen()).toBe(100n);
  bank.simulation.run({ for: 2000 });
  expect(seen()).toBe(130n);
});

const seeds = Number(process.env['SEEDS'] ?? 6);

test(
  `every invariant holds under faults with an interval (${seeds} seeds) (large)`,
  () => {
    const plan: typeof ledgerSystem.plan = (seed, options) => {
      const schedule = ledgerSystem.plan(seed, options);
      return { ...schedule, limits: { ...schedule.limits, commitIntervalMs: [5, 100, 1500][seed % 3]! } };
    };
    simulate({ ...ledgerSystem, plan }, { from: 1, to: seeds, nodes: 3, complete: false });
  },
  60_000 + seeds * 1000,
);
