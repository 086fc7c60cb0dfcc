// Programs from conda-forge for the long tier: the newest Node, Kubernetes, actionlint.
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { repository } from '../../tools/build/shipped.mjs';

/** Tests that install from conda-forge are skipped without micromamba. */
export const hasMicromamba = spawnSync('micromamba', ['--version']).status === 0;

/**
 * Installs a package into .nx/conda, unless it is there already. Without a version, this is the newest one.
 *
 * @param {string} spec such as `nodejs` or `nodejs=22`
 * @returns {string} the folder of its programs
 */
export function condaPrograms(spec) {
  const prefix = join(repository, '.nx', 'conda', spec.replaceAll(/[^\w.-]/g, '-'));
  const bin = join(prefix, 'bin');
  if (!existsSync(bin)) {
    execFileSync('micromamba', ['create', '-y', '-q', '-p', prefix, '--override-channels', '-c', 'conda-forge', spec]);
  }
  return bin;
}
