// The scripts of `synod completion` in real shells: each test types a line on a terminal, and presses Tab and Enter.
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, beforeAll, describe, expect, test } from '@jest/globals';
import { Pty } from '@synod/pty';
import { temporaryDirectory } from '../../../packages/kernel/test/temporary-directory.js';

interface Installation {
  readonly name: string;
  readonly shell: string;
  /** These keep the shell from reading the user's settings. */
  readonly flags: readonly string[];
  /** Loads the script, which is in `~/_synod`. */
  readonly load: string;
}

const synod = fileURLToPath(new URL('../bin/synod.js', import.meta.url));
const compinit = 'autoload -U compinit; compinit -u';
const installations: readonly Installation[] = [
  { name: 'bash', shell: 'bash', flags: ['--norc'], load: 'source ~/_synod' },
  { name: 'zsh', shell: 'zsh', flags: ['-f'], load: `${compinit}; source ~/_synod` },
  { name: 'zsh, through fpath', shell: 'zsh', flags: ['-f'], load: `fpath+=(~); ${compinit}` },
  { name: 'fish', shell: 'fish', flags: ['--no-config', '--private'], load: 'source ~/_synod' },
];

/** Stands in for `synod`, and prints its last argument. It drops the `/` or `=` that only some shells append. */
const standIn = `#!/bin/sh
for last; do :; done
echo "last word: <\${last%[/=]}>"
`;

const cases: [what: string, typed: string, lastWord: string][] = [
  ['a command', 'tok', 'token'],
  ['a subcommand', 'token wr', 'write'],
  ['a nested command after help', 'help token wr', 'write'],
  ['a flag of the program', '--vers', '--version'],
  ['a flag of a subcommand', 'token write --id 101 --mi', '--mid'],
  ['a TLS flag', 'kv get greeting --cer', '--cert'],
  ['a choice of a flag', 'run --short rej', 'reject'],
  ['a choice after an equals sign', 'run --short=rej', '--short=reject'],
  ['a choice of an argument', 'completion fi', 'fish'],
  ['an argument after a switch and an address', 'bench --json --connect 127.0.0.1:7001 reg', 'register'],
  ['an argument after a flag with an equals sign', 'bench --seconds=5 led', 'ledger'],
  ['an action of kv jobs', 'kv jobs pau', 'pause'],
  ['no action in the place of a job', 'kv jobs pause res', 'res'],
  ['a file as an argument', 'run pay', 'payments.csv'],
  ['a file whose name has a space', 'run two', 'two words.csv'],
  ['a second file', 'check two\\ words.csv pay', 'payments.csv'],
  ['a file for a flag', 'status --config sto', 'store.yaml'],
  ['a file after an equals sign', 'status --config=sto', '--config=store.yaml'],
  ['only a directory for --data', 'up --data dis', 'disks'],
  ['no file for a key', 'kv get pay', 'pay'],
  ['no file for a number', 'run --servers pay', 'pay'],
  ['no flag of another command', 'kv get --keys-o', '--keys-o'],
  ['no flag after two dashes', 'kv get -- --cer', '--cer'],
  ['no choice for an argument that was given', 'bench kv led', 'led'],
];

describe.each(installations)('$name', ({ shell, flags, load }) => {
  // Many machines lack zsh or fish, so the tests of a shell are skipped if it is not installed.
  const testInShell = spawnSync(shell, ['--version']).error ? test.skip : test;
  let home: string;
  let terminal: Pty | undefined;

  beforeAll(async () => {
    home = temporaryDirectory();
    const script = execFileSync(process.execPath, [synod, 'completion', shell]);
    await writeFile(join(home, '_synod'), script);
    await writeFile(join(home, 'synod'), standIn, { mode: 0o755 });
    await mkdir(join(home, 'disks'));
    for (const name of ['payments.csv', 'two words.csv', 'store.yaml', 'discounts.csv']) {
      await writeFile(join(home, name), '');
    }
  });
  afterEach(() => terminal?.kill());

  testInShell.each(cases)('completes %s', async (_, typed, lastWord) => {
    const env = {
      HOME: home,
      PATH: `${home}:${process.env['PATH']}`,
      XDG_CONFIG_HOME: home,
      XDG_DATA_HOME: home,
      ZDOTDIR: home,
    };
    terminal = new Pty(shell, [...flags], { columns: 140, rows: 40, directory: home, env });
    terminal.press(`${load}; printf 'script %s\\n' loaded\r`);
    await terminal.shows('script loaded');
    terminal.press(`synod ${typed}\t\r`);
    await terminal.shows('last word: <');
    expect(terminal.screen).toContain(`last word: <${lastWord}>`);
  });
});

test('an unknown shell is refused with the names of the known ones', () => {
  const { status, stdout, stderr } = spawnSync(process.execPath, [synod, 'completion', 'csh'], { encoding: 'utf8' });
  expect({ status, stdout }).toEqual({ status: 2, stdout: '' });
  expect(stderr).toContain('bash, zsh, fish');
});
