// Copies of the checkout, and npm in them. Packing replaces `dist` and some pages, which other tests read, so no test
// packs the checkout itself.
import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { repository } from '../../tools/build/shipped.mjs';

/**
 * Copies the checkout's files as they are now, committed or not, without those that git ignores.
 *
 * @param {string} target
 */
export function copyCheckout(target) {
  const args = ['ls-files', '-z', '--cached', '--others', '--exclude-standard'];
  const files = execFileSync('git', args, { cwd: repository, encoding: 'utf8' }).split('\0');
  for (const file of files) {
    if (file && existsSync(join(repository, file))) cpSync(join(repository, file), join(target, file));
  }
}

/**
 * Packs today's files.
 *
 * @param {string} destination a folder
 * @returns {string} the tarball's path
 */
export function packCopy(destination) {
  const copy = mkdtempSync(join(tmpdir(), 'synod-copy-'));
  try {
    copyCheckout(copy);
    return pack(copy, destination);
  } finally {
    rmSync(copy, { recursive: true });
  }
}

/**
 * Packs a folder that has the files of today or of a release.
 *
 * @param {string} checkout
 * @param {string} destination a folder
 * @returns {string} the tarball's path
 */
export function pack(checkout, destination) {
  const printed = npmIn(checkout, 'pack', '--pack-destination', destination);
  const name = printed.trim().split('\n').at(-1) ?? '';
  return join(destination, name);
}

/**
 * Runs npm in another checkout than this one, and returns what it printed.
 *
 * @param {string} checkout
 * @param {string[]} args
 */
export function npmIn(checkout, ...args) {
  const env = {
    ...process.env,
    // The npm that runs the tests names this checkout as its prefix.
    npm_config_local_prefix: undefined,
    NX_WORKSPACE_ROOT_PATH: checkout,
    ...registryCertificates,
  };
  return execFileSync('npm', args, { cwd: checkout, env, stdio: 'pipe', encoding: 'utf8', maxBuffer: 2 ** 26 });
}

/** Tests run without this variable (tools/jest/command.mjs). Whatever may start npm needs it back, for a private CA. */
export const registryCertificates = {
  NODE_EXTRA_CA_CERTS: process.env['CA_CERTS_FOR_NPM'] ?? process.env['NODE_EXTRA_CA_CERTS'],
};
