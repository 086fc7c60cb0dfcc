import { expect, test } from '@jest/globals';
import { counterSystem } from '../test/counter-system.js';
import { noCoverage, type Coverage } from './coverage.js';
import { countExcuse, overusedExcuses } from './excuses.js';
import { simulate } from './simulate.js';
import type { Ceiling, System } from './system.js';

function systemWith(ceiling: Ceiling): System {
  return { ...counterSystem(), ceilings: { 'a clock jumped': ceiling } };
}

/** Each seed has 100 operations, of which three were held and one released. */
function coverageWith(excuses: number, seeds = 100): Coverage {
  const coverage = { ...noCoverage(), seeds, operations: 100 * seeds, answers: { held: 3 * seeds, released: seeds } };
  for (let count = 0; count < excuses; count++) countExcuse(coverage.answers, 'a clock jumped');
  return coverage;
}

function expectLimit(ceiling: Ceiling, seeds: number, allowed: number): void {
  const system = systemWith(ceiling);
  expect(overusedExcuses(coverageWith(allowed, seeds), system)).toEqual([]);
  expect(overusedExcuses(coverageWith(allowed + 1, seeds), system)).toEqual([
    `"a clock jumped" ${allowed + 1} times, of at most ${allowed}`,
  ]);
}

test.each<[Ceiling['per'], number]>([
  ['seed', 100],
  ['operation', 10_000],
  [['held', 'released'], 400],
])('in 1,000 seeds, a ceiling of a tenth per %s allows %i excuses, and no more', (per, allowed) => {
  expectLimit({ atMost: 0.1, per }, 1000, allowed);
});

test.each([
  [150, 8],
  [300, 13],
  [900, 20],
  [5000, 100],
])('the margin for chance ends in a long range: %i seeds may use a rare excuse %i times', (seeds, allowed) => {
  expectLimit({ atMost: 0.02, per: 'seed' }, seeds, allowed);
});

test('the margin for a frequent excuse depends on the number of seeds, not of operations', () => {
  expectLimit({ atMost: 0.1, per: 'operation' }, 100, 1300);
});

test('an excuse that few seeds cause gets a wider margin in a short range, and none in a long one', () => {
  const ceiling: Ceiling = { atMost: 0.1, per: 'operation', oneSeedIn: 25 };
  expectLimit(ceiling, 100, 2500);
  expectLimit(ceiling, 1000, 10_000);
});

test('a short range gets no margin if it lacks the answers that its ceiling counts', () => {
  expectLimit({ atMost: 0.1, per: ['expired'] }, 100, 0);
});

test('a ceiling does not apply to few seeds, or to chosen faults', () => {
  const system = systemWith({ atMost: 0.1, per: 'seed' });
  expect(overusedExcuses({ ...coverageWith(50), seeds: 99 }, system)).toEqual([]);
  expect(overusedExcuses(coverageWith(50), system, { faults: ['clock-jump'] })).toEqual([]);
});

test('a simulation fails for an excuse without a ceiling, even in one seed', () => {
  const sound = counterSystem();
  const excusing: typeof sound = {
    ...sound,
    start(schedule, probe) {
      const running = sound.start(schedule, probe);
      return { ...running, settle: () => countExcuse(running.answers, 'it was tired') };
    },
  };
  expect(() => simulate(excusing, { from: 1, to: 1, complete: false })).toThrow(
    'seeds 1 to 1 are excused too often: "it was tired" has no ceiling',
  );
});
