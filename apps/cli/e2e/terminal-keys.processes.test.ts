// Ctrl-Z and Ctrl-L, under a shell with job control.
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { until } from '@synod/kernel/testing';
import type { Pty } from '@synod/pty';
import { Workbench } from '../test/workbench.js';

const controlZ = '\u001a';
const controlL = '\u000c';

let bench: Workbench;
beforeEach(async () => {
  bench = await Workbench.make();
});
afterEach(() => bench.close());

async function inShell(command: string): Promise<Pty> {
  const pty = await bench.openInteractiveShell({ columns: 80, rows: 24 });
  pty.press(`${command}\r`);
  return pty;
}

async function quit(pty: Pty, keys: string): Promise<void> {
  pty.press(keys);
  await until(() => !bench.files().some((name) => name.startsWith('synod-')), 'the servers and their data are gone');
}

(process.platform === 'linux' ? describe : describe.skip)('on Linux', () => {
  test("Ctrl-Z suspends the bank's screen, the shell gets the keyboard, and fg brings the screen back", async () => {
    const pty = await inShell('synod up --servers 1');
    await pty.shows('1 of 1 up');
    pty.press(controlZ);
    await pty.shows('Stopped');
    expect(pty.isAlternate).toBe(false);
    pty.press('echo $((6 * 7))\r');
    await pty.until((screen) => screen.some((line) => line.trim() === '42'));
    pty.press('fg\r');
    await pty.shows('1 of 1 up');
    pty.press('PrintBalance S1\r');
    await pty.shows('✓ done');
    await quit(pty, 'q');
  });

  test('the line menu takes commands after Ctrl-Z and fg', async () => {
    const pty = await inShell('synod up --servers 1 --plain');
    const prompts = (screen: readonly string[]) => screen.filter((line) => line.trim() === '>').length;
    await pty.until((screen) => prompts(screen) === 1);
    pty.press(controlZ);
    await pty.shows('Stopped');
    pty.press('clear; fg\r');
    await pty.until((screen) => prompts(screen) === 1 && !screen.join().includes('Stopped'));
    pty.press('PrintBalance S1\r');
    await pty.until((screen) => screen.some((line) => /^ +S1 +100 +S1/.test(line)));
    await quit(pty, '\u0003');
  });

  test("Ctrl-Z does nothing on a store's screen, whose help does not offer it", async () => {
    const pty = await inShell('synod up --kv --servers 1 --client-port 0');
    await pty.shows('1 of 1 up');
    pty.press(`${controlZ}?`);
    await pty.shows('Help');
    expect(pty.isAlternate).toBe(true);
    expect(pty.screen.join()).not.toContain('Ctrl-Z');
    await quit(pty, 'q');
  });

  test('Ctrl-L removes what another program has written on the screen', async () => {
    const pty = await inShell('tty > terminal; synod up --servers 1');
    await pty.shows('1 of 1 up');
    // The row of the tabs does not change by itself, so nothing else repairs it.
    await bench.write(bench.read('terminal').trim(), '\u001b7\u001b[2;1HINTRUDER\u001b8');
    await pty.shows('INTRUDER');
    pty.press(controlL);
    await pty.until((screen) => screen.join().includes('1 of 1 up') && !screen.join().includes('INTRUDER'));
    await quit(pty, 'q');
  });
});
