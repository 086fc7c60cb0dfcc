// Runs Jest on the current folder, which is a project or the whole repository.
//   node run.mjs [jest options]                the quick tests; a pattern selects among the files of all suites instead
//   node run.mjs --suite=NAME [jest options]   one suite (tools/jest/suites.mjs); a path or a pattern narrows it
import { spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync } from 'node:fs';
import { dirname, join, relative, resolve, sep } from 'node:path';
import { repository } from '../build/shipped.mjs';
import { jest, jestArguments, jestEnvironment, nodeFlags } from './command.mjs';
import { filtersIn, selectedBy } from './filters.mjs';
import { resultsFile } from './results.mjs';
import { filesOf, namesOf, testRoots, tiers } from './suites.mjs';
import { removeSync } from '../build/remove-sync.mjs';

const isOwn = (/** @type {string} */ arg) => arg.startsWith('--suite=');
const given = process.argv.slice(2);
const args = given.filter((arg) => !isOwn(arg));
const named = given.find((arg) => arg.startsWith('--suite='))?.slice('--suite='.length);
const suite = named ?? 'test';
const folder = relative(repository, process.cwd()).replaceAll(sep, '/');
const project = process.env.NX_TASK_TARGET_TARGET === 'test' ? process.env.NX_TASK_TARGET_PROJECT : undefined;
const results = resultsFile(suite, project);
const hasNamePattern = args.some((arg) => /^(-t|--testNamePattern)/.test(arg));

// The root also has copies of packages, in .nx and dist.
const roots = folder === '' ? testRoots.map((root) => `--roots=${join(repository, root)}`) : [];
// The roots come first, because Jest would take a pattern that follows them for one more.
const options = [...roots, ...jestArguments(process.cwd())];
// These tests spend much of their time waiting for servers, and on two cores Jest would start only one worker.
if (['slow', 'browser', ...tiers.gate].includes(suite) && suite !== 'guests') options.push('--maxWorkers=3');
// The first three run beside `slow`, which takes longer than all of them together. A guest keeps one processor busy.
if (['compatibility', 'e2e', 'tooling', 'guests'].includes(suite)) options.push('--maxWorkers=2');
if (suite === 'guests') options.push('--maxConcurrency=2');
if (tiers.gate.includes(suite)) options.push(`--testSequencer=${join(repository, 'tools/jest/slowest-first.mjs')}`);
if (named !== undefined || args.length === 0) options.push(...optionsOfSuite(await filtersIn(args)));

const { status } = spawnSync(process.execPath, [...nodeFlags, jest, ...options, ...args], {
  stdio: 'inherit',
  env: { ...process.env, ...jestEnvironment },
});
if (status !== 0) process.exit(status ?? 1);
const hasRunByName = named !== undefined && hasNamePattern && !args.includes('--listTests');
if (hasRunByName && JSON.parse(readFileSync(results, 'utf8')).numPassedTests === 0) {
  fail(`No test of the suite "${suite}" has run under that name.`);
}

/** @param {{ positionals: string[], patterns: string[] }} given */
function optionsOfSuite({ positionals, patterns }) {
  const filters = [...positionals, ...patterns];
  const all = filesOf(suite, folder).map((file) => relative(folder, file));
  if (all.length === 0) fail(`No test file belongs to the suite "${suite}".`);
  const useless = filters.find((filter) => selectedBy(filter, all).length === 0);
  if (useless !== undefined) fail(`No test file of the suite "${suite}" matches "${useless}".`);
  const selected = new Set(filters.flatMap((filter) => selectedBy(filter, all)));
  // Jest gets the positionals too, and would run a file twice that one of them names by its path.
  const namedByPath = positionals.map((path) => resolve(path));
  const files = (filters.length > 0 ? [...selected] : all).filter((file) => !namedByPath.includes(resolve(file)));
  removeSync(results);
  mkdirSync(dirname(results), { recursive: true });
  const names = hasNamePattern ? [] : ['-t', namesOf(suite).source];
  return ['--json', `--outputFile=${results}`, ...names, '--runTestsByPath', ...files];
}

/** @param {string} message */
function fail(message) {
  console.error(message);
  process.exit(1);
}
