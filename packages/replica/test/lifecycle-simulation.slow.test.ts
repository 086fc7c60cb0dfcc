import { test } from '@jest/globals';
import { simulate } from '@synod/simulator';
import { replicaLifecycle } from '../src/simulation/index.js';

test('no history loses a word or mixes with another, whatever the operator starts', () => {
  simulate(replicaLifecycle, { from: 1, to: 10, complete: false });
}, 60_000);
