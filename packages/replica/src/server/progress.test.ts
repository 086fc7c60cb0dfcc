import { expect, test } from '@jest/globals';
import type { ReplicaStatus } from '../status.js';
import { progressOf } from './progress.js';

const log = { height: 5, index: 9, lag: 0, firstHeight: 1, snapshot: undefined };
const follower: ReplicaStatus = { id: 'S2', leader: 'S1', hasMajority: true, members: [], ...log };
const counts = { rounds: 0, leaderChanges: 0, snapshots: 0 };
const progress = (status: Partial<ReplicaStatus>, responds = true) =>
  progressOf(
    {
      status: () => ({ ...follower, ...status }),
      counts,
      mismatch: undefined,
      refusals: [],
      whyDiverged: undefined,
      versionOverview: undefined,
    },
    () => responds,
  );

test('a replica that is far behind is not ready', () => {
  expect(progress({ lag: 100 }).problem).toBeUndefined();
  expect(progress({ lag: 101 }).problem).toBe('S2 is catching up: it is 101 blocks behind');
});

test('a follower has no majority while its leader does not respond to it', () => {
  expect([progress({}).hasMajority, progress({}, false).hasMajority]).toEqual([true, false]);
});
