// Searches seeds that nobody has run, for an hour. MINUTES=20 changes the time. `synod simulate` repeats a range.
import { spawnSync } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { systems } from '../../packages/lab/src/simulate/systems.js';
import { repository } from '../../tools/build/shipped.mjs';

const minutes = Number(process.env.MINUTES ?? 60);
if (!(minutes > 0)) throw new Error(`MINUTES must be a positive number, not "${process.env.MINUTES}"`);

/** Enough for every fault, message and answer to occur, which `synod simulate` checks. */
const seedsPerRange = 500;
const longestRangeMs = 20 * 60_000;

/** Shares of the time. The registers' faults are the rarest to show, and a seed of `kv` is the slowest. */
const weights = { register: 3, 'register-lifecycle': 3, kv: 2 };
const weightOf = (system) => weights[system] ?? 1;
const totalWeight = Object.keys(systems).reduce((sum, system) => sum + weightOf(system), 0);

/** Where the schedule of each violation stays, for `synod replay`. */
const schedules = join(repository, '.nx', 'schedules');

test.each(Object.keys(systems))(
  'fresh seeds of %s are clean, and exercise every fault and message',
  (system) => {
    const end = performance.now() + (minutes * 60_000 * weightOf(system)) / totalWeight;
    const failures = [];
    do {
      const failure = searchOneRange(system);
      if (failure) failures.push(failure);
    } while (performance.now() < end);
    expect(failures).toEqual([]);
  },
  minutes * 60_000 + longestRangeMs,
);

/** Returns what the command printed, unless the range is clean. */
function searchOneRange(system) {
  const from = randomInt(1_000_000, 2 ** 31);
  const args = ['simulate', system, '--seeds', `${from}..${from + seedsPerRange - 1}`];
  const command = `synod ${args.join(' ')}`;
  process.stderr.write(`${command}\n`);
  mkdirSync(schedules, { recursive: true });
  const options = { cwd: schedules, encoding: 'utf8', timeout: longestRangeMs };
  const { status, stdout, stderr } = spawnSync(process.execPath, [join(repository, 'bin/synod.js'), ...args], options);
  if (status === 0 && stdout.includes(`${seedsPerRange} clean`)) return undefined;
  return `${command} ended with ${status}, in ${schedules}\n${stdout}${stderr}`;
}
