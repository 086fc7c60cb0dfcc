// The root package as users get it: from its tarball and from git, into an empty project and globally.
import { execFile, spawnSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { onFreePorts } from './example-on-free-ports.mjs';
import { repository, shippedWorkspaces } from './shipped.mjs';

const root = JSON.parse(readFileSync(join(repository, 'package.json'), 'utf8'));
const workspaces = shippedWorkspaces();
const commands = workspaces.flatMap(({ manifest }) => Object.keys(manifest.bin ?? {}));
const entryPoints = workspaces.flatMap(({ entryPoints }) => entryPoints);
const scratch = realpathSync(mkdtempSync(join(tmpdir(), 'synod-install-')));
const minutes = 60_000;
/** Even majors become LTS in October of their year: 24 in 2025. From 27 on every major does, one a year. */
const ltsYear = new Date().getFullYear() - (new Date().getMonth() < 10 ? 1 : 0);
const newestLts = ltsYear < 2026 ? 24 : ltsYear - 2000;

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
const printed = '42 S1 2 true\n';

afterAll(() => rmSync(scratch, { recursive: true, force: true }));

test('the root package has the commands and exactly the third-party dependencies of its workspaces', () => {
  const needed = workspaces.flatMap(({ manifest }) => Object.entries(manifest.dependencies ?? {}));
  const list = (entries) => [...new Set(entries.map((entry) => entry.join('@')))].sort();
  expect(list(Object.entries(root.dependencies))).toEqual(list(needed.filter(([name]) => !name.startsWith('@synod/'))));
  expect(Object.keys(root.bin).sort()).toEqual(commands.sort());
});

describe.each([
  ['the tarball', 'tarball', packRoot],
  ['git', 'git', commitWorkingTree],
])('installed from %s', (_, way, makeSource) => {
  const project = join(scratch, way, 'project');
  const prefix = join(scratch, way, 'global');
  const localBin = join(project, 'node_modules', '.bin');

  beforeAll(async () => {
    write(join(project, 'package.json'), '{ "private": true, "type": "module" }');
    const install = ['install', await makeSource(), '--prefer-offline', '--no-audit', '--no-fund'];
    await Promise.all([run('npm', install, project), run('npm', [...install, '-g', '--prefix', prefix], scratch)]);
    write(join(project, 'main.ts'), await onFreePorts(program));
    write(join(project, 'all.ts'), entryPoints.map((it, i) => `export * as p${i} from 'synod/${it}';\n`).join(''));
    const types = ['--types', 'node', '--typeRoots', join(repository, 'node_modules', '@types'), '--skipLibCheck'];
    const options = ['--strict', '--module', 'nodenext', '--target', 'es2022', ...types];
    await run(tool('tsc'), [...options, 'main.ts', 'all.ts'], project);
  }, 20 * minutes);

  test('a typed program uses replica, client and kv, which share one SynodError, and every entry point loads', async () => {
    expect(await run('node', ['main.js', 'data'], project)).toBe(printed);
    await run('node', ['all.js'], project);
  });

  test('the commands work in the project', () => tryCommands(localBin));
  test('the commands work after a global install', () => tryCommands(join(prefix, 'bin')));

  if (way !== 'tarball') return;

  test('a CommonJS bundle starts a replica and submits a command', async () => {
    const external = ['--external:classic-level', '--external:fs-native-extensions'];
    const options = ['--bundle', '--platform=node', '--format=cjs', '--outfile=bundle.cjs', ...external];
    await run(tool('esbuild'), ['main.ts', ...options], project);
    expect(await run('node', ['bundle.cjs', 'bundle-data'], project)).toBe(printed);
  });

  const withMicromamba = spawnSync('micromamba', ['--version']).status === 0 ? test : test.skip;
  withMicromamba(
    `library and commands work on Node ${newestLts}, the newest LTS (needs micromamba)`,
    async () => {
      const node = join(scratch, 'node');
      const channel = ['--override-channels', '-c', 'conda-forge'];
      await run('micromamba', ['create', '-y', '-q', '-p', node, ...channel, `nodejs=${newestLts}`], scratch);
      const env = { PATH: join(node, 'bin') + delimiter + process.env.PATH };
      expect(await run('node', ['--version'], project, env)).toMatch(`v${newestLts}.`);
      expect(await run('node', ['main.js', 'lts-data'], project, env)).toBe(printed);
      await tryCommands(localBin, env);
    },
    5 * minutes,
  );
});

/** Every command answers, and `run` and `up` play the bundled example in an empty folder. */
async function tryCommands(bin, env) {
  const folder = mkdtempSync(join(scratch, 'run-'));
  for (const command of commands) expect(await run(join(bin, command), ['--help'], folder, env)).toContain('Usage');
  const play = (args) => run(join(bin, 'synod'), args, folder, env);
  const [result, menu] = await Promise.all([play(['run', '--json']), play(['up', '--plain'])]);
  expect(JSON.parse(result).sets.length).toBeGreaterThan(0);
  expect(menu).toMatch(/Set 1\b/);
}

async function packRoot() {
  // Other tests may be reading the build, so it is not made again.
  await run('npm', ['pack', '--pack-destination', scratch], repository, { SYNOD_SKIP_BUILD: '1' });
  return join(scratch, `synod-${root.version}.tgz`);
}

/** A new repository with the files as they are now, committed or not. */
async function commitWorkingTree() {
  const copy = join(scratch, 'repository');
  const files = await run('git', ['ls-files', '-z', '--cached', '--others', '--exclude-standard'], repository);
  for (const file of files.split('\0')) {
    if (file && existsSync(join(repository, file))) cpSync(join(repository, file), join(copy, file));
  }
  const settings = ['-c', 'user.name=test', '-c', 'user.email=test@example.com', '-c', 'commit.gpgsign=false'];
  for (const args of [['init'], ['add', '-A'], [...settings, 'commit', '-qm', 'Test']]) await run('git', args, copy);
  return `git+${pathToFileURL(copy).href}`;
}

function tool(name) {
  return join(repository, 'node_modules', '.bin', name);
}

function write(file, text) {
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, text);
}

/** Runs a command with empty input and returns its stdout. Rejects if it fails, or warns of an unknown option. */
function run(command, args, cwd, more) {
  const certificates = process.env.CA_CERTS_FOR_NPM ?? process.env.NODE_EXTRA_CA_CERTS;
  const env = { ...process.env, NODE_EXTRA_CA_CERTS: command === 'npm' ? certificates : undefined, ...more };
  return new Promise((resolve, reject) => {
    const child = execFile(command, args, { cwd, env, timeout: 16 * minutes }, (error, stdout, stderr) => {
      if (!error && !stderr.includes('SYNOD_UNKNOWN_OPTION')) resolve(stdout);
      else reject(new Error(`${command} ${args.join(' ')} ended with ${error?.code}:\n${stdout}${stderr}`));
    });
    child.stdin.end();
  });
}
