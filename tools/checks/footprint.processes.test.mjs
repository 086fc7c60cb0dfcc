// What a program pays for importing the replica or the client: the packages it installs and the modules it loads.
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, posix } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, test } from '@jest/globals';
import { openKv } from '@synod/kv';
import { repository, shippedWorkspaces } from '../build/shipped.mjs';

const loadedBy = (name) => loadedFor(`await import('${name}')`);

/** The modules that a fresh process loads for some statements, relative to the repository. */
function loadedFor(statements) {
  const program = `
    import { Session } from 'node:inspector';
    const session = new Session();
    session.connect();
    const urls = [];
    session.on('Debugger.scriptParsed', ({ params }) => urls.push(params.url));
    ${statements};
    session.post('Debugger.enable');
    session.disconnect();
    console.log(urls.join('\\n'));`;
  const root = `${pathToFileURL(repository).href}/`;
  return execFileSync(process.execPath, ['--input-type=module', '-e', program], { cwd: repository, encoding: 'utf8' })
    .split('\n')
    .filter((url) => url.startsWith(root))
    .map((url) => url.slice(root.length))
    .flatMap(modulesIn);
}

/** A file, and the modules that the build has joined into it, each under the name that it would have by itself. */
function modulesIn(file) {
  if (!file.startsWith('packages/')) return [file];
  const { sources } = JSON.parse(readFileSync(join(repository, `${file}.map`), 'utf8'));
  const paths = sources.map((source) => posix.join(posix.dirname(file), source));
  const modules = paths.map((path) => path.replace(/\/src\/(.*)\.ts$/, '/dist/$1.js'));
  return file.includes('/chunks/') ? modules : [...new Set([file, ...modules])];
}

test('the replica installs no application', () => {
  const manifests = new Map(shippedWorkspaces().map(({ manifest }) => [manifest.name, manifest]));
  const installed = new Set(['@synod/replica']);
  for (const name of installed) {
    const { dependencies, peerDependencies, peerDependenciesMeta } = manifests.get(name) ?? {};
    for (const other of Object.keys({ ...dependencies, ...peerDependencies })) {
      if (!peerDependenciesMeta?.[other]?.optional) installed.add(other);
    }
  }
  expect(installed).toContain('@grpc/grpc-js');
  const unwanted = /^(@synod\/(ledger|register|tokens|transport)|csv-parse|tinypool)$/;
  expect([...installed].filter((name) => unwanted.test(name))).toEqual([]);
});

test('the replica loads no application, simulator, test support, CLI parser or YAML parser', () => {
  const loaded = loadedBy('@synod/replica');
  // One ES module and one CommonJS module show that the list has both kinds.
  expect(loaded).toContain('packages/paxos/dist/index.js');
  expect(loaded).toContain('node_modules/pino/pino.js');
  const unwanted =
    /(^|\/)(ledger|register|tokens?|transport|simulat(or|ion)|testing|commander|yaml|csv-parse|tinypool)\//;
  expect(loaded.filter((file) => unwanted.test(file))).toEqual([]);
});

test('the key-value client loads no server until it is embedded', () => {
  const loaded = loadedBy('@synod/kv');
  expect(loaded).toContain('packages/kv/dist/client/kv-client.js');
  expect(loaded.filter((file) => /^packages\/(paxos|replica|server|storage)\//.test(file))).toEqual([]);
});

test('the client loads no consensus code', () => {
  const loaded = loadedBy('@synod/client');
  expect(loaded).toContain('packages/client/dist/index.js');
  const ofServers = loaded.filter((file) => /^packages\/(paxos|ledger|server|storage)\//.test(file));
  expect(ofServers.filter((file) => !/\/(transfer-reasons|statement-warnings)\.js$/.test(file))).toEqual([]);
  const ofRegister = loaded.filter((file) => file.startsWith('packages/register/'));
  expect(
    ofRegister.filter((file) => !/\/(vocabulary|quorum-read-votes|key-patterns|timestamp)\.js$/.test(file)),
  ).toEqual([]);
});

test('`synod --help` loads at most 150 modules', () => {
  const loaded = loadedFor("await (await import('./apps/cli/dist/main.js')).main(['--help'])");
  expect(loaded).toContain('node_modules/commander/lib/help.js');
  expect(loaded.length).toBeLessThanOrEqual(150);
});

test('the code of the shell completion is not loaded for another command', () => {
  const loaded = loadedFor("await (await import('./apps/cli/dist/main.js')).main(['version'])");
  expect(loaded).toContain('apps/cli/dist/main.js');
  expect(loaded.filter((file) => file.includes('/completion/'))).toEqual([]);
});

test('a process that does not own a shared store loads no server', async () => {
  const options = { dataDirectory: mkdtempSync(join(tmpdir(), 'synod-footprint-')), shared: true };
  const owner = await openKv(options);
  try {
    // The owner cannot answer while this process waits, so the other one only opens and closes.
    const loaded = loadedFor(`await (await (await import('@synod/kv')).openKv(${JSON.stringify(options)})).close()`);
    expect(loaded).toContain('packages/kv/dist/shared/socket-backend.js');
    const ofServer = /^packages\/(paxos|metrics)\/|\/(start-node|start-server|kv-node)\.js$|\/(pino|classic-level)\//;
    expect(loaded.filter((file) => ofServer.test(file))).toEqual([]);
  } finally {
    await owner.close();
    rmSync(options.dataDirectory, { recursive: true });
  }
});
