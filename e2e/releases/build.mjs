import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { repository } from '../../tools/build/shipped.mjs';

/**
 * Installs and builds a released commit in .nx/releases, unless that is done already.
 *
 * @param {string} commit
 * @returns {string} its folder
 */
export function buildRelease(commit) {
  const folder = join(repository, '.nx', 'releases', commit);
  const stamp = join(folder, '.built');
  if (existsSync(stamp)) return folder;
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { recursive: true });
  const archive = execFileSync('git', ['archive', commit], { cwd: repository, maxBuffer: 2 ** 28 });
  execFileSync('tar', ['-x'], { cwd: folder, input: archive });
  // The npm that runs this test names today's checkout as its prefix.
  const env = {
    ...process.env,
    npm_config_local_prefix: undefined,
    NODE_EXTRA_CA_CERTS: process.env['CA_CERTS_FOR_NPM'],
    NX_WORKSPACE_ROOT_PATH: folder,
  };
  const npm = (/** @type {string[]} */ ...args) => execFileSync('npm', args, { cwd: folder, env, stdio: 'pipe' });
  npm('ci', '--prefer-offline');
  // Releases up to 0.7.0 have one TypeScript project at the root. Later ones build only with Nx.
  if (existsSync(join(folder, 'tsconfig.json'))) {
    npm('run', 'codegen', '--workspaces', '--if-present');
    npm('exec', '--', 'tsc', '-b', '--noCheck');
    // Releases up to 0.6.0 lack this step.
    const joinModules = join(folder, 'tools', 'build', 'join-modules.mjs');
    if (existsSync(joinModules)) execFileSync(process.execPath, [joinModules]);
  } else {
    npm('run', 'build');
  }
  writeFileSync(stamp, '');
  return folder;
}
