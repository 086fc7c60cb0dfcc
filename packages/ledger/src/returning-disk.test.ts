import { expect, test } from '@jest/globals';
import { execute, type Flight } from '@synod/simulator';
import type { LedgerProtocol } from './protocol.js';
import { ledgerSystem } from './simulation/ledger-system.js';
import { SimulatedBank } from './simulation/simulated-bank.js';

test('a backup is refused after starts on empty disks and restarts of peers, and the real disk takes part again', () => {
  const nodes = ['S1', 'S2', 'S3'];
  const operations = Array.from({ length: 40 }, (_, i) => {
    const [from, to] = [nodes[i % 3]!, nodes[(i + 1) % 3]!];
    return {
      at: 100 * i,
      type: 'transfer',
      id: `t${i}`,
      from,
      to,
      amount: 1,
      short: 'queue',
      durability: 'committed',
    } as const;
  });
  const starts = [
    { disk: 'empty' },
    { disk: 'empty', restart: 'S1' },
    { disk: 'backup', ageMs: 1800, restart: 'S2' },
  ] as const;
  const { counts } = execute(ledgerSystem, {
    ...{ system: 'ledger', seed: 1, nodes, network: {}, disk: {}, limits: {}, forMs: 4000, operations },
    faults: [{ at: 1000, kind: 'swapped-disk', node: 'S3', forMs: 1500, starts }],
  });
  expect(counts.faults['swapped-disk']).toBe(3);
  expect(counts.incidents.refuse).toBeGreaterThan(0);
  expect(counts.incidents['disk-lost']).toBeUndefined();
});

test('a late answer from one empty disk to another does not stop the real disk that gets it', () => {
  const { simulation } = new SimulatedBank({ servers: ['S1', 'S2', 'S3'], network: { delayMs: [50, 50] } });
  simulation.run({ for: 1000 });
  for (const server of ['S1', 'S2', 'S3']) simulation.crash(server);
  for (const server of ['S2', 'S3']) {
    simulation.disk(server).swap(undefined);
    simulation.restart(server);
  }
  const isAnswer = ({ to, message }: Flight): boolean =>
    to === 'S3' && (message as LedgerProtocol['message']).type === 'acquainted';
  simulation.runUntil(() => simulation.inFlight.some(isAnswer), { within: 1000, goal: 'that S2 answers S3' });

  simulation.crash('S3');
  simulation.disk('S3').swapBack();
  simulation.restart('S3');
  simulation.run({ for: 1000 });
  expect(simulation.isUp('S3')).toBe(true);
});
