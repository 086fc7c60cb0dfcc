import { execFile } from 'node:child_process';
import { mkdir, mkdtemp, readFile, realpath, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { afterEach, beforeEach, expect, test } from '@jest/globals';

const synod = fileURLToPath(new URL('../../../bin/synod.js', import.meta.url));

let folder: string;
beforeEach(async () => {
  // On macOS, the temporary folder is behind a link, which the command's working directory does not show.
  folder = await realpath(await mkdtemp(join(tmpdir(), 'synod-playground-')));
});
afterEach(() => rm(folder, { recursive: true, force: true }));

/** The command finds only the programs that a test has put into the folder. */
function playground(args: readonly string[], env: Record<string, string> = {}) {
  const options = { cwd: folder, env: { PATH: folder, HOME: folder, TMPDIR: folder, ...env }, maxBuffer: 2 ** 22 };
  return promisify(execFile)(process.execPath, [synod, 'playground', ...args], options);
}

const program = (name: string, script: string) =>
  writeFile(join(folder, name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });

const isMac = process.platform === 'darwin';
/** The program that opens a file in the browser. */
const opener = isMac ? 'open' : 'xdg-open';
// A Mac always has a display, and no snaps.
const testOnLinux = process.platform === 'linux' ? test : test.skip;

test('it prints the path of one page of less than 1.5 MB, which has the licences of its parts', async () => {
  const { stdout } = await playground([]);
  const page = await readFile(stdout.trimEnd());
  expect(page.length).toBeLessThan(1_500_000);
  expect(page.toString()).toMatch(/^<!doctype html>[^]*default-src 'none'[^]*\nreact-dom\n\nMIT License/);
});

testOnLinux('without a display, it asks the user to open the page (needs Linux)', async () => {
  const { stderr } = await playground([]);
  expect(stderr).toBe('synod: there is no display: open that file in a browser\n');
});

test('--out keeps the page, and the browser gets it as a URL, or on macOS as a path', async () => {
  await program(opener, 'echo "$1" > opened');
  const file = join(folder, 'my #1 page.html');
  expect(await playground(['--out', 'my #1 page.html'], { DISPLAY: ':0' })).toEqual({
    stdout: `${file}\n`,
    stderr: '',
  });
  const opened = isMac ? file : pathToFileURL(file).href;
  expect(await readFile(join(folder, 'opened'), 'utf8')).toBe(`${opened}\n`);
});

test('a failure to open the browser is reported', async () => {
  await program(opener, 'exit 3');
  const { stderr } = await playground([], { DISPLAY: ':0' });
  expect(stderr).toBe(`synod: ${opener} has failed: open that file in a browser\n`);
});

testOnLinux('the page for a browser that is a snap goes where that can read it (needs Linux)', async () => {
  await program('xdg-settings', 'echo firefox_firefox.desktop');
  await mkdir(join(folder, 'snap/firefox/common'), { recursive: true });
  const { stdout } = await playground([], { DISPLAY: ':0' });
  expect(stdout).toContain(join(folder, 'snap/firefox/common/synod-'));
});

test('a file that cannot be written is a mistake in the command', async () => {
  await expect(playground(['--out', 'missing/page.html', '--no-open'])).rejects.toMatchObject({
    code: 2,
    stdout: '',
    stderr: expect.stringMatching(/^synod: .*missing\/page\.html/),
  });
});
