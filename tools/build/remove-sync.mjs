// The build's copy of `removeSync` in packages/storage/src/portable-files.ts, which is not built yet when this runs.
import { lstatSync, readdirSync, rmdirSync, unlinkSync } from 'node:fs';
import { join } from 'node:path';

/**
 * Removes a file, a link, or a folder with its contents, unless it is absent. On Windows, from Node 23 to 24.13.0,
 * `rmSync` silently removes nothing below a folder such as `José`.
 *
 * @param {string} path
 * @returns {void}
 */
export function removeSync(path) {
  try {
    if (!lstatSync(path).isDirectory()) return unlinkSync(path);
    for (const name of readdirSync(path)) removeSync(join(path, name));
    rmdirSync(path);
  } catch (error) {
    if (/** @type {NodeJS.ErrnoException} */ (error).code !== 'ENOENT') throw error;
  }
}
