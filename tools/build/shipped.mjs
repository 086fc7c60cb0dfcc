// The workspaces that the root package `synod` carries.
import { existsSync, readdirSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

export const repository = realpathSync(fileURLToPath(new URL('../..', import.meta.url)));

/** Only tests use the first, which would bring a native terminal library along. The second ships as a file of the command. */
const leftOut = ['@synod/pty', '@synod/playground'];

/**
 * @typedef {{ name: string, exports: Record<string, string | object>, dependencies?: Record<string, string>,
 *   bin?: Record<string, string> }} Manifest
 * @returns {{ folder: string, manifest: Manifest, entryPoints: string[] }[]} entry points such as `kernel/testing`
 */
export function shippedWorkspaces() {
  return ['packages', 'apps']
    .flatMap((parent) => readdirSync(join(repository, parent)).map((name) => join(repository, parent, name)))
    .filter((folder) => existsSync(join(folder, 'package.json')))
    .map((folder) => {
      /** @type {Manifest} */
      const manifest = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));
      // Exports without conditions are files, such as package.json and workers. Internal ones serve other workspaces.
      const paths = Object.keys(manifest.exports).filter(
        (path) => typeof manifest.exports[path] !== 'string' && !path.startsWith('./internal/'),
      );
      return {
        folder,
        manifest,
        entryPoints: paths.map((path) => manifest.name.replace('@synod/', '') + path.slice(1)),
      };
    })
    .filter(({ manifest }) => !leftOut.includes(manifest.name));
}

/**
 * The files at or below a path, if it exists. All paths are relative to the repository, and have forward slashes.
 *
 * @param {string} path
 * @returns {string[]}
 */
export function filesAt(path) {
  const found = statSync(join(repository, path), { throwIfNoEntry: false });
  if (!found) return [];
  if (!found.isDirectory()) return [path];
  return readdirSync(join(repository, path)).flatMap((name) => filesAt(`${path}/${name}`));
}
