import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { repository } from '../../tools/build/shipped.mjs';
import { npmIn } from '../support/checkouts.mjs';
import { makeOnce } from '../support/make-once.mjs';

/**
 * Installs and builds a released commit in .nx/releases, unless that is done already.
 *
 * @param {string} commit
 * @returns {string} its folder
 */
export function buildRelease(commit) {
  const folder = join(repository, '.nx', 'releases', commit);
  makeOnce(folder, () => build(commit, folder));
  return folder;
}

/**
 * @param {string} commit
 * @param {string} folder
 */
function build(commit, folder) {
  mkdirSync(folder);
  const archive = execFileSync('git', ['archive', commit], { cwd: repository, maxBuffer: 2 ** 28 });
  execFileSync('tar', ['-x'], { cwd: folder, input: archive });
  npmIn(folder, 'ci', '--prefer-offline');
  // Releases up to 0.7.0 have one TypeScript project at the root. Later ones build only with Nx.
  if (existsSync(join(folder, 'tsconfig.json'))) {
    npmIn(folder, 'run', 'codegen', '--workspaces', '--if-present');
    npmIn(folder, 'exec', '--', 'tsc', '-b', '--noCheck');
    // Releases up to 0.6.0 lack this step.
    const joinModules = join(folder, 'tools', 'build', 'join-modules.mjs');
    if (existsSync(joinModules)) execFileSync(process.execPath, [joinModules]);
  } else {
    npmIn(folder, 'run', 'build');
  }
}
