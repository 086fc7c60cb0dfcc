// The README's service, with default options and a run each minute, through snapshots, expiry and restarts.
import { execFile } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, jest, test } from '@jest/globals';
import { repository } from '../../tools/build/shipped.mjs';
import { condaPrograms, hasMicromamba } from '../support/conda.mjs';
import { binOf, run, scratch } from '../support/installed-package.mjs';
import { otherRuntimes } from '../support/other-runtimes.mjs';

const hourMs = 60 * 60_000;
jest.setTimeout(1.5 * hourMs);

const service = join(repository, 'e2e', 'month', 'service.mjs');
const dayMinutes = 24 * 60;
/** How long a run is remembered by default. */
const keptDays = 7;

/**
 * Runs the service for so many days. It is restarted after each, and every other time it is killed.
 *
 * @param {string[]} runtime the program and its flags
 * @param {number} days
 * @returns {Promise<{ directory: string, printed: string }>}
 */
async function serve([program = '', ...flags], days) {
  const directory = mkdtempSync(join(scratch, 'service-'));
  const options = { cwd: directory, env: { ...process.env, ...otherRuntimes.env(scratch) }, timeout: hourMs / 4 };
  let printed = '';
  for (let day = 0; day < days; day++) {
    const isKilled = day % 2 === 1;
    const minutes = [day * dayMinutes, (day + 1) * dayMinutes].map(String);
    const words = [...flags, service, ...minutes, isKilled ? 'kill' : 'close'];
    const end = await new Promise((resolve) => {
      const child = execFile(program, words, options, (_, stdout, stderr) => {
        printed += stdout + stderr;
        resolve(child.signalCode ?? child.exitCode);
      });
    });
    if (end !== (isKilled ? 'SIGKILL' : 0)) throw new Error(`day ${day} has ended with ${end}:\n${printed}`);
  }
  return { directory, printed };
}

/** @param {string} folder */
function filesIn(folder) {
  const entries = readdirSync(folder, { withFileTypes: true }).filter((entry) => entry.isFile());
  return entries.map(({ name }) => join(folder, name));
}

/** Prints how many ended runs a store has. It is a process of its own, because Jest lets concurrent tests import nothing. */
const countEndedRuns = `
  import { openKv } from '@synod/kv';
  const kv = await openKv({ dataDirectory: process.argv[1] });
  const runs = await kv.list('run-once/ended/invoices/', { keysOnly: true });
  await kv.close();
  process.stdout.write(String(runs.length));`;

/**
 * Each tick has run once and in order, and this Node finds the runs of the last week in the store, and no older ones.
 *
 * @param {string} directory
 * @param {number} days
 */
async function expectToHaveServed(directory, days) {
  const sent = readFileSync(join(directory, 'sent.txt'), 'utf8').trimEnd().split('\n');
  expect(sent.find((id, minute) => id !== `minute-${minute}`)).toBeUndefined();
  expect(sent).toHaveLength(days * dayMinutes);

  const dataDirectory = join(directory, 'data');
  const logs = filesIn(dataDirectory).map((file) => readFileSync(file, 'utf8'));
  const events = logs.flatMap((log) => log.match(/^\{.*\}$/gm) ?? []).map((line) => JSON.parse(line));
  expect(events.filter(({ kind }) => kind === 'snapshot-stored').length).toBeGreaterThanOrEqual(3);
  expect(events.filter(({ level }) => level === 'error')).toEqual([]);
  const storeBytes = filesIn(join(dataDirectory, 'store')).reduce((sum, file) => sum + statSync(file).size, 0);
  expect(storeBytes).toBeLessThan(100 << 20);

  const words = ['--input-type=module', '-e', countEndedRuns, dataDirectory];
  const endedRuns = Number(await run(process.execPath, words, repository));
  const keptRuns = Math.min(days, keptDays) * dayMinutes;
  // Real time passes too, and each restart forgets the time that the store had not logged yet.
  expect(endedRuns).toBeGreaterThanOrEqual(keptRuns - 60);
  expect(endedRuns).toBeLessThanOrEqual(keptRuns + dayMinutes);
}

/**
 * @param {string[]} runtime the program and its flags
 * @param {number} days
 */
async function expectToServeQuietly(runtime, days) {
  const { directory, printed } = await serve(runtime, days);
  expect(printed).toBe('');
  await expectToHaveServed(directory, days);
}

const someDays = 5;

// The oldest and the newest Node come from conda-forge, which needs micromamba.
const withConda = hasMicromamba ? test.concurrent : test.skip;

beforeAll(async () => {
  writeFileSync(join(scratch, 'package.json'), JSON.stringify({ private: true, ...otherRuntimes.manifest }));
  await run('npm', ['install', '--prefer-offline', '--no-audit', '--no-fund'], scratch);
});

withConda('it runs for a month on the oldest Node, in 128 MiB and without a warning (needs micromamba)', async () => {
  await expectToServeQuietly([join(condaPrograms('nodejs=26.1'), 'node'), '--max-old-space-size=128'], 30);
});

withConda('it runs past several snapshots on the newest Node (needs micromamba)', async () => {
  await expectToServeQuietly([join(condaPrograms('nodejs'), 'node')], someDays);
});

test.concurrent('it runs past several snapshots on Bun', async () => {
  await expectToServeQuietly([join(binOf(scratch), 'bun')], someDays);
});

test.concurrent.each([
  ['on Deno', [join(binOf(scratch), 'deno'), 'run', '-A']],
  ['without the addon for locks', [process.execPath, '--require', join(repository, 'e2e/support/like-alpine.cjs')]],
])('it runs past several snapshots %s, with the warning of a weak lock', async (_, runtime) => {
  const { directory, printed } = await serve(runtime, someDays);
  expect(new Set(printed.match(/SYNOD_\w+/g))).toEqual(new Set(['SYNOD_WEAK_LOCK']));
  await expectToHaveServed(directory, someDays);
});
