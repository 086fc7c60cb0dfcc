// Random orders of messages on Multi-Paxos, which has too many states for an exhaustive search. test/multi/order-model.ts says
// what is checked.
import { describe, expect, test } from '@jest/globals';
import { randomWalks } from '../../../simulator/test/order-search/random-walk.js';
import { multiModel } from '../../test/multi/order-model.js';

const longestMs = 1_800_000;

describe('random orders of messages, timers, crashes and broken links give Multi-Paxos one log, and current reads', () => {
  test.each([
    ['in a few seeds', 120],
    ['in many seeds (large)', 5_000],
  ])(
    '%s',
    (_, seeds) => {
      const histories = randomWalks(multiModel(12), { seeds, steps: 800 });
      const leaders = histories.map(({ blocks }) => new Set(blocks.map(({ ballot }) => ballot)).size);
      expect(Math.max(...leaders)).toBeGreaterThan(3);
    },
    longestMs,
  );
});
