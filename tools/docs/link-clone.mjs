import { copyFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { repository } from '../build/shipped.mjs';

/**
 * Makes a program in a temporary folder find `synod/…` as one in the clone does: by the package's own name.
 *
 * @param {string} folder
 */
export function linkClone(folder) {
  copyFileSync(join(repository, 'package.json'), join(folder, 'package.json'));
  symlinkSync(join(repository, 'dist'), join(folder, 'dist'));
}
