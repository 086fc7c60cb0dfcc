// Every order of messages within small bounds, and random orders within large ones. docs/internals/testing.md says what the
// bounds leave out, and test/multi/relations.ts what is checked.
import { describe, expect, test } from '@jest/globals';
import { randomWalks } from '../../../simulator/test/order-search/random-walk.js';
import { multiModel, type MultiModel } from '../../test/multi/order-model.js';
import { profiles, type Profile } from '../../test/multi/profiles.js';
import { elect, hasAnswered, hasBlocks, search, type Search } from '../../test/multi/searches.js';
import { multiPaxos } from './definition.js';

const longestMs = 1_800_000;

const heartbeats = ['heartbeat', 'ack'] as const;

const searches: Record<string, Search> = {
  'two votes of one round, and a further election': {
    workload: { S1: { campaign: 2, append: 1 }, S2: { campaign: 1, append: 1 }, S3: {} },
    opening(script) {
      for (const rival of ['S1', 'S2']) {
        script.call(rival, 'campaign');
        script.deliver('prepare', rival, 'S3');
        script.deliver('promise', 'S3', rival);
        script.loseAll();
        script.call(rival, 'append');
      }
    },
    goal: hasBlocks(1),
  },
  'a takeover with a crash': {
    workload: { S1: { campaign: 1, append: 1 }, S2: {}, S3: { campaign: 1, append: 1 } },
    opening(script) {
      elect(script, 'S1', 'S2');
      script.call('S1', 'append');
    },
    crashes: 1,
    goal: hasBlocks(2),
  },
  'a read at a deposed leader that a learner follows': {
    workload: { S1: { campaign: 2, 'demote S4': 1, sync: 1 }, S2: { campaign: 1, append: 1 }, S3: {}, S4: {} },
    opening(script) {
      elect(script, 'S1', 'S2', 'S3', 'S4');
      script.call('S1', 'demote S4');
      script.settle('S1', 'S2', 'S3', 'S4');
      elect(script, 'S1', 'S2', 'S3', 'S4');
      elect(script, 'S2', 'S3');
    },
    alsoArriving: heartbeats,
    goal: hasBlocks(3),
  },
  "a new leader's read of a block that it has taken over": {
    workload: { S1: { campaign: 1, append: 1 }, S2: {}, S3: { campaign: 1, sync: 1 } },
    opening(script) {
      elect(script, 'S1', 'S2');
      script.call('S1', 'append');
      script.deliver('accept', 'S1', 'S2');
      script.deliver('accepted', 'S2', 'S1');
      script.loseAll();
      script.call('S3', 'campaign');
      script.deliver('prepare', 'S3', 'S2');
      script.deliver('promise', 'S2', 'S3');
    },
    alsoArriving: heartbeats,
    goal: hasAnswered(1),
  },
  'reads through a relay that is behind': {
    workload: { S1: { campaign: 1, append: 1 }, S2: { sync: 1 }, S3: { sync: 1 } },
    opening(script) {
      elect(script, 'S1', 'S2', 'S3');
      script.loseLink('S1', 'S3');
      script.loseLink('S3', 'S1');
      script.settle('S2', 'S3');
      script.loseAll();
      script.call('S1', 'append');
      script.deliver('accept', 'S1', 'S2');
      script.deliver('accepted', 'S2', 'S1');
      script.loseAll();
    },
    alsoArriving: [...heartbeats, 'probe', 'stance', 'sync', 'synced'],
    goal: hasAnswered(1),
  },
  'a snapshot that a candidate installs': {
    workload: { S1: { campaign: 1, append: 1, snapshot: 3 }, S2: {}, S3: { campaign: 1, append: 1 } },
    opening(script) {
      elect(script, 'S1', 'S2');
      script.call('S1', 'append');
      script.settle('S1', 'S2');
      for (let commands = 0; commands < 3; commands++) script.call('S1', 'snapshot');
      script.loseAll();
    },
    alsoArriving: ['fetch', 'offer', 'pull', 'chunk'],
    goal: hasBlocks(2),
  },
  'a demotion beside a rival': {
    workload: { S1: { campaign: 1, 'demote S3': 1 }, S2: {}, S3: { campaign: 1, append: 1 } },
    opening: (script) => elect(script, 'S1', 'S2', 'S3'),
    goal: hasBlocks(2),
  },
};

describe('every order of messages keeps the relations of Multi-Paxos', () => {
  test.each(Object.keys(searches))('with %s', (name) => expect(search(name, searches[name]!)).toBe(true), longestMs);
});

/** Walks, and returns the profile's situations that no seed has reached. */
function walk({ setting, weights, steps, situations = {}, replays }: Profile, seeds: number): string[] {
  const model = multiModel(multiPaxos, setting);
  const missed = new Set(Object.keys(situations));
  const judge: MultiModel['judge'] = (history, fact) => {
    for (const name of missed) if (situations[name]!(fact, history)) missed.delete(name);
    return model.judge(history, fact);
  };
  randomWalks({ ...model, judge }, { seeds, steps, weights, replays });
  return [...missed];
}

describe.each(Object.entries(profiles))('random orders keep the relations of Multi-Paxos', (name, profile) => {
  test(`with ${name}, in a few seeds`, () => expect(walk(profile, profile.seeds)).toEqual([]), longestMs);
  test(`with ${name}, in many seeds (large)`, () => expect(walk(profile, 10 * profile.seeds)).toEqual([]), longestMs);
});
