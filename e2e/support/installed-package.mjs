// Shared by the tests that install the root package as users do. Each test file gets a scratch folder of its own.
import { execFile } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, realpathSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { afterAll, expect } from '@jest/globals';
import { onFreePorts } from '../../tools/docs/example-on-free-ports.mjs';
import { repository, shippedWorkspaces } from '../../tools/build/shipped.mjs';
import { copyCheckout, pack, packCopy, registryCertificates } from './checkouts.mjs';

/** @typedef {Record<string, string | undefined>} Environment */

/** For one installation. One from git builds the whole project. */
export const installTimeoutMs = 20 * 60_000;
export const scratch = realpathSync(mkdtempSync(join(tmpdir(), 'synod-install-')));
afterAll(() => rmSync(scratch, { recursive: true, force: true }), installTimeoutMs);

export const pnpm = 'pnpm@12.30.1';

const workspaces = shippedWorkspaces();
export const commands = workspaces.flatMap(({ manifest }) => Object.keys(manifest.bin ?? {}));
const entryPoints = workspaces.flatMap(({ entryPoints }) => entryPoints);

const program = `
import { startReplica } from 'synod/replica';
import { connect, SynodError } from 'synod/client';
import { openKv } from 'synod/kv';

async function main() {
  const servers = [{ id: 'S1', address: '127.0.0.1:7001' }];
  const options = { cluster: 'c', servers, id: 'S1', dataDirectory: process.argv[2]!, apply: (n: number) => n + 1 };
  const replica = await startReplica(options);
  const result: number = await replica.submit(41);
  const client = connect('127.0.0.1:7001');
  const { server } = await client.describe('127.0.0.1:7001');
  client.close();
  await replica.stop();
  const kv = await openKv({ cluster: 'kv', servers, id: 'S1', dataDirectory: process.argv[2] + '-kv' });
  const token: number = await kv.lock('name', (held) => held.token, { ttl: 600 });
  await kv.close();
  // @ts-expect-error The types are not \`any\`.
  const error: unknown = await startReplica({ ...options, after: 'x' }).catch((it: unknown) => it);
  console.log(result, server, token, error instanceof SynodError);
}
void main();
`;
/** What `main.js` prints. */
export const printed = '42 S1 2 true\n';

/** The path of today's tarball. `npm run test:long` has packed it; a test that is run without that packs its own. */
export function packRoot() {
  return process.env.SYNOD_TARBALL ?? packCopy(scratch);
}

/**
 * Packs a released commit, and returns the tarball's path.
 *
 * @param {string} checkout from `buildRelease`
 */
export function packRelease(checkout) {
  return pack(checkout, mkdtempSync(join(scratch, 'tarball-')));
}

/** Makes a new git repository with the files as they are now, committed or not, and returns its folder. */
export async function cleanClone() {
  const clone = mkdtempSync(join(scratch, 'repository-'));
  copyCheckout(clone);
  const settings = ['-c', 'user.name=test', '-c', 'user.email=test@example.com', '-c', 'commit.gpgsign=false'];
  for (const args of [['init'], ['add', '-A'], [...settings, 'commit', '-qm', 'Test']]) await run('git', args, clone);
  return clone;
}

/** Makes an empty project and returns its folder. */
export function newProject() {
  const project = mkdtempSync(join(scratch, 'project-'));
  writeFileSync(join(project, 'package.json'), '{ "private": true, "type": "module" }');
  return project;
}

/**
 * Installs with npm into a new project, and returns its folder.
 *
 * @param {string[]} args the package, and any flags
 * @param {Environment} [env]
 */
export async function npmInstall(args, env) {
  const project = newProject();
  await run('npm', ['install', ...args, '--prefer-offline', '--no-audit', '--no-fund'], project, env);
  return project;
}

/**
 * Installs globally with npm under a new prefix, and returns the folder of the commands.
 *
 * @param {string[]} args the package, and any flags
 */
export async function npmInstallGlobally(...args) {
  const prefix = mkdtempSync(join(scratch, 'global-'));
  await npmInstall([...args, '-g', '--prefix', prefix]);
  return join(prefix, 'bin');
}

/**
 * Installs a package manager, and returns an environment that finds it first and keeps its stores in the scratch folder.
 *
 * @param {string} spec such as `pnpm@12.30.1`
 * @param {string[]} folders further folders to search before the PATH
 * @returns {Promise<Environment>}
 */
export async function packageManager(spec, ...folders) {
  const home = await npmInstall([spec]);
  const PATH = [binOf(home), ...folders, process.env.PATH].join(delimiter);
  const registry = (await run('npm', ['config', 'get', 'registry'], home)).trim();
  return { PATH, XDG_DATA_HOME: home, XDG_CACHE_HOME: home, YARN_NPM_REGISTRY_SERVER: registry };
}

