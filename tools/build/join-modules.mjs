// `node tools/build/join-modules.mjs`, after `tsc`: joins the modules of each package into a few files, because Node
// takes longer to find, read and link a small module than to run it.
//
// A package takes part if `tsc` writes its modules to dist/modules. Each entry point keeps its path in dist, and loads the
// same code as before. What several entry points share goes to dist/chunks, so each module still exists once.
import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { isAbsolute, join, sep } from 'node:path';
import { rollup } from 'rollup';
import { shippedWorkspaces } from './shipped.mjs';

for (const { folder, manifest } of shippedWorkspaces()) {
  const { compilerOptions } = JSON.parse(readFileSync(join(folder, 'tsconfig.json'), 'utf8'));
  if (compilerOptions.outDir === 'dist/modules') await joinIfChanged(folder, manifest);
}

/**
 * @param {string} folder
 * @param {import('./shipped.mjs').Manifest} manifest
 */
async function joinIfChanged(folder, manifest) {
  const dist = join(folder, 'dist');
  const modules = join(dist, 'modules');
  // The build of one workspace compiles only what that needs.
  if (!existsSync(modules)) return;
  const entries = entriesOf(folder, manifest);
  const stampFile = join(modules, '.joined');
  const stamp = stampOf(modules, entries);
  if (existsSync(stampFile) && readFileSync(stampFile, 'utf8') === stamp) return;
  rmSync(stampFile, { force: true });
  const written = await writeJoined(dist, entries);
  removeOldCode(dist, written);
  writeFileSync(stampFile, stamp);
}

/**
 * A hash of all that decides the result. Programs may be loading the joined files, so they are not rewritten without need.
 *
 * @param {string} modules
 * @param {string[]} entries
 */
function stampOf(modules, entries) {
  const hash = createHash('sha256');
  hash.update(readFileSync(new URL(import.meta.url)));
  hash.update(entries.join());
  for (const file of filesIn(modules).filter(isCode)) hash.update(readFileSync(join(modules, file)));
  return hash.digest('hex');
}

/**
 * @param {string} folder
 * @param {import('./shipped.mjs').Manifest} manifest
 * @returns {string[]} the modules that the package exports, such as `testing/index`
 */
function entriesOf(folder, manifest) {
  const targets = Object.values(manifest.exports).flatMap((target) =>
    typeof target === 'string' ? [target] : Object.values(target),
  );
  const patterns = targets.map((target) => new RegExp(`^${target.replaceAll('.', '\\.').replace('*', '.+')}$`));
  // The sources are listed, because `tsc` leaves the module of a deleted source behind.
  return filesIn(join(folder, 'src'))
    .filter((file) => file.endsWith('.ts') && !/\.(test|d)\.ts$/.test(file))
    .map((file) => file.replace(/\.ts$/, ''))
    .filter((name) => patterns.some((pattern) => pattern.test(`./dist/${name}.js`)));
}

/**
 * @param {string} dist
 * @param {string[]} entries
 * @returns {Promise<string[]>} the written files, relative to `dist`
 */
async function writeJoined(dist, entries) {
  const build = await rollup({
    input: Object.fromEntries(entries.map((name) => [name, join(dist, 'modules', `${name}.js`)])),
    external: (specifier) => !specifier.startsWith('.') && !isAbsolute(specifier),
    // Most tests run the sources, so the joined code must be the same code.
    treeshake: false,
    plugins: [{ name: 'source-maps', load: readWithMap }],
    onwarn(warning) {
      // An entry point may have only types.
      if (warning.code !== 'EMPTY_BUNDLE') throw new Error(warning.message);
    },
  });
  const { output } = await build.write({
    dir: dist,
    // Names must not change with the content: a process may import a chunk after a deploy has replaced the package.
    chunkFileNames: 'chunks/[name].js',
    minifyInternalExports: false,
    hoistTransitiveImports: false,
    generatedCode: 'es2015',
    sourcemap: true,
    sourcemapExcludeSources: true,
  });
  await build.close();
  return output.map(({ fileName }) => fileName);
}

/** @param {string} file */
function readWithMap(file) {
  return { code: readFileSync(file, 'utf8'), map: readFileSync(`${file}.map`, 'utf8') };
}

/**
 * Removes what earlier builds have joined, which would otherwise be packed.
 *
 * @param {string} dist
 * @param {string[]} written
 */
function removeOldCode(dist, written) {
  for (const file of filesIn(dist)) {
    const isJoinedCode = isCode(file) && !file.startsWith('modules/');
    if (isJoinedCode && !written.includes(file)) rmSync(join(dist, file));
  }
}

/** @param {string} folder */
function filesIn(folder) {
  const paths = readdirSync(folder, { recursive: true, encoding: 'utf8' });
  return paths.map((path) => path.replaceAll(sep, '/')).sort();
}

/** @param {string} file */
function isCode(file) {
  return /\.js(\.map)?$/.test(file);
}
