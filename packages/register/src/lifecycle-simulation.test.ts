import { test } from '@jest/globals';
import { simulate } from '@synod/simulator';
import { registerLifecycle } from './simulation/index.js';

test('no history loses a word or mixes with another, whatever the operator starts', () => {
  simulate(registerLifecycle, { from: 1, to: 10, complete: false });
}, 60_000);

test('(large) the same for more seeds, in which every kind of fault and answer occurs', () => {
  simulate(registerLifecycle, { from: 11, to: 200 });
}, 300_000);
