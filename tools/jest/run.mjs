// Runs Jest for the project in the current folder: `node ../../tools/jest/run.mjs [--suite=NAME] [pattern] [jest options]`.
// With --suite, as an Nx task or without arguments, it runs one suite (tools/jest/suites.mjs). Otherwise a pattern selects
// among the files of all suites. As an Nx task it also leaves its results for the totals (tools/test.mjs).
import { spawnSync } from 'node:child_process';
import { relative, sep } from 'node:path';
import { jest, jestArguments, jestEnvironment, nodeFlags } from './command.mjs';
import { resultsOptions } from './results.mjs';
import { repository } from '../build/shipped.mjs';
import { filesOf, namesOf } from './suites.mjs';

const args = process.argv.slice(2);
const named = args[0]?.startsWith('--suite=') ? args.shift().slice('--suite='.length) : undefined;
const suite = named ?? 'test';
const { NX_TASK_TARGET_PROJECT: project, NX_TASK_TARGET_TARGET: target } = process.env;
const isTask = project !== undefined && target === suite;

const options = jestArguments(process.cwd());
// These tests spend much of their time waiting for servers.
if (['compatibility', 'slow', 'e2e', 'processes'].includes(suite)) options.push('--maxWorkers=3');
if (isTask) options.push(...resultsOptions(project, suite));
if (named || isTask || args.length === 0) {
  const folder = relative(repository, process.cwd()).replaceAll(sep, '/');
  const files = filesOf(suite, folder).map((file) => relative(folder, file));
  if (files.length === 0) throw new Error(`no test file belongs to the suite "${suite}"`);
  if (!args.some((arg) => /^(-t|--testNamePattern)/.test(arg))) options.push('-t', namesOf(suite).source);
  options.push('--runTestsByPath', ...files);
}
const { status } = spawnSync(process.execPath, [...nodeFlags, jest, ...options, ...args], {
  stdio: 'inherit',
  env: { ...process.env, ...jestEnvironment },
});
process.exit(status ?? 1);
