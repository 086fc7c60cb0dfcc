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
  if (!existsSync(folder)) {
    process.stderr.write(`Installing ${name} ${version} with npm.\n`);
    // Under Jest, the certificates of a private registry are in another variable (tools/jest/command.mjs).
    const certificates = process.env['CA_CERTS_FOR_NPM'] ?? process.env['NODE_EXTRA_CA_CERTS'];
    const env = { ...process.env, NODE_EXTRA_CA_CERTS: certificates };
    await run('npm', ['install', '--prefix', prefix, '--ignore-scripts', `${name}@${version}`], env);
  }
  return createRequire(import.meta.url)(folder);
}