/**
 * Writes `main.ts`, a typed program that uses replica, client and kv, which must share one SynodError.
 *
 * @param {string} project
 */
export async function writeProgram(project) {
  writeFileSync(join(project, 'main.ts'), await onFreePorts(program));
}

/**
 * Compiles and runs that program, and loads every entry point.
 *
 * @param {string} project
 * @param {Environment} [env]
 */
export async function tryLibraries(project, env) {
  const all = entryPoints.map((it, i) => `export * as p${i} from 'synod/${it}';\n`);
  await writeProgram(project);
  writeFileSync(join(project, 'all.ts'), all.join(''));
  const types = ['--types', 'node', '--typeRoots', join(repository, 'node_modules', '@types'), '--skipLibCheck'];
  const options = ['--strict', '--module', 'nodenext', '--target', 'es2022', ...types];
  await run(join(binOf(repository), 'tsc'), [...options, 'main.ts', 'all.ts'], project);
  expect(await run('node', ['main.js', 'data'], project, env)).toBe(printed);
  await run('node', ['all.js'], project, env);
}

/**
 * Checks that every command answers, and that `run` and `up` play the bundled example in an empty folder.
 *
 * @param {string} bin the folder of the commands
 * @param {Environment} [env]
 */
export async function tryCommands(bin, env) {
  const folder = mkdtempSync(join(scratch, 'run-'));
  for (const command of commands) expect(await run(join(bin, command), ['--help'], folder, env)).toContain('Usage');
  const play = (/** @type {string[]} */ args) => run(join(bin, 'synod'), args, folder, env);
  expect(JSON.parse(await play(['run', '--json'])).sets.length).toBeGreaterThan(0);
  expect(await play(['playground', '--out', '/dev/stdout'])).toContain('<title>Synod playground</title>');
  expect(await play(['up', '--plain'])).toMatch(/Set 1\b/);
}

/**
 * Tries the libraries and the commands that a project has installed.
 *
 * @param {string} project
 * @param {Environment} [env]
 */
export async function tryProject(project, env) {
  await tryLibraries(project, env);
  await tryCommands(binOf(project), env);
}

/**
 * The names of the packages that npm has installed in a project.
 *
 * @param {string} project
 * @returns {string[]}
 */
export function packagesOf(project) {
  const { packages } = JSON.parse(readFileSync(join(project, 'node_modules', '.package-lock.json'), 'utf8'));
  return Object.keys(packages).map((path) => path.replace(/^.*node_modules\//, ''));
}

/**
 * Expects that an installation is within a tenth of the size that the manual states.
 *
 * @param {string} project
 * @param {string} name of the one package that was installed
 */
export function expectStatedSize(project, name) {
  const manual = readFileSync(join(repository, 'docs', 'start', 'installing.md'), 'utf8');
  const rows = manual.split('\n').map((line) => line.split('|').map((cell) => cell.trim()));
  const row = rows.find((cells) => cells[1] === `\`${name}\``) ?? [];
  const stated = row.slice(2, 5).map((cell) => Number(cell.replace(',', '')));

  const entries = readdirSync(join(project, 'node_modules'), { recursive: true, withFileTypes: true });
  const files = entries.filter((entry) => entry.isFile());
  const bytes = files.reduce((sum, file) => sum + statSync(join(file.parentPath, file.name)).size, 0);
  const measured = [packagesOf(project).length, bytes / 1e6, files.length];

  const isClose = measured.every((value, i) => Math.abs(value / (stated[i] ?? 0) - 1) <= 0.1);
  if (isClose) return;
  throw new Error(
    `${name}: the manual states ${stated.join(', ')} packages, MB and files, but there are ${measured.join(', ')}`,
  );
}

/** @param {string} project */
export function binOf(project) {
  return join(project, 'node_modules', '.bin');
}

/**
 * Runs a command with empty input and returns its stdout. Rejects if it fails, or warns of an unknown option.
 *
 * @param {string} command
 * @param {string[]} args
 * @param {string} cwd
 * @param {Environment} [more]
 * @returns {Promise<string>}
 */
export function run(command, args, cwd, more) {
  const env = { ...process.env, ...registryCertificates, ...more };
  return new Promise((resolve, reject) => {
    const options = { cwd, env, timeout: installTimeoutMs * 0.8, maxBuffer: 64 * 2 ** 20 };
    const child = execFile(command, args, options, (error, stdout, stderr) => {
      if (!error && !stderr.includes('SYNOD_UNKNOWN_OPTION')) resolve(stdout);
      else reject(new Error(`${command} ${args.join(' ')} ended with ${error?.code}:\n${stdout}${stderr}`));
    });
    child.stdin?.end();
  });
}
