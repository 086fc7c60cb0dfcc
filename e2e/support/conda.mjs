// Programs from conda-forge for the long tier: the newest Node, Node for Windows, Kubernetes, actionlint, Traefik.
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
  const prefix = prefixOf(spec);
  const bin = join(prefix, 'bin');
  if (!existsSync(bin)) install(spec, prefix);
  return bin;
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
  const program = join(prefix, 'node.exe');
  if (!existsSync(program)) install(spec, prefix, ['--platform', 'win-64']);
  return program;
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
