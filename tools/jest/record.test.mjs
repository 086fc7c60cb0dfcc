import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, jest, test } from '@jest/globals';
import { checkoutOf, describeResults, readResults, recordResult, stillHolds } from './record.mjs';

const folder = mkdtempSync(join(tmpdir(), 'synod-record-'));
afterAll(() => rmSync(folder, { recursive: true }));

const now = { commit: 'aaaaaaaa', hasChanges: false, isBeforeRelease: false };
const passed = { ...now, seconds: 61.2, passed: 3, skipped: [], failures: [] };

test('a suite that has passed on this commit is not run again', () => {
  expect(stillHolds(passed, now)).toBe(true);
  expect(stillHolds({ ...passed, isBeforeRelease: true }, now)).toBe(true);
});

test.each([
  ['it has never run', undefined, now],
  ['it failed', { ...passed, failures: ['a test'] }, now],
  ['it skipped a test', { ...passed, skipped: ['a test'] }, now],
  ['it ran on another commit', { ...passed, commit: 'bbbbbbbb' }, now],
  ['it ran on changed files', { ...passed, hasChanges: true }, now],
  ['files have changed since', passed, { ...now, hasChanges: true }],
  ['a release needs more of it', passed, { ...now, isBeforeRelease: true }],
])('a suite runs if %s', (_, result, conditions) => {
  expect(stillHolds(result, conditions)).toBe(false);
});

test('the record keeps the last result of each suite, and starts afresh after damage', () => {
  const file = join(folder, 'record.json');
  const complain = jest.spyOn(console, 'error').mockImplementation(() => {});
  writeFileSync(file, '{"large":');
  recordResult(file, 'large', { ...passed, failures: ['a test'] });
  recordResult(file, 'disks', { ...passed, hasChanges: true, failures: ['a test'] });
  recordResult(file, 'large', passed);
  recordResult(file, 'network', { ...passed, skipped: ['a test', 'another'] });
  expect(complain).toHaveBeenCalledTimes(1);
  complain.mockRestore();
  expect(describeResults(['large', 'disks', 'network', 'pm2'], readResults(file)).split('\n')).toEqual([
    'large         ok             61 s  aaaaaaaa',
    'disks         FAILED         61 s  aaaaaaaa with changes',
    'network       2 skipped      61 s  aaaaaaaa',
    'pm2           never run',
  ]);
});

test('a new file counts as a change, and so does a folder without commits', () => {
  const repository = mkdtempSync(join(folder, 'repository-'));
  const git = (...args) => execFileSync('git', args, { cwd: repository, stdio: 'pipe' });
  git('init');
  expect(checkoutOf(repository).hasChanges).toBe(true);
  const settings = ['-c', 'user.name=test', '-c', 'user.email=test@example.com', '-c', 'commit.gpgsign=false'];
  git(...settings, 'commit', '--allow-empty', '-m', 'Test');
  expect(checkoutOf(repository)).toEqual({ commit: expect.stringMatching(/^[\da-f]{8}$/), hasChanges: false });
  writeFileSync(join(repository, 'new'), '');
  expect(checkoutOf(repository).hasChanges).toBe(true);
});
