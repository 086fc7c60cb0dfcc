// What the suites of one run share is made once, before the first of them starts.
import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { repository } from '../../tools/build/shipped.mjs';
import { filesOf } from '../../tools/jest/suites.mjs';
import { buildRelease } from '../releases/build.mjs';
import { builtReleases } from '../releases/releases.mjs';
import { packCopy } from './checkouts.mjs';

/**
 * Packs the tarball and builds the releases, if these suites need them. `packRoot` finds the tarball by SYNOD_TARBALL.
 *
 * @param {string[]} suites
 */
export function prepare(suites) {
  if (suites.some(installsTarball)) {
    console.log('packing the tarball');
    const folder = join(repository, '.nx', 'tarball');
    mkdirSync(folder, { recursive: true });
    process.env['SYNOD_TARBALL'] = packCopy(folder);
  }
  if (!suites.includes('releases')) return;
  for (const release of builtReleases) {
    console.log(`preparing the release ${release}`);
    buildRelease(release);
  }
}

/** @param {string} suite */
function installsTarball(suite) {
  return filesOf(suite).some((file) => readFileSync(join(repository, file), 'utf8').includes('packRoot('));
}
