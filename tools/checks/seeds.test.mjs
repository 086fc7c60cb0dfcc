// Simulates seeds that nobody has run. SEEDS=200 changes their number, and FROM=1234 repeats a run.
import { spawnSync } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { systems } from '../../packages/lab/src/simulate/systems.js';
import { repository } from '../build/shipped.mjs';

const count = Number(process.env.SEEDS ?? 5000);
const from = Number(process.env.FROM ?? randomInt(1_000_000, 2 ** 31));
const timeout = 60_000 + count * 2000;
const range = `${from}..${from + count - 1}`;

/** Where the schedule of a violation stays, for `synod replay`. */
const schedules = join(repository, '.nx', 'schedules');

test.each(Object.keys(systems))(
  `seeds ${range} of %s are clean, and exercise every fault and message`,
  (system) => {
    const args = ['simulate', system, '--seeds', range];
    process.stderr.write(`synod ${args.join(' ')}\n`);
    mkdirSync(schedules, { recursive: true });
    const options = { cwd: schedules, encoding: 'utf8', timeout };
    const { status, stdout, stderr } = spawnSync(
      process.execPath,
      [join(repository, 'bin/synod.js'), ...args],
      options,
    );
    if (status !== 0) throw new Error(`exit code ${status}, in ${schedules}\n${stdout}${stderr}`);
    expect(stdout).toContain(`${count.toLocaleString('en-US')} clean`);
  },
  timeout,
);
