// Joins the modules of a package into a few files, because Node takes longer to find, read and link a small module than
// to run it. Each entry point keeps its path in dist. What several entry points share goes to dist/chunks, so each module
// still exists once.
import { readdirSync, readFileSync } from 'node:fs';
import { basename, isAbsolute, join, sep } from 'node:path';
import { rollup } from 'rollup';

/**
 * By default there is a chunk for each combination of entry points that share code, and the start of a store would open
 * dozens. So each of these modules gets one chunk with all that it imports, except for what an earlier one has taken.
 * Whoever needs a part of such a chunk loads all of it, so none of them may import grpc-js, and the light ones come first.
 *
 * @type {Readonly<Record<string, readonly string[]>>}
 */
const wholeChunks = {
  kv: [
    'machine',
    'index',
    'client/remote/remote-backend',
    'client/remote/channel',
    'shared/open-shared',
    'server/etcd-services',
    'server/start-node',
    'shared/owner-sockets',
  ],
  replica: ['check-options', 'node/driver', 'index'],
  rpc: ['errors/wire-errors', 'etcd', 'server-parts'],
};

/** @param {string} folder of a package, whose modules `tsc` has written to dist/modules */
export async function joinModules(folder) {
  const dist = join(folder, 'dist');
  const entries = entriesOf(folder);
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
  const wholes = (wholeChunks[basename(folder)] ?? []).map((name) => join(dist, 'modules', `${name}.js`));
  await build.write({
    dir: dist,
    // Names must not change with the content: a process may import a chunk after a deploy has replaced the package.
    chunkFileNames: 'chunks/[name].js',
    manualChunks(module, { getModuleInfo }) {
      const whole = wholes.find((first) => modulesLoadedBy(first, getModuleInfo).has(module));
      return whole === undefined ? undefined : basename(whole, '.js');
    },
    minifyInternalExports: false,
    hoistTransitiveImports: false,
    generatedCode: 'es2015',
    sourcemap: true,
    sourcemapExcludeSources: true,
  });
  await build.close();
}

/** @param {string} first @param {import('rollup').GetModuleInfo} infoOf */
function modulesLoadedBy(first, infoOf) {
  const modules = new Set([first]);
  // The loop also visits what it adds.
  for (const module of modules) infoOf(module)?.importedIds.forEach((imported) => modules.add(imported));
  return modules;
}

/**
 * @param {string} folder
 * @returns {string[]} the modules that the package exports, such as `testing/index`
 */
function entriesOf(folder) {
  /** @type {import('./shipped.mjs').Manifest} */
  const manifest = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));
  const targets = Object.values(manifest.exports).flatMap((target) =>
    typeof target === 'string' ? [target] : Object.values(target),
  );
  const patterns = targets.map((target) => new RegExp(`^${target.replaceAll('.', '\\.').replace('*', '.+')}$`));
  return readdirSync(join(folder, 'dist', 'modules'), { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith('.js'))
    .map((file) => file.replaceAll(sep, '/'))
    .sort()
    .filter((file) => patterns.some((pattern) => pattern.test(`./dist/${file}`)))
    .map((file) => file.replace(/\.js$/, ''));
}

/** @param {string} file */
function readWithMap(file) {
  return { code: readFileSync(file, 'utf8'), map: readFileSync(`${file}.map`, 'utf8') };
}
