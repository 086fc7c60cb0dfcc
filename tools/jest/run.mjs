// Runs Jest on the current folder, which is a project or the whole repository.
//   node run.mjs [jest options]                the quick tests; a pattern selects among the files of all suites instead
//   node run.mjs --suite=NAME [jest options]   one suite (tools/jest/suites.mjs)
//     --failOnSkipped                          a skipped test fails the run, so that Nx does not cache it as passed
import { spawnSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { dirname, join, relative, sep } from 'node:path';
import { repository } from '../build/shipped.mjs';
import { jest, jestArguments, jestEnvironment, nodeFlags } from './command.mjs';
import { readOutcome, resultsFile } from './results.mjs';
import { filesOf, namesOf, testRoots } from './suites.mjs';
import { removeSync } from '../build/remove-sync.mjs';

const isOwn = (/** @type {string} */ arg) => arg.startsWith('--suite=') || arg === '--failOnSkipped';
const given = process.argv.slice(2);
const args = given.filter((arg) => !isOwn(arg));
const named = given.find((arg) => arg.startsWith('--suite='))?.slice('--suite='.length);
const suite = named ?? 'test';
const folder = relative(repository, process.cwd()).replaceAll(sep, '/');
const project = process.env.NX_TASK_TARGET_TARGET === 'test' ? process.env.NX_TASK_TARGET_PROJECT : undefined;
const results = resultsFile(suite, project);

// The root also has copies of packages, in .nx and dist.
const roots = folder === '' ? testRoots.map((root) => `--roots=${join(repository, root)}`) : [];
// The roots come first, because Jest would take a pattern that follows them for one more.
const options = [...roots, ...jestArguments(process.cwd())];
// These tests spend much of their time waiting for servers.
if (['slow', 'processes'].includes(suite)) options.push('--maxWorkers=3');
// These run beside `slow`, which takes longer than all of them together.
if (['compatibility', 'e2e'].includes(suite)) options.push('--maxWorkers=2');
// A guest has only one processor, so two can run side by side.
if (suite === 'guests') options.push('--maxWorkers=2');
if (named !== undefined || args.length === 0) options.push(...optionsOfSuite());

const { status } = spawnSync(process.execPath, [...nodeFlags, jest, ...options, ...args], {
  stdio: 'inherit',
  env: { ...process.env, ...jestEnvironment },
});
if (status !== 0) process.exit(status ?? 1);
if (given.includes('--failOnSkipped') && readOutcome(suite, results).skipped.length > 0) {
  console.error(`The suite "${suite}" has skipped tests, so it does not count as passed.`);
  process.exit(1);
}

function optionsOfSuite() {
  const files = filesOf(suite, folder).map((file) => relative(folder, file));
  if (files.length === 0) {
    console.error(`No test file belongs to the suite "${suite}".`);
    process.exit(1);
  }
  removeSync(results);
  mkdirSync(dirname(results), { recursive: true });
  const hasNamePattern = args.some((arg) => /^(-t|--testNamePattern)/.test(arg));
  const names = hasNamePattern ? [] : ['-t', namesOf(suite).source];
  return ['--json', `--outputFile=${results}`, ...names, '--runTestsByPath', ...files];
}
