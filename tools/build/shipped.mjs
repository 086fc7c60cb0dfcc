// The workspaces that are published, and that the root package `synod` carries: all but the private ones.
import { existsSync, readdirSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';

export const repository = realpathSync(fileURLToPath(new URL('../..', import.meta.url)));

/**
 * @typedef {{ name: string, exports: Record<string, string | object>, dependencies?: Record<string, string>,
 *   bin?: Record<string, string>, private?: boolean }} Manifest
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
    .filter(({ manifest }) => !manifest.private);
}

/**
 * Where `npm run stage` puts its copy of a workspace.
 *
 * @param {string} folder
 */
export function stagedFolderOf(folder) {
  return join(repository, '.nx', 'packages', basename(folder));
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
