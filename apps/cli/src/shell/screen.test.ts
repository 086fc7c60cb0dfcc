import { readFileSync } from 'node:fs';
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals';
import { temporaryDirectory } from '../../../../packages/kernel/test/temporary-directory.js';
import { Screen } from './screen.js';
import { captureOutput, type CapturedOutput } from '../../test/captured-output.js';
import { logWithoutTimes } from '../../test/without-times.js';

let folder: string;
let output: CapturedOutput;
beforeEach(() => {
  folder = temporaryDirectory();
  output = captureOutput();
});
afterEach(() => {
  jest.restoreAllMocks();
  jest.useRealTimers();
});

const open = (toStderr = false) => new Screen(folder, { toStderr });

test('the output log is named after day, month, year, hour and minute', () => {
  jest.useFakeTimers({ now: new Date(2031, 1, 3, 4, 5, 59) });
  const screen = open();
  expect(screen.path).toBe(join(folder, 'output_03022031_04_05.log'));
  screen.close();
});

test('runs within one minute keep a log each', async () => {
  jest.useFakeTimers({ now: new Date(2031, 11, 31, 23, 59) });
  const screens = [open(), open(), open()];
  for (const [i, screen] of screens.entries()) screen.print(`run ${i}`);
  for (const screen of screens) screen.close();
  expect((await readdir(folder)).sort()).toEqual([
    'output_31122031_23_59.log',
    'output_31122031_23_59_1.log',
    'output_31122031_23_59_2.log',
  ]);
  expect(logWithoutTimes(screens[1]!.path)).toBe('run 1\n');
});

test('what is shown is also in the log, as it is shown', async () => {
  const screen = open();
  screen.print('one', 'two');
  screen.print('three');
  screen.print();
  screen.typed('PrintLog S1', false);
  screen.close();
  expect(output.stdout).toBe('one\ntwo\nthree\n> PrintLog S1\n');
  expect(logWithoutTimes(screen.path)).toBe(output.stdout);
  expect(output.stderr).toBe('');
});

test('a terminal shows what is typed by itself: only the log needs it', () => {
  const screen = open();
  screen.typed('PrintLog S1', true);
  screen.close();
  expect(output.stdout).toBe('');
  expect(logWithoutTimes(screen.path)).toBe('> PrintLog S1\n');
});

test('stdout is left to the result where that is JSON', async () => {
  const screen = open(true);
  screen.print('for people');
  await screen.result('{"sets":[]}');
  screen.close();
  expect(output).toEqual({ stdout: '{"sets":[]}\n', stderr: 'for people\n' });
});

test('the result stands in the log as on stdout, without a time before it', async () => {
  const screen = open(true);
  screen.print('for people');
  await screen.result('{\n  "sets": []\n}');
  screen.close();
  const [first, ...result] = readFileSync(screen.path, 'utf8').split('\n');
  expect(first).toMatch(/^[\d/]+ [\d:]+ for people$/);
  expect(result.join('\n')).toBe(output.stdout);
});

test('progress is for terminals alone, never for a pipe or the log', () => {
  const screen = open();
  screen.progress('1 of 2 transfers');
  screen.close();
  expect(output.stdout).toBe('');
  expect(logWithoutTimes(screen.path)).toBe('');
});

describe('on a terminal', () => {
  const { isTTY } = process.stdout;
  const { TERM } = process.env;
  beforeEach(() => {
    process.stdout.isTTY = true;
  });
  afterEach(() => {
    process.stdout.isTTY = isTTY;
    if (TERM === undefined) delete process.env['TERM'];
    else process.env['TERM'] = TERM;
  });

  const clear = '\r\u001b[K';
  test.each([
    ['xterm', 'progress is overwritten by what comes next', `${clear}1 of 2 transfers${clear}2 of 2 transfers${clear}`],
    ['dumb', 'that can not overwrite, there is no progress', ''],
  ])('%s: %s', (term, _, progress) => {
    process.env['TERM'] = term;
    const screen = open();
    screen.progress('1 of 2 transfers');
    screen.progress('2 of 2 transfers');
    screen.print('done', 'well');
    screen.print('more');
    screen.close();
    expect(output.stdout).toBe(`${progress}done\nwell\nmore\n`);
  });
});

test('where no output log can be made, that is reported in one line, and all is shown without it', () => {
  const screen = new Screen(join(folder, 'none'), { toStderr: false });
  screen.print('one');
  screen.log('for the log alone');
  screen.close();
  expect(screen.path).toBe('none');
  expect(output.stdout).toBe('one\n');
  expect(output.stderr).toMatch(/^synod: cannot create the output log: ENOENT.*\n$/);
});

test('every line of the log begins with its time, and control characters are escaped everywhere', async () => {
  jest.useFakeTimers({ now: new Date(2024, 9, 17, 11, 10, 31) });
  const screen = open();
  screen.print('a\u001b[2J\r\n\u009b\u202e');
  screen.close();
  expect(output.stdout).toBe('a\\u001b[2J\\u000d\n\\u009b\\u202e\n');
  expect(await readFile(screen.path, 'utf8')).toBe(
    '2024/10/17 11:10:31 a\\u001b[2J\\u000d\n2024/10/17 11:10:31 \\u009b\\u202e\n',
  );
});
