import { expect, test } from '@jest/globals';
import { missing, noCoverage, simulateSeed, simulateSeedAsync, Tape } from '@synod/simulator';
import { kvSystem } from './simulation/index.js';

async function simulate(from: number, to: number, system = kvSystem) {
  const coverage = noCoverage();
  for (let seed = from; seed <= to; seed++) await simulateSeedAsync(system, seed, {}, coverage);
  return coverage;
}

test('keys, locks, leases and watches keep their guarantees through the faults of servers and clients', async () => {
  expect((await simulate(1, 6)).answers['guarded']).toBeGreaterThan(0);
}, 300_000);

/** Keeps the schedules with which the seeds below have failed. */
const withoutServices: typeof kvSystem = {
  ...kvSystem,
  plan(seed, options) {
    const schedule = kvSystem.plan(seed, options);
    const operations = schedule.operations.filter(
      (each) => !/run-once|register-update|lock-often/.test(JSON.stringify(each)),
    );
    return { ...schedule, operations };
  },
};

test.each([
  ['a refused contender whose key was written without its lease has left the queue', 570132821],
  ['the client in a server that has lost its disk leaves no registration behind', 570130308],
])(
  '%s',
  async (_, seed) => {
    expect((await simulate(seed, seed, withoutServices)).answers['held']).toBeGreaterThan(0);
  },
  60_000,
);

test('a seed gives the same run each time, although its code awaits promises', async () => {
  const schedule = kvSystem.plan(7, { forMs: 3_000 });
  const tape = await Tape.of(kvSystem, schedule);
  const [last, again] = [await tape.seek(tape.length), await Tape.of(kvSystem, schedule)];
  expect([tape.violation, again.length, await again.seek(again.length)]).toEqual([undefined, tape.length, last]);
  expect(() => simulateSeed(kvSystem, 7, {}, noCoverage())).toThrow('simulateSeedAsync');
}, 60_000);

test('(large) the same for more seeds, in which every kind of fault and answer occurs', async () => {
  expect(missing(await simulate(7, 150), kvSystem)).toEqual([]);
}, 900_000);
