import { readdir, readFile, writeFile } from 'node:fs/promises';
import { afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals';
import { temporaryDirectory } from '../../../packages/kernel/test/temporary-directory.js';
import { exitCodes } from './exit-codes.js';
import { main } from './main.js';
import { captureOutput, type CapturedOutput } from '../test/captured-output.js';

const before = process.cwd();
let folder: string;
let output: CapturedOutput;
beforeEach(() => {
  folder = temporaryDirectory();
  process.chdir(folder);
  output = captureOutput();
});
afterEach(() => {
  jest.restoreAllMocks();
  process.chdir(before);
});

test('--help lists the commands, and is no error', async () => {
  expect(await main(['--help'])).toBe(exitCodes.done);
  expect(output.stdout).toMatch(/Usage: synod/);
  expect(output.stdout).toMatch(/\n {2}up .*\[file\]/);
  expect(output.stdout).toMatch(/\n {2}run .*\[file\]/);
  expect(output.stdout).toMatch(/\n {2}check .*<history\.\.\.>/);
  expect(output.stdout).toMatch(/Exit codes:\n {2}0 {2}success.*\n {2}1 /);
  expect(output.stderr).toBe('');
});

test.each(['', 'up', 'run', 'account', 'kv', 'transfer'])('the help of synod %s fits 80 columns', async (command) => {
  await main(command === '' ? ['--help'] : [command, '--help']);
  expect(output.stdout.split('\n').filter((line) => line.length > 80)).toEqual([]);
});

test.each([
  ['- token: 101\n  writer: 127.0.0.1:8101\n', '--registers'],
  ['[{"token": 101, "writer": "127.0.0.1:8101"}]', '--registers'],
  ['cluster: bank\nservers: []\n', '--config'],
])('%j in place of a transaction file points to %s', async (text, flag) => {
  await writeFile('given.yaml', text);
  expect(await main(['up', 'given.yaml'])).toBe(exitCodes.usage);
  expect(output.stderr).toContain(`${flag} given.yaml`);
});

test.each(['--version', 'version'])('%s prints the version of the package', async (word) => {
  const { version } = JSON.parse(await readFile(new URL('../package.json', import.meta.url), 'utf8')) as {
    version: string;
  };
  expect(await main([word])).toBe(exitCodes.done);
  expect(output).toEqual({ stdout: `${version}\n`, stderr: '' });
});

test.each(['up', 'run'])('%s --help lists every flag', async (command) => {
  expect(await main([command, '--help'])).toBe(exitCodes.done);
  for (const flag of ['--servers <n>', '--config', '--initial', '--short', '--concurrent', '--data']) {
    expect(output.stdout).toContain(flag);
  }
});

describe('what is wrong is said on stderr, ends with 2, and nothing was started', () => {
  test.each([
    [[], /Usage: synod/],
    [['start'], /unknown command 'start'/],
    [['run', '--fast'], /unknown option '--fast'/],
    [['run', 'a.csv', 'b.csv'], /too many arguments/],
    [['run', '--servers', 'five'], /'five' is invalid.*whole number/],
    [['run', '--servers', '-1'], /'-1' is invalid/],
    [['run', '--servers', '0'], /^synod: 0 servers: a cluster has 1 to 99\n$/],
    [['run', '--servers', '9999999'], /^synod: 9999999 servers: a cluster has 1 to 99\n$/],
    [['run', '--initial', '1.5'], /'1.5' is invalid.*whole number from 0/],
    [['run', '--initial', '99999999999999999999'], /^synod: .*18446744073709551615/],
    [['run', '--short', 'wait'], /'wait' is invalid.*queue, reject/],
    [['run', '--config', 'none.yaml'], /^synod: .*none\.yaml/],
    [['run', '--config', 'x', '--servers', '3'], /^synod: --config already defines the servers and balances/],
    [['run', 'none.csv'], /^synod: none\.csv: no such file/],
    [['up', 'bad.csv'], /^synod: bad\.csv: invalid transaction file, nothing was run:\nline 2: S1 transfers to itself/],
  ])('synod %j', async (args, message) => {
    await writeFile('bad.csv', '1,"(S1, S2, 3)","[S1, S2, S3]"\n,"(S1, S1, 3)",\n');
    expect(await main(args)).toBe(exitCodes.usage);
    expect(output.stderr).toMatch(message);
    expect(output.stdout).toBe('');
    expect((await readdir(folder)).sort()).toEqual(['bad.csv']);
  });
});

test('a dump that can not be written is refused before anything starts', async () => {
  expect(await main(['run', '--dump', 'none/dump.json'])).toBe(exitCodes.usage);
  expect(output.stderr).toBe(
    'synod: --dump none/dump.json: the parent directory does not exist; expected a writable file\n',
  );
  expect(await readdir(folder)).toEqual([]);
});

test.each([['run'], ['up'], ['bench', 'register']])(
  '%s: --data that names a file is refused before anything starts',
  async (...command) => {
    await writeFile('data', '');
    expect(await main([...command, '--data', 'data'])).toBe(exitCodes.usage);
    expect(output.stderr).toMatch(/^synod: --data .*data: it is a file or .*; expected a writable directory\n$/);
    expect(await readdir(folder)).toEqual(['data']);
  },
);

describe('--json says on stdout what failed, as one object, beside the message on stderr', () => {
  test.each([
    [['run', '--json', '--fast'], 'invalid_argument', "unknown option '--fast'", exitCodes.usage],
    [['check', '--json'], 'invalid_argument', "missing required argument 'history'", exitCodes.usage],
    [['run', '--json', '--config', 'none.yaml'], 'config', 'none.yaml', exitCodes.usage],
    [['run', '--json', '--dump', 'none/dump.json'], 'invalid_argument', 'none/dump.json', exitCodes.usage],
  ])('synod %j', async (args, code, message, exitCode) => {
    expect(await main(args)).toBe(exitCode);
    expect(JSON.parse(output.stdout)).toEqual({
      error: { code, message: expect.stringContaining(message), definite: true },
    });
    expect(output.stderr).toContain(message);
  });

  test('not where --json is no flag', async () => {
    expect(await main(['check', '--', '--json'])).toBe(exitCodes.usage);
    expect(output.stderr).toBe('synod: --json: no such file; expected a history (JSON lines, EDN or a Jepsen log)\n');
    expect(output.stdout).toBe('');
  });
});
