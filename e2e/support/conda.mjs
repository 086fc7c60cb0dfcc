// Programs from conda-forge for the long tier: the newest Node, Node for Windows, Kubernetes, actionlint, Traefik.
import { execFileSync, spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { repository } from '../../tools/build/shipped.mjs';
import { makeOnce } from './make-once.mjs';

/** Tests that install from conda-forge are skipped without micromamba. */
export const hasMicromamba = spawnSync('micromamba', ['--version']).status === 0;

/**
 * Installs a package into .nx/conda, unless it is there already. Without a version, this is the newest one.
 *
 * @param {string} spec such as `nodejs` or `nodejs=26.1`
 * @returns {string} the folder of its programs
 */
export function condaPrograms(spec) {
  const prefix = prefixOf(spec);
  makeOnce(prefix, () => install(spec, prefix));
  return join(prefix, 'bin');
}

/**
 * Like `condaPrograms`, for the Windows build of Node.
 *
 * @param {number} major its version
 * @returns {string} the path of node.exe
 */
export function condaWindowsNode(major) {
  const spec = `nodejs=${major}`;
  const prefix = prefixOf(`win-64-${spec}`);
  makeOnce(prefix, () => install(spec, prefix, ['--platform', 'win-64']));
  return join(prefix, 'node.exe');
}

/** @param {string} name */
function prefixOf(name) {
  return join(repository, '.nx', 'conda', name.replaceAll(/[^\w.-]/g, '-'));
}

/**
 * @param {string} spec
 * @param {string} prefix
 * @param {string[]} options of micromamba
 */
function install(spec, prefix, options = []) {
  const channel = ['--override-channels', '-c', 'conda-forge'];
  execFileSync('micromamba', ['create', '-y', '-q', '-p', prefix, ...channel, ...options, spec]);
}
