// Repeats seeded tests of other suites, which have fixed seeds there, from a seed that nobody has run.
import { spawnSync } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { expect, test } from '@jest/globals';
import { repository } from '../../tools/build/shipped.mjs';

const limitMs = 60 * 60_000;
const seed = randomInt(1_000_000, 2 ** 31);

test.each([
  ['damaged traffic', { FROM: seed, SEEDS: 5_000 }, ['e2e/ports/damaged-traffic', '-t', 'large']],
  ['the wallet under kills', { SEED: seed }, ['e2e/processes/wallet', '-t', 'SEED']],
])(
  '%s passes on fresh seeds',
  (_name, variables, filters) => {
    const args = ['tools/jest/run.mjs', ...filters];
    const assignments = Object.entries(variables).map(([name, value]) => `${name}=${value}`);
    process.stderr.write(`${assignments.join(' ')} node ${args.join(' ')}\n`);
    const env = { ...process.env, ...variables };
    const options = { cwd: repository, env, encoding: 'utf8', timeout: limitMs };
    const { status, stderr } = spawnSync(process.execPath, args, options);
    if (status !== 0) throw new Error(stderr);
    expect(stderr).toMatch(/^Tests:.* \d+ passed/m);
  },
  limitMs,
);
