// `run.mjs --suite=NAME` with filters, in a package that has several slow test files.
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { expect, test } from '@jest/globals';
import { repository } from '../build/shipped.mjs';
import { resultsFile } from './results.mjs';

const folder = join(repository, 'packages/storage');

function run(...args) {
  const command = [join(repository, 'tools/jest/run.mjs'), ...args];
  return spawnSync(process.execPath, command, { cwd: folder, encoding: 'utf8' });
}

/** The names of the files that the suite `slow` would run. */
function listed(...args) {
  expect(run('--suite=slow', '--listTests', ...args).status).toBe(0);
  const paths = JSON.parse(readFileSync(resultsFile('slow'), 'utf8'));
  return paths.map((path) => basename(path)).sort();
}

test.each([
  ['a path', ['src/lock.slow.test.ts']],
  ['an absolute path', [join(folder, 'src/lock.slow.test.ts')]],
  ['a pattern, beside an option with a value', ['-t', 'mending', 'src/LOCK\\.']],
])('%s narrows the suite', (_, args) => {
  expect(listed(...args)).toEqual(['lock.slow.test.ts']);
});

test.each([
  ['a path', ['src/lock.slow.test.ts']],
  ['a path in an option', ['--testPathPatterns=src/lock.slow.test.ts']],
])('the file that %s names runs once', (_, args) => {
  expect(run('--suite=slow', ...args).status).toBe(0);
  const { testResults } = JSON.parse(readFileSync(resultsFile('slow'), 'utf8'));
  expect(testResults.map(({ name }) => basename(name))).toEqual(['lock.slow.test.ts']);
});

test('several filters select the files of each', () => {
  expect(listed('src/lock', 'mending')).toEqual(['lock.slow.test.ts', 'mending.slow.test.ts']);
});

test.each([
  ['a misspelt pattern', 'mnding'],
  ['a file of another suite', 'src/seal.test.ts'],
])('%s fails the run', (_, filter) => {
  expect(run('--suite=slow', filter)).toMatchObject({ status: 1, stderr: expect.stringContaining(`"${filter}"`) });
});

test('a name that no test has fails the run', () => {
  const result = run('--suite=slow', '-t', 'no such test', 'src/lock');
  expect(result).toMatchObject({ status: 1, stderr: expect.stringContaining('has run under that name') });
});
