// `Pty` only imitates XTerm, so this looks at the real one, on a virtual display.
import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { until } from '@synod/kernel/testing';
import { temporaryDirectory } from '../../../packages/kernel/test/temporary-directory.js';

const program = fileURLToPath(new URL('../test/printed-screen.mjs', import.meta.url));
const isInstalled = ['xterm', 'Xvfb'].every((name) => !spawnSync(name, ['-help']).error);

let folder: string;
const children: ChildProcess[] = [];
beforeEach(() => {
  folder = temporaryDirectory();
});
afterEach(async () => {
  for (const child of children.splice(0).toReversed()) {
    if (child.kill()) await once(child, 'exit');
  }
});

function start(command: string, args: readonly string[], env = {}): ChildProcess {
  const child = spawn(command, args, {
    cwd: folder,
    stdio: ['ignore', 'pipe', 'ignore'],
    env: { ...process.env, HOME: folder, ...env },
  });
  children.push(child);
  return child;
}

/** The rows that XTerm shows after the view has changed. */
async function screenOfXterm(...flags: readonly string[]): Promise<string[]> {
  const server = start('Xvfb', ['-displayfd', '1', '-nolisten', 'tcp']);
  const [display] = (await once(server.stdout!, 'data')) as [Buffer];
  const settings = ['printerCommand: cat > part && mv part screen', 'printAttributes: 0', 'printerAutoClose: true'];
  const resources = settings.flatMap((setting) => ['-xrm', `XTerm*${setting}`]);
  const env = { DISPLAY: `:${String(display).trim()}`, LC_ALL: 'C.UTF-8' };
  start('xterm', ['-u8', '-geometry', '80x24', ...flags, ...resources, '-e', process.execPath, program], env);
  const printed = join(folder, 'screen');
  await until(() => existsSync(printed));
  const text = readFileSync(printed, 'utf8').replace(/[\ufeff\uffff]/g, '');
  return text.split(/\r?\n/).map((row) => row.trimEnd());
}

(isInstalled ? test : test.skip)(
  'XTerm keeps the right borders, and with wide borders every row keeps its place (needs xterm and Xvfb)',
  async () => {
    const screen = await screenOfXterm();
    expect(screen[1]).toContain('[l Ledger');
    const framed = screen.filter((row) => /^[╭│╰]/.test(row));
    expect(framed.length).toBeGreaterThan(10);
    expect(framed.filter((row) => !/.[╮│╯]$/.test(row))).toEqual([]);

    rmSync(join(folder, 'screen'));
    const wide = await screenOfXterm('-cjk_width');
    const beginnings = (rows: readonly string[]) => rows.map((row) => row.slice(0, 8).trimEnd());
    expect(beginnings(wide)).toEqual(beginnings(screen));
  },
);
