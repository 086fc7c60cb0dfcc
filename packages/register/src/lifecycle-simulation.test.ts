import { test } from '@jest/globals';
import { simulate } from '@synod/simulator';
import { registerLifecycle } from './simulation/index.js';

test('no history loses a word or mixes with another, whatever the operator starts', () => {
  simulate(registerLifecycle, { from: 1, to: 10, complete: false });
}, 60_000);

test.each([422360471, 422360654])(
  'empty disks do not take over a history through one that is recovering (%i)',
  (seed) => {
    simulate(registerLifecycle, { from: seed, to: seed, complete: false });
  },
);

test.each([829771306, 829772118])('a disk that was replaced or superseded need not serve again (%i)', (seed) => {
  simulate(registerLifecycle, { from: seed, to: seed, complete: false });
});

test('(large) the same for more seeds, in which every kind of fault and answer occurs', () => {
  simulate(registerLifecycle, { from: 11, to: 200 });
}, 300_000);
