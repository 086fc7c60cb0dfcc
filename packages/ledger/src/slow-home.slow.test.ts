// A home whose log is long, on links that are slow: what it tells, and the block that is made of it, take their time.
import { expect, test } from '@jest/globals';
import { nodesUpTo, Simulation } from '@synod/simulator';
import { ledgerMachine } from './machine.js';
import type { LedgerProtocol, LedgerResult } from './protocol.js';
import type { ShortPolicy } from './index.js';

const servers = nodesUpTo(5);
const balance = 1_000_000;
const accounts = servers.map((id) => ({ id, home: id, initial: BigInt(balance) }));

/** Each entry of a log, and of a block, takes a link so long. */
function start(entryMs: number): Simulation<LedgerProtocol> {
  const simulation = new Simulation<LedgerProtocol>({
    seed: 1,
    nodes: servers,
    transitMs(message) {
      if (message.type === 'promise') return entryMs * (message.accepted?.block.entries ?? message.log).length;
      return message.type === 'accept' ? entryMs * message.block.entries.length : 0;
    },
    definition: (self, random) => ledgerMachine({ self, members: servers, accounts, genesis: '0'.repeat(64), random }),
  });
  simulation.start();
  simulation.run({ for: 1000 });
  return simulation;
}

/** `way`: from where to where. Returns what the home answers last. */
function transfer(
  simulation: Simulation<LedgerProtocol>,
  way: readonly [from: string, to: string],
  { id = way.join(), amount, short = 'queue' }: { id?: string; amount: number; short?: ShortPolicy },
): { result?: LedgerResult } {
  const told: { result?: LedgerResult } = {};
  const [from, to] = way;
  const asked = { id, from, to, amount: BigInt(amount) };
  const command = { type: 'transfer', transfer: asked, short, durability: 'local', gather: undefined } as const;
  simulation.invoke(from, command, (result) => (told.result = result));
  return told;
}

test.each([1, 3])('the money that is only in its log is found, at %i ms an entry', (entryMs) => {
  const simulation = start(entryMs);
  for (let i = 0; i < 500; i++) transfer(simulation, ['S5', 'S1'], { id: `${i}`, amount: 1 });
  simulation.run({ for: 100 });
  transfer(simulation, ['S1', 'S2'], { amount: balance + 100 });
  simulation.run({ for: 60_000 });
  let result: LedgerResult | undefined;
  simulation.invoke('S1', { type: 'balance', account: 'S1' }, (told) => (result = told));
  simulation.run({ for: 100 });
  expect(result).toMatchObject({ balance: { pending: 0, spendable: 400n } });
});

test('a round that moves a long log is not taken for one without a majority', () => {
  const simulation = start(0.045);
  const entries = 60_000;
  for (let i = 0; i < entries; i++) transfer(simulation, ['S1', 'S2'], { id: `${i}`, amount: 1 });
  transfer(simulation, ['S5', 'S1'], { amount: 1000 });
  simulation.run({ for: 100 });
  const covered = transfer(simulation, ['S1', 'S3'], { amount: balance - entries + 1000, short: 'reject' });
  simulation.runUntil(() => covered.result !== undefined, { within: 10_000 });
  expect(covered.result).toMatchObject({ outcome: { status: 'consensus' } });
});
