// `npm run release`: builds all packages, gives them a version, and publishes the public ones. It leaves git to the caller.
import { execFileSync, spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join, relative, sep } from 'node:path';
import { parseArgs } from 'node:util';
import { repository, shippedWorkspaces, stagedFolderOf } from './shipped.mjs';

/** @typedef {ReturnType<typeof shippedWorkspaces>[number]} Workspace */

const usage = 'usage: npm run release -- VERSION --registry URL [--source-url URL]';
const { version, registry, sourceUrl } = readArguments();

setReportedVersion();
// A clean clone has no Nx yet.
runScript('bootstrap.mjs');
const { releaseVersion } = await import('nx/release');
setRootVersion();
await releaseVersion({ specifier: version, gitCommit: false, gitTag: false, stageChanges: false });
const workspaces = inOrderOfDependencies(shippedWorkspaces());
if (sourceUrl) {
  process.env.SYNOD_SOURCE_URL = sourceUrl;
  for (const { folder } of workspaces) setRepository(folder, sourceUrl);
}
runScript('stage.mjs');
for (const { folder, manifest } of workspaces) publish(folder, manifest.name);
console.log(`Published ${version} to ${registry}. Commit the new versions, and tag that commit.`);

/** @param {string} name */
function runScript(name) {
  execFileSync(process.execPath, [join(repository, 'tools', 'build', name)], { stdio: 'inherit' });
}

/**
 * npm asks for a second factor only if its input and output are a terminal, so it gets those of this process.
 *
 * @param {string} folder
 * @param {string} name
 */
function publish(folder, name) {
  // The scope's own registry, which a user's .npmrc may name, would otherwise win over `--registry`.
  const target = ['--registry', registry, `--@synod:registry=${registry}`];
  const known = spawnSync('npm', ['view', `${name}@${version}`, 'version', '--prefer-online', ...target], {
    encoding: 'utf8',
  });
  if (known.stdout?.trim() === version) return console.log(`${name}@${version} is published already.`);
  const tag = version.includes('-') ? 'next' : 'latest';
  const args = ['publish', stagedFolderOf(folder), '--tag', tag, '--loglevel', 'warn', ...target];
  const { status } = spawnSync('npm', args, { cwd: repository, stdio: 'inherit' });
  if (status !== 0) fail(`${name} was not published. The same command publishes what is missing.`);
}

/**
 * A package comes after those that it needs, so that an interrupted release leaves none that cannot be installed.
 *
 * @param {Workspace[]} all
 * @returns {Workspace[]}
 */
function inOrderOfDependencies(all) {
  /** @type {Set<Workspace>} */
  const ordered = new Set();
  const add = (/** @type {Workspace} */ workspace) => {
    const needed = all.filter(({ manifest }) => manifest.name in (workspace.manifest.dependencies ?? {}));
    for (const other of needed.filter((each) => !ordered.has(each))) add(other);
    ordered.add(workspace);
  };
  for (const workspace of all) add(workspace);
  return [...ordered];
}

/**
 * Trusted publishing refuses a package whose `repository` is not the one that runs the release.
 *
 * @param {string} folder
 * @param {string} filesUrl such as `https://HOST/OWNER/synod/blob/v1.0.0`
 */
function setRepository(folder, filesUrl) {
  const home = filesUrl.replace(/(\/-)?\/(blob|tree)\/.*$|\/$/, '');
  const file = join(folder, 'package.json');
  const manifest = JSON.parse(readFileSync(file, 'utf8'));
  const directory = relative(repository, folder).replaceAll(sep, '/');
  manifest.repository = { type: 'git', url: `git+${home}.git`, directory };
  writeFileSync(file, `${JSON.stringify(manifest, undefined, 2)}\n`);
}

function readArguments() {
  try {
    const { values, positionals } = parseArgs({
      allowPositionals: true,
      options: { registry: { type: 'string' }, 'source-url': { type: 'string' } },
    });
    const [version = '', ...others] = positionals;
    if (!/^\d+\.\d+\.\d+(-[\w.]+)?$/.test(version) || others.length > 0)
      throw new Error('give one version, such as 0.15.0');
    // There is no default, so that a trial cannot reach a public registry.
    if (!values.registry || !URL.canParse(values.registry)) throw new Error('--registry must be a URL');
    return { version, registry: values.registry, sourceUrl: values['source-url'] };
  } catch (error) {
    return fail(`${/** @type {Error} */ (error).message}\n${usage}`);
  }
}

/** The version that servers report is compiled in, so it must be set before the build. */
function setReportedVersion() {
  const file = join(repository, 'packages', 'kernel', 'src', 'build-info.ts');
  writeFileSync(file, readFileSync(file, 'utf8').replace(/synodVersion = '.*?'/, `synodVersion = '${version}'`));
}

/** Nx releases only the workspaces. */
function setRootVersion() {
  const file = join(repository, 'package.json');
  writeFileSync(file, readFileSync(file, 'utf8').replace(/"version": ".*?"/, `"version": "${version}"`));
}

/**
 * @param {string} message
 * @returns {never}
 */
function fail(message) {
  console.error(`release: ${message}`);
  process.exit(1);
}
