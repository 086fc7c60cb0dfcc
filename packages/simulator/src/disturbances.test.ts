import { expect, test } from '@jest/globals';
import { defineCounter } from '../test/counter.js';
import { Disturbances } from './disturbances.js';
import type { Fault } from './fault.js';
import { runUnderFaults } from './run-under-faults.js';
import { Simulation } from './simulation.js';

const nodes = ['S1', 'S2', 'S3'];
const forMs = 100;

/** The faults begin at 1,000 ms and end at 1,100 ms. Returns whether S1 has had a majority since 500 ms, and since 1,500 ms. */
function majoritiesUnder(faults: readonly Fault[]): boolean[] {
  const disturbances = new Disturbances();
  const simulation = new Simulation({ seed: 1, nodes, disturbances, definition: defineCounter(nodes) });
  simulation.start();
  const timed = faults.map((fault) => ({ ...fault, at: 1_000 }));
  runUnderFaults(simulation, timed, { forMs: 2_000 });
  return [500, 1_500].map((since) => disturbances.hasMajority('S1', nodes, nodes.length, since));
}

test.each<[string, Fault[]]>([
  ['the crash of one peer', [{ kind: 'crash', node: 'S2', forMs }]],
  ['a cut to one peer', [{ kind: 'one-way', from: 'S2', to: 'S1', forMs }]],
  ['duplication', [{ kind: 'duplication', probability: 0.5, forMs }]],
])('%s leaves a node its majority', (_, faults) => {
  expect(majoritiesUnder(faults)).toEqual([true, true]);
});

test.each<[string, Fault[]]>([
  ['its own pause', [{ kind: 'pause', node: 'S1', forMs }]],
  ['a jump of its own clock', [{ kind: 'clock-jump', node: 'S1', byMs: 5_000 }]],
  ['loss', [{ kind: 'loss', probability: 0.5, forMs }]],
  ['a partition', [{ kind: 'partition', groups: [['S1'], ['S2', 'S3']], forMs }]],
  [
    'a crash of one peer beside a slow disk of the other',
    [
      { kind: 'crash', node: 'S2', forMs },
      { kind: 'slow-disk', node: 'S3', times: 100, forMs },
    ],
  ],
])('%s takes the majority from a node, but only until it ends', (_, faults) => {
  expect(majoritiesUnder(faults)).toEqual([false, true]);
});
