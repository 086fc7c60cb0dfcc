import { expect, test } from '@jest/globals';
import { counterSystem } from '../test/counter-system.js';
import { noCoverage, type Coverage } from './coverage.js';
import { countExcuse, overusedExcuses } from './excuses.js';
import { simulate } from './simulate.js';
import type { Ceiling, System } from './system.js';

function systemWith(ceiling: Ceiling): System {
  return { ...counterSystem(), ceilings: { 'a clock jumped': ceiling } };
}

/** 100 seeds with 1,000 operations, of which 150 were held and 50 released. */
function coverageWith(excuses: number): Coverage {
  const coverage = { ...noCoverage(), seeds: 100, operations: 1000, answers: { held: 150, released: 50 } };
  for (let count = 0; count < excuses; count++) countExcuse(coverage.answers, 'a clock jumped');
  return coverage;
}

test.each<[Ceiling['per'], number]>([
  ['seed', 10],
  ['operation', 100],
  [['held', 'released'], 20],
])('a ceiling of a tenth per %s allows %i excuses, and no more', (per, allowed) => {
  const system = systemWith({ atMost: 0.1, per });
  expect(overusedExcuses(coverageWith(allowed), system)).toEqual([]);
  expect(overusedExcuses(coverageWith(allowed + 1), system)).toEqual([
    `"a clock jumped" ${allowed + 1} times, of at most ${allowed}`,
  ]);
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
