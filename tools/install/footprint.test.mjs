// What a program pays for importing the replica or the client: the packages it installs and the modules it loads.
import { execFileSync } from 'node:child_process';
import { pathToFileURL } from 'node:url';
import { expect, test } from '@jest/globals';
import { repository, shippedWorkspaces } from '../build/shipped.mjs';

/** The files that a fresh process loads to import a built package, relative to the repository. */
function loadedBy(name) {
  const program = `
    import { Session } from 'node:inspector';
    const session = new Session();
    session.connect();
    const urls = [];
    session.on('Debugger.scriptParsed', ({ params }) => urls.push(params.url));
    await import('${name}');
    session.post('Debugger.enable');
    session.disconnect();
    console.log(urls.join('\\n'));`;
  const root = `${pathToFileURL(repository).href}/`;
  return execFileSync(process.execPath, ['--input-type=module', '-e', program], { cwd: repository, encoding: 'utf8' })
    .split('\n')
    .filter((url) => url.startsWith(root))
    .map((url) => url.slice(root.length));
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
  expect(loaded).toContain('node_modules/@grpc/grpc-js/build/src/index.js');
  const unwanted =
    /(^|\/)(ledger|register|tokens?|transport|simulat(or|ion)|testing|commander|yaml|csv-parse|tinypool)\//;
  expect(loaded.filter((file) => unwanted.test(file))).toEqual([]);
});

test('the key-value client loads no server until it is embedded', () => {
  const loaded = loadedBy('@synod/kv');
  expect(loaded).toContain('packages/kv/dist/client/remote-backend.js');
  expect(loaded.filter((file) => /^packages\/(paxos|replica|server|storage)\//.test(file))).toEqual([]);
});

test('the client loads no consensus code', () => {
  const loaded = loadedBy('@synod/client');
  expect(loaded).toContain('packages/client/dist/index.js');
  expect(loaded.filter((file) => /^packages\/(paxos|ledger|server|storage)\//.test(file))).toEqual([]);
  const ofRegister = loaded.filter((file) => file.startsWith('packages/register/'));
  expect(
    ofRegister.filter((file) => !/\/(vocabulary|quorum-read-votes|key-patterns|timestamp)\.js$/.test(file)),
  ).toEqual([]);
});
