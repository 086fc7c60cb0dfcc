import { afterEach, expect, jest, test } from '@jest/globals';
import { reportStartFailure } from './locked-command.js';

const { platform } = process;
afterEach(() => {
  Object.defineProperty(process, 'platform', { value: platform });
  jest.restoreAllMocks();
});

test.each([
  ['win32', 'job.cmd', 'EINVAL. A batch file needs a shell: write `-- cmd /c job.cmd`'],
  ['win32', 'JOB.BAT', 'EINVAL. A batch file needs a shell: write `-- cmd /c JOB.BAT`'],
  ['win32', 'job.exe', 'EINVAL'],
  ['linux', 'job.cmd', 'EINVAL'],
])('only a batch file on Windows gets the advice to use cmd /c: %s, %s', (value, program, problem) => {
  const write = jest.spyOn(process.stderr, 'write').mockReturnValue(true);
  Object.defineProperty(process, 'platform', { value });
  expect(reportStartFailure([program], 'EINVAL')).toBe(126);
  expect(write.mock.calls[0]![0]).toBe(`synod: cannot run ${program}: ${problem}\n`);
});
