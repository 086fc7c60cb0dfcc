import { test } from '@jest/globals';
import { simulate } from '@synod/simulator';
import { replicaLifecycle } from '../src/simulation/index.js';

test('no history loses a word or mixes with another, whatever the operator starts', () => {
  simulate(replicaLifecycle, { from: 1, to: 10, complete: false });
}, 60_000);

test('a replacement without a cluster id answers no old heartbeat of a former cluster to the new leader', () => {
  simulate(replicaLifecycle, { from: 1_984_946_466, to: 1_984_946_466, complete: false });
}, 60_000);

test('an initial member returns on its own disk, although a peer first met an empty one in its place', () => {
  simulate(replicaLifecycle, { from: 170_722_900, to: 170_722_900, complete: false });
}, 60_000);

test('writes go on when the source of a snapshot returns on an empty disk during the download', () => {
  simulate(replicaLifecycle, { from: 170_723_104, to: 170_723_104, complete: false });
}, 60_000);
