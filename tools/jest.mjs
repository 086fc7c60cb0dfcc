// Runs Jest for the project in the current folder: `node ../../tools/jest.mjs [--suite=NAME] [pattern] [jest options]`.
// Without further arguments it runs the suite (tools/suites.mjs); a pattern selects among the files of all suites.
// As an Nx task it also leaves its results for the totals (tools/test.mjs).
import { spawnSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { dirname } from 'node:path';
import { jest, jestArguments, jestEnvironment, nodeFlags } from './jest-command.mjs';
import { resultsFile } from './results.mjs';
import { suiteOf, testFilesOf } from './suites.mjs';

const args = process.argv.slice(2);
const suite = args[0]?.startsWith('--suite=') ? args.shift().slice('--suite='.length) : 'test';
const { NX_TASK_TARGET_PROJECT: project, NX_TASK_TARGET_TARGET: target } = process.env;
const isTask = project !== undefined && target === suite;

const options = jestArguments(process.cwd());
if (suite === 'e2e') options.push('--maxWorkers=3'); // these tests mostly wait for other processes
if (isTask) {
  const results = resultsFile(project, suite);
  mkdirSync(dirname(results), { recursive: true });
  options.push('--json', '--outputFile', results);
}
if (isTask || args.length === 0) {
  const files = testFilesOf(process.cwd()).filter((file) => suiteOf(file) === suite);
  if (files.length === 0) throw new Error(`no test file belongs to the suite "${suite}"`);
  options.push('--runTestsByPath', ...files);
}
const { status } = spawnSync(process.execPath, [...nodeFlags, jest, ...options, ...args], {
  stdio: 'inherit',
  env: { ...process.env, ...jestEnvironment },
});
process.exit(status ?? 1);
