import { expect, test } from '@jest/globals';
import { execute } from '@synod/simulator';
import { ledgerSystem } from './simulation/ledger-system.js';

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
