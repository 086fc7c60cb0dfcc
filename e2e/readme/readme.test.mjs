// Follows the README as a reader would. The commands, keys and outputs are taken from its text.
import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { freePorts } from '@synod/cluster';
import { Pty } from '@synod/pty';
import { repository } from '../../tools/build/shipped.mjs';
import { blocks, readme, sectionOf } from './readme-text.mjs';

const read = (path) => readFileSync(join(repository, path), 'utf8');
const manifest = JSON.parse(read('package.json'));
const limitMs = 120_000;

let folder;
let terminal;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'synod-readme-'));
  for (const name of ['apps', 'node_modules']) symlinkSync(join(repository, name), join(folder, name));
});

afterEach(async () => {
  terminal?.press('\u0003'); // lets it stop its servers
  await terminal?.exit;
  terminal = undefined;
  rmSync(folder, { recursive: true });
});

test('the first screen has `npm start` and `npm test` as the only set-up, and the terminal UI', () => {
  const [introduction] = readme.split(/^## /m);
  expect(introduction.split('\n').length).toBeLessThanOrEqual(25);
  expect(
    blocks(introduction, 'sh')
      .join('')
      .match(/^[^#\n]*\w/gm),
  ).toEqual(['npm start', 'npm test']);
  expect(introduction).toContain('(docs/samples/terminal-start.svg)');
});

test(
  '`npm start` shows what the table and the picture of the README promise for both systems',
  async () => {
    const steps = [...sectionOf('Try both systems').matchAll(/^\| `(.+?)` +\| `(.+?)`/gm)];
    expect(steps).toHaveLength(6);
    const [, quit] = /`(\w)` to stop/.exec(readme);
    // Without `prestart`, which would build while other tests run.
    writeFileSync(join(folder, 'package.json'), JSON.stringify({ scripts: { start: manifest.scripts.start } }));
    open('npm start');
    await terminal.shows('5 of 5 up');
    for (const [, command, answer] of steps.slice(0, -1)) await enter(command, answer);
    const picture = read(/!\[.+\]\((.+)\)/.exec(readme)[1]);
    for (const text of ['5 of 5 up', '3 of 3 up', '500 = 425', 'tag 1, behind']) {
      expect(picture).toContain(text);
      await terminal.shows(text);
    }
    const [, lastCommand, value] = steps.at(-1);
    await enter(lastCommand, value);
    await terminal.shows('writes the newer copy back');
    terminal.press(quit);
    expect(await terminal.exit).toMatchObject({ exitCode: 0 });
  },
  limitMs,
);

test(
  '`npm start` plays the sets of test.csv, and writes the results to the output log',
  async () => {
    expect(sectionOf('The bank')).toMatch(/`test\.csv`.*`5`.*`output_<ddmmyyyy_hh_mm>\.log`/);
    writeFileSync(join(folder, 'test.csv'), '1,"(S2, S4, 17)","[S1, S2, S3, S4, S5]"\n');
    writeFileSync(join(folder, 'package.json'), JSON.stringify({ scripts: { start: manifest.scripts.start } }));
    open('npm start');
    await terminal.shows('5 of 5 up');
    await enter('5', 'S2 → S4: 17');
    const log = readdirSync(folder).find((name) => /^output_\d{8}_\d\d_\d\d\.log$/.test(name));
    expect(readFileSync(join(folder, log), 'utf8')).toMatch(/S2 → S4: 17 +local/);
  },
  limitMs,
);

test(
  "the bank's example says which transfers needed consensus",
  async () => {
    symlinkSync(join(repository, 'examples'), join(folder, 'examples'));
    const [program, ...args] = wordsOf(blocks(sectionOf('The bank'), 'sh')[0].trim());
    const { stdout } = await promisify(execFile)(program, args, { cwd: folder });
    expect(stdout).toMatch(/S5 → S1: 50 +local\n.*S1 → S3: 75 +consensus/);
  },
  limitMs,
);

test(
  "the token manager's example starts its three servers, and serves a token while one is silent",
  async () => {
    const ports = await freePorts(3);
    const onFreePorts = (text) => text.replaceAll(/\b810([123])\b/g, (_, digit) => ports[digit - 1]);
    const section = onFreePorts(sectionOf('The token manager'));
    mkdirSync(join(folder, 'examples'));
    writeFileSync(join(folder, 'examples/tokens.yaml'), onFreePorts(read('examples/tokens.yaml')));
    open(blocks(section, 'sh')[0].trim());
    await terminal.shows('3 of 3 up');
    await enter('ReadToken 102', 'final x=15');
    const [silence] = /Silence 127[\d.:]+/.exec(section);
    await enter(silence, 'is silent');
    await enter('WriteToken 101 abc 1 5 25', 'partial x=4');
    await enter('ReadToken 101', 'final x=15');
  },
  limitMs,
);

/** The program and its arguments. `npx` is left out, because it would not pass a signal on. */
function wordsOf(command) {
  return command.replace(/^npx --no-install synod /, 'node apps/cli/bin/synod.js ').split(' ');
}

function open(command) {
  const [program, ...args] = wordsOf(command);
  terminal = new Pty(program, args, { columns: 104, rows: 30, directory: folder, env: { XDG_STATE_HOME: folder } });
}

/** Types a command into the terminal UI, waits for its answer, and closes that. */
async function enter(line, answer) {
  for (const [i, key] of [...line].entries()) {
    terminal.press(key);
    const typed = `: ${line.slice(0, i + 1)}`.trimEnd();
    await terminal.until((screen) => screen.some((row) => row.startsWith(typed)));
  }
  terminal.press('\r');
  await terminal.shows(answer);
  await terminal.shows('✓ done');
  terminal.press('\u001b');
  await terminal.until((screen) => !screen.some((row) => row.includes('Esc closes')));
}
