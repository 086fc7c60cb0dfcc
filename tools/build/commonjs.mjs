// Adds to the package `synod` what CommonJS toolchains need. Node and bundlers do not load this code: the conditions
// `module-sync` and `module` give their `require` the ES modules, so that a program has one copy of each class.
import { readFileSync, writeFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { build } from 'esbuild';
import { pathToAddonFiles, usesStorage } from './entry-files.mjs';
import { repository, shippedWorkspaces } from './shipped.mjs';

/** The workspaces that also load where `require` cannot load an ES module, as in Jest. */
const bundledWorkspaces = ['@synod/kv', '@synod/replica', '@synod/client', '@synod/kernel'];
const bundleFile = 'commonjs-bundle.cjs';

/**
 * Writes the bundle, and `<name>.cjs` and `<name>.d.cts` for each entry point.
 *
 * @param {string} dist the package's folder, which already holds the ES modules
 */
export async function addCommonJs(dist) {
  const bundled = [];
  for (const { manifest, entryPoints } of shippedWorkspaces()) {
    const isBundled = bundledWorkspaces.includes(manifest.name);
    if (isBundled) bundled.push(...entryPoints);
    for (const entryPoint of entryPoints) {
      const required = usesStorage(manifest.name) ? `require('${pathToAddonFiles(entryPoint)}');\n` : '';
      const exported = isBundled ? fromBundle(entryPoint) : fromEsModule(entryPoint);
      writeFileSync(join(dist, `${entryPoint}.cjs`), required + exported);
      writeFileSync(join(dist, `${entryPoint}.d.cts`), declarations(entryPoint));
    }
    const manifestFile = join(dist, 'node_modules', manifest.name, 'package.json');
    writeFileSync(manifestFile, `${JSON.stringify({ ...manifest, ...typesForNode10(manifest) }, null, 2)}\n`);
  }
  await writeBundle(dist, bundled);
}

/**
 * All entry points are in one bundle, so they share their classes. A module in it runs only when it is first needed.
 *
 * @param {string} dist
 * @param {string[]} entryPoints
 */
async function writeBundle(dist, entryPoints) {
  const { dependencies } = JSON.parse(readFileSync(join(repository, 'package.json'), 'utf8'));
  const loaders = entryPoints.map((name) => `exports['${name}'] = () => require('@synod/${name}');`);
  await build({
    stdin: { contents: ["'use strict';", ...loaders].join('\n'), resolveDir: dist },
    absWorkingDir: dist,
    outfile: bundleFile,
    bundle: true,
    platform: 'node',
    format: 'cjs',
    external: Object.keys(dependencies),
    keepNames: true,
    // Jest has `import()` only behind a flag of Node, so it becomes `require`.
    supported: { 'dynamic-import': false },
    logOverride: { 'empty-import-meta': 'error' },
  });
}

/**
 * The exports are copied, because `jest.spyOn` cannot replace the bundle's getters.
 *
 * @param {string} entryPoint
 */
function fromBundle(entryPoint) {
  const bundle = posix.relative(posix.dirname(entryPoint), bundleFile);
  return `Object.defineProperty(exports, '__esModule', { value: true });
Object.assign(exports, require('./${bundle}')['${entryPoint}']());
`;
}

/** @param {string} entryPoint */
function fromEsModule(entryPoint) {
  return `module.exports = require('@synod/${entryPoint}');\n`;
}

/**
 * Re-exports the ES module's types. In a copy of them, a class with private members would be a different type.
 *
 * @param {string} entryPoint
 */
function declarations(entryPoint) {
  return `// @ts-ignore Under \`node16\`, TypeScript objects to an ES module here, but still reads its types.
export * from '@synod/${entryPoint}';
`;
}

/**
 * The fields by which TypeScript's `node10` finds the types of a workspace. It does not read `exports`.
 *
 * @param {import('./shipped.mjs').Manifest} manifest
 */
function typesForNode10(manifest) {
  /** @type {Record<string, unknown[]>} */
  const paths = {};
  for (const [path, target] of Object.entries(manifest.exports)) {
    if (typeof target === 'string' || !('types' in target)) continue;
    paths[path === '.' ? 'index' : posix.normalize(path)] = [target.types];
  }
  return { typesVersions: { '*': paths } };
}
