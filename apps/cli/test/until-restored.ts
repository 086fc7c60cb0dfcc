import { expect } from '@jest/globals';
import type { Pty } from '@synod/pty';

/**
 * Waits until a program that a workbench opened has exited with this code and restored the terminal: the normal screen,
 * line mode and echo.
 */
export async function untilRestored(pty: Pty, code: number): Promise<void> {
  await pty.shows(`code ${code}`);
  await pty.until((screen) => / icanon .* echo /.test(screen.join(' ')));
  expect(pty.isAlternate).toBe(false);
  pty.press('\r');
  await pty.exit;
}
