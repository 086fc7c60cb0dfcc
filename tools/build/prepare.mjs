// The `prepare` and `prepack` script: builds the workspaces and copies them into dist/, the content of the package `synod`.
// Each goes to dist/node_modules as it would be published, less its sources, so that they find each other, their workers and their protos
// by name, and exist once. dist/<name>.js re-exports `@synod/<name>` as `synod/<name>`.
// SYNOD_SKIP_BUILD=1 packs the build that is there. Plain Node: it may run before there are dependencies.
import { spawnSync } from 'node:child_process';
import {
  existsSync,
  lstatSync,
  mkdirSync,
  readFileSync,
  realpathSync,
  renameSync,
  unlinkSync,
  writeFileSync,
} from 'node:fs';
import { cp } from 'node:fs/promises';
import { join } from 'node:path';
import { writeEntryFiles } from './entry-files.mjs';
import { packedPagesOfRoot, withRootImports } from './packed-pages.mjs';
import { replaceFiles, restoreFiles } from './replaced-files.mjs';
import { repository, shippedWorkspaces } from './shipped.mjs';
import { removeSync } from './remove-sync.mjs';

const { env } = process;
const dist = join(repository, 'dist');
/** The package is assembled here, because programs in the clone import from `dist` meanwhile. */
const staged = join(repository, '.nx', 'staged-dist');
/** Sources and maps would be a sixth of the installed size. "Go to definition" ends at the declarations, which have the comments. */
const onlyForReaders = /^(src|docs)\/|\.map$|^README\.md$/;
const isWindows = process.platform === 'win32';
const isOwnProject = realpathSync(env.npm_config_local_prefix ?? repository) === repository;
const isGlobal = env.npm_config_global === 'true' || env.npm_config_location === 'global';

/** For a git URL, npm runs `npm install` in a temporary clone, and then packs that without `prepack`. */
const isTemporaryClone = isOwnProject && Boolean(env._PACOTE_NO_PREPARE_);

if (isTemporaryClone) {
  replaceFiles(packedPagesOfRoot());
  if (isGlobal) removeLinkToClone();
} else if (isNeeded()) {
  // `prepack` may have replaced the pages. They must not stay so if the build fails or is interrupted.
  const hadPackedPages = restoreFiles();
  if (!env.SYNOD_SKIP_BUILD) build();
  await assemble(staged);
  replaceDist();
  if (hadPackedPages) replaceFiles(packedPagesOfRoot());
}

function isNeeded() {
  const command = env.npm_command ?? '';
  // For a git URL, pnpm runs `npm install` in a clone and then only `prepack`. `npm pack` runs `prepare` next.
  if (env.npm_lifecycle_event === 'prepack') return !['pack', 'publish'].includes(command);
  // `npm ci`, `npm install` and `npx synod` in a checkout run `prepare` too, and need nothing from it.
  return !isOwnProject || isGlobal || !['ci', 'install', 'exec'].includes(command);
}

/**
 * For `npm install -g <git URL>`, npm runs `npm install` in a temporary clone, which inherits `-g`: it installs no
 * dependencies, and links the global folder to the clone, which is deleted afterwards. This puts an empty folder back.
 * Nothing else is in that folder yet, because npm unpacks a package with `bundleDependencies` before its dependencies;
 * that is the only reason why package.json has this field.
 */
function removeLinkToClone() {
  const link = join(env.npm_config_global_prefix ?? '', isWindows ? '' : 'lib', 'node_modules', 'synod');
  if (!lstatSync(link, { throwIfNoEntry: false })?.isSymbolicLink() || realpathSync(link) !== repository) return;
  unlinkSync(link);
  mkdirSync(link);
}

function build() {
  const nx = join(repository, 'node_modules', 'nx', 'dist', 'bin', 'nx.js');
  if (!existsSync(nx)) run('npm', ['ci', '--include=dev', '--include=optional', '--prefer-offline']);
  run(process.execPath, [nx, 'run', 'synod:build', '--outputStyle=static']);
}

/** @param {string} target */
async function assemble(target) {
  // Imported only now, because they need packages that `build` installs.
  const { addCommonJs } = await import('./commonjs.mjs');
  const { withoutInternalMembers } = await import('./packed-declarations.mjs');
  removeSync(target);
  /** @type {{ name: string, files: { path: string }[] }[]} */
  const packed = Object.values(
    JSON.parse(run('npm', ['pack', '--workspaces', '--dry-run', '--json', '--ignore-scripts'])),
  );
  for (const { folder, manifest } of shippedWorkspaces()) {
    const report = packed.find(({ name }) => name === manifest.name);
    if (!report) throw new Error(`npm pack did not list ${manifest.name}`);
    const shipped = report.files.filter(({ path }) => !onlyForReaders.test(path));
    for (const { path } of shipped) {
      const copy = join(target, 'node_modules', manifest.name, path);
      await cp(join(folder, path), copy);
      if (path.endsWith('.js')) edit(copy, withoutMapReference);
      if (path.endsWith('.d.ts')) edit(copy, withoutMapReference, withoutInternalMembers, withRootImportsInComments);
    }
  }
  writeEntryFiles(target);
  await addCommonJs(target);
}

/**
 * @param {string} file
 * @param {((text: string) => string)[]} changes
 */
function edit(file, ...changes) {
  let text = readFileSync(file, 'utf8');
  for (const change of changes) text = change(text);
  writeFileSync(file, text);
}

/** @param {string} code */
function withoutMapReference(code) {
  return code.replace(/^\/\/# sourceMappingURL=.*$/m, '');
}

/**
 * An editor shows these comments. The imports of the declarations themselves still lead to dist/node_modules.
 *
 * @param {string} declarations
 */
function withRootImportsInComments(declarations) {
  return declarations.replaceAll(/^ *\/\*\*.*?\*\//gms, (comment) => withRootImports(comment));
}

function replaceDist() {
  const old = `${staged}-old`;
  removeSync(old);
  if (existsSync(dist)) renameSync(dist, old);
  renameSync(staged, dist);
  removeSync(old);
}

/**
 * Runs a command at the root, without the npm settings that say where and how the calling npm installs.
 *
 * @param {string} command
 * @param {string[]} args
 * @returns {string} what it printed on stdout
 */
function run(command, args) {
  const inherited = /^npm_config_(global|location|(\w+_)?prefix|omit|dry_run|json|workspaces?|package_lock\w*)$/i;
  const kept = Object.entries(env).filter(([name]) => !inherited.test(name));
  const { status, stdout, stderr, error } = spawnSync(command, args, {
    cwd: repository,
    // A clone that is being installed may lie within a user's own Nx workspace, or be installed by one of its tasks.
    env: { ...Object.fromEntries(kept), NX_WORKSPACE_ROOT_PATH: repository },
    shell: isWindows && command === 'npm',
    encoding: 'utf8',
    maxBuffer: 64 * 2 ** 20,
  });
  if (status !== 0) throw new Error(`${command} ${args.join(' ')} failed: ${error?.message ?? stdout + stderr}`);
  return stdout;
}
