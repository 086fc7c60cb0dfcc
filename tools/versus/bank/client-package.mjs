import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { run } from '../processes.mjs';

/**
 * Loads a rival's client, which is installed into .nx/clients at first need. As a dependency of the workspace, it would
 * slow down every first `npm start`.
 *
 * @param {string} name
 * @param {string} version
 * @returns {Promise<any>}
 */
export async function clientPackage(name, version) {
  const prefix = fileURLToPath(new URL(`../../../.nx/clients/${name}-${version}`, import.meta.url));
  const folder = join(prefix, 'node_modules', name);
  if (!existsSync(folder)) await run('npm', ['install', '--prefix', prefix, '--ignore-scripts', `${name}@${version}`]);
  return createRequire(import.meta.url)(folder);
}
