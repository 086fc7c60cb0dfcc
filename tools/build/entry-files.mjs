// The files in dist/ that make `@synod/<name>` available as `synod/<name>`. In a clone they lead to the workspaces, because
// Node resolves a package's own name. In the tarball they lead to the copies in dist/node_modules.
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join, posix } from 'node:path';
import { shippedWorkspaces } from './shipped.mjs';

const addonFiles = 'addon-files.cjs';
const workspaces = shippedWorkspaces();

/**
 * Writes `<name>.js` and `<name>.d.ts` for each entry point.
 *
 * @param {string} dist
 */
export function writeEntryFiles(dist) {
  write(join(dist, addonFiles), readFileSync(new URL(addonFiles, import.meta.url), 'utf8'));
  for (const { manifest, entryPoints } of workspaces) {
    const mayLoadAddons = usesStorage(manifest.name);
    for (const entryPoint of entryPoints) {
      const exported = `export * from '@synod/${entryPoint}';\n`;
      const imported = mayLoadAddons ? `import '${pathToAddonFiles(entryPoint)}';\n` : '';
      write(join(dist, `${entryPoint}.js`), imported + exported);
      write(join(dist, `${entryPoint}.d.ts`), exported);
    }
  }
}

/**
 * Whether a workspace is the one with the addons, or depends on it.
 *
 * @param {string} name
 * @returns {boolean}
 */
export function usesStorage(name) {
  if (name === '@synod/storage') return true;
  const workspace = workspaces.find(({ manifest }) => manifest.name === name);
  return Object.keys(workspace?.manifest.dependencies ?? {}).some(usesStorage);
}

/** @param {string} entryPoint */
export function pathToAddonFiles(entryPoint) {
  return `./${posix.relative(posix.dirname(entryPoint), addonFiles)}`;
}

/**
 * @param {string} file
 * @param {string} text
 */
function write(file, text) {
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, text);
}
