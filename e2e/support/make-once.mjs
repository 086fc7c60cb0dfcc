// Test files run side by side, and several may need the same download or build at the same moment.
import { closeSync, existsSync, mkdirSync, openSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';

/** @type {{ waitForLockSync(descriptor: number): void }} */
const { waitForLockSync } = createRequire(import.meta.url)('fs-native-extensions');

/**
 * Makes a folder, unless it is complete. A second process waits for the first, and an interrupted attempt is discarded.
 *
 * @param {string} folder
 * @param {() => void} make creates and fills it
 */
export function makeOnce(folder, make) {
  const stamp = join(folder, '.built');
  mkdirSync(dirname(folder), { recursive: true });
  const lock = openSync(`${folder}.lock`, 'a');
  try {
    waitForLockSync(lock);
    if (existsSync(stamp)) return;
    rmSync(folder, { recursive: true, force: true });
    make();
    writeFileSync(stamp, '');
  } finally {
    closeSync(lock);
  }
}
