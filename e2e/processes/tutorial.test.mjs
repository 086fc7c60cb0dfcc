// Follows the pages in docs/start as a reader would: saves their files, runs them, and compares the output.
import { execFile, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { afterEach, expect, test } from '@jest/globals';
import { freePorts } from '@synod/cluster';
import { onFreePorts } from '../../tools/docs/example-on-free-ports.mjs';

const root = fileURLToPath(new URL('../..', import.meta.url));
const servers = new Map();
let folder;

afterEach(async () => {
  await Promise.all([...servers.keys()].map(kill));
  rmSync(folder, { recursive: true });
});

test("the tutorial's service prints what the page shows as it grows to three servers and one is killed", async () => {
  folder = mkdtempSync(join(tmpdir(), 'synod-tutorial-'));
  const page = await onFreePorts(readFileSync(join(root, 'docs/start/embedding.md'), 'utf8'));
  writeFileSync(join(folder, 'package.json'), JSON.stringify({ name: 'tickets' }));
  linkSynod();
  for (const code of blocks(page, 'js')) writeFileSync(join(folder, /^\/\/ (\S+)/.exec(code)[1]), code);

  const session = blocks(page, 'console').join('');
  expect(session).toMatch(/^\$ kill -9 .*\n\$ curl /m);
  let transcript = '';
  for (const [line, command] of session.matchAll(/^\$ (.*)\n/gm)) transcript += line + (await run(command));
  expect(withoutTiming(transcript)).toBe(withoutTiming(session));
  expect(readFileSync(join(folder, 'data/S1/server.log'), 'utf8')).toContain('"kind":"snapshot-restored"');
});

test('the tests of the page on testing pass, and report a state machine that reads the clock', () => {
  folder = mkdtempSync(join(tmpdir(), 'synod-tutorial-'));
  const page = readFileSync(join(root, 'docs/start/testing-your-application.md'), 'utf8');
  linkSynod();
  for (const code of blocks(page, 'js')) writeFileSync(join(folder, /^\/\/ (\S+)/.exec(code)[1]), code);
  const node = (file) => spawnSync(process.execPath, [file], { cwd: folder, encoding: 'utf8', timeout: 60_000 });
  for (const file of ['cluster.test.mjs', 'simulation.test.mjs', 'lost-lock.test.mjs', 'schedule.test.mjs']) {
    expect(node(file)).toMatchObject({ status: 0, stdout: expect.stringContaining('pass 1') });
  }

  const locks = join(folder, 'locks.mjs');
  writeFileSync(locks, readFileSync(locks, 'utf8').replace('time + 60_000', 'Date.now() + 60_000'));
  const { status, stdout } = node('simulation.test.mjs');
  expect(status).toBe(1);
  expect(stdout).toContain(blocks(page, 'text')[0].split('\n')[0]);
});

test("two processes of the guide's election lead one after the other", async () => {
  folder = mkdtempSync(join(tmpdir(), 'synod-tutorial-'));
  linkSynod();
  const [code] = blocks(readFileSync(join(root, 'docs/guides/elections.md'), 'utf8'), 'js');
  writeFileSync(join(folder, 'leader.mjs'), code);
  const run = () => promisify(execFile)(process.execPath, ['leader.mjs'], { cwd: folder });
  const outputs = await Promise.all([run(), run()]);
  const tokens = outputs.map(({ stdout }) => /round 3, with the token (\d+)/.exec(stdout)[1]);
  expect(new Set(tokens).size).toBe(2);
}, 60_000);

test('the programs of the page on locks and keys print what it shows', async () => {
  folder = mkdtempSync(join(tmpdir(), 'synod-tutorial-'));
  const endpoints = await startStore();
  const page = readFileSync(join(root, 'docs/start/locks-and-keys.md'), 'utf8');
  linkSynod();
  for (const code of blocks(page, 'js')) {
    writeFileSync(join(folder, /^\/\/ (\S+)/.exec(code)[1]), code.replace(/127\.0\.0\.1:[^']+/, endpoints));
  }

  const sessions = blocks(page, 'console');
  expect(sessions).toHaveLength(3);
  for (const session of sessions) {
    const [line, file] = /^\$ node (\S+)\n/.exec(session);
    const { stdout } = await promisify(execFile)(process.execPath, [file], { cwd: folder });
    expect(line + stdout).toBe(session);
  }
});

test("the ledger's tutorial opens an account, pays it and prints its statement", async () => {
  folder = mkdtempSync(join(tmpdir(), 'synod-tutorial-'));
  const page = readFileSync(join(root, 'docs/start/ledger-and-tokens.md'), 'utf8');
  const section = await onFreePorts(page.split(/^## /m).find((text) => text.startsWith('Open an account')));
  writeFileSync(join(folder, 'bank.yaml'), blocks(section, 'yaml')[0]);
  const args = [
    join(root, 'apps/cli/bin/synod.js'),
    .../`npx --no-install synod (up .*?)`/.exec(section)[1].split(' '),
  ];
  const child = spawn(process.execPath, args, { cwd: folder, stdio: ['pipe', 'pipe', 'inherit'] });
  servers.set('bank', { child, closed: once(child, 'close'), signal: 'SIGTERM' });
  for await (const line of createInterface({ input: child.stdout })) if (line.includes('PrintBalance')) break;
  child.stdout.resume();

  const session = blocks(section, 'console').join('');
  let transcript = '';
  for (const [line, command] of session.matchAll(/^\$ (.*)\n/gm)) transcript += line + (await run(command));
  const withoutTimes = (text) => text.replaceAll(/\d{4}-[\d-]{5}T[\d:.]{12}Z/g, 'TIME');
  expect(withoutTimes(transcript)).toBe(withoutTimes(session));
});

/** Runs `synod up --kv` on free ports, and returns the endpoints that it prints. */
async function startStore() {
  const args = [join(root, 'apps/cli/bin/synod.js'), 'up', '--kv', '--plain', '--client-port', '0'];
  const child = spawn(process.execPath, args, { cwd: folder, stdio: ['ignore', 'pipe', 'inherit'] });
  // SIGTERM lets it stop its servers and remove their data.
  servers.set('store', { child, closed: once(child, 'close'), signal: 'SIGTERM' });
  for await (const line of createInterface({ input: child.stdout })) {
    const endpoints = /endpoints: '(.+)'/.exec(line)?.[1];
    if (endpoints === undefined) continue;
    setImmediate(() => child.stdout.resume());
    return endpoints;
  }
  throw new Error('synod up --kv exited without printing its endpoints');
}

test("the tokens' tutorial makes a replica stale, and its read repairs it", async () => {
  folder = mkdtempSync(join(tmpdir(), 'synod-tutorial-'));
  const page = readFileSync(join(root, 'docs/start/ledger-and-tokens.md'), 'utf8');
  const section = page.split(/^## /m).find((text) => text.startsWith('Read at a stale replica'));
  const example = readFileSync(join(root, 'examples/tokens.yaml'), 'utf8');
  const [scheme, steps] = (await onFreePorts(`${example}\0${section}`.replaceAll(':810', ':700'))).split('\0');
  writeFileSync(join(folder, 'tokens.yaml'), scheme);
  const input = [...steps.matchAll(/^\| `(.*?)`/gm)].map(([, command]) => `${command}\n`).join('');
  const args = [join(root, 'apps/cli/bin/synod.js'), 'up', '--registers', 'tokens.yaml', '--no-ledger', '--plain'];
  const { stdout } = spawnSync(process.execPath, args, { cwd: folder, input, encoding: 'utf8', timeout: 60_000 });
  expect(stdout).toMatch(/101: 2 of 3 replicas hold tag 2.*token 101 "xyz".*101: all 3 replicas hold tag 2/s);
});

test('the page on registers starts two servers, and writes and reads a token, by flags with one dash', async () => {
  folder = mkdtempSync(join(tmpdir(), 'synod-tutorial-'));
  const page = readFileSync(join(root, 'docs/concepts/registers.md'), 'utf8');
  const ports = await freePorts(2);
  const section = page.split('### Two servers by hand')[1].replaceAll(/\b700([12])\b/g, (_, digit) => ports[digit - 1]);
  writeFileSync(join(folder, 'tokens.yaml'), blocks(section, 'yaml')[0]);
  const starts = blocks(section, 'sh')[0].trim().split('\n');
  expect(starts).toHaveLength(2);
  await Promise.all(starts.map(startTokenServer));

  const [session] = blocks(section, 'console');
  let transcript = '';
  for (const [line, command] of session.matchAll(/^\$ (.*)\n/gm)) transcript += line + (await run(command));
  expect(transcript).toBe(session);
});

/** Runs a line `npx --no-install synod-register-server …`, and resolves when that server is ready. */
async function startTokenServer(command) {
  const [program, ...args] = command.split(' ').slice(2);
  const options = { cwd: folder, stdio: ['ignore', 'pipe', 'ignore'] };
  const child = spawn(process.execPath, [join(root, 'bin', `${program}.js`), ...args], options);
  servers.set(command, { child, closed: once(child, 'close') });
  for await (const line of createInterface({ input: child.stdout })) {
    if (!line.includes('"server-ready"')) continue;
    setImmediate(() => child.stdout.resume());
    return;
  }
  throw new Error(`the server exited before it was ready: ${command}`);
}

test("the tokens' tutorial adds a reader", async () => {
  folder = mkdtempSync(join(tmpdir(), 'synod-tutorial-'));
  const page = readFileSync(join(root, 'docs/start/ledger-and-tokens.md'), 'utf8');
  const section = await onFreePorts(page.split(/^## /m).find((text) => text.startsWith('Add a reader')));
  const [[scheme], [, reader]] = [blocks(section, 'yaml'), /with `(.*?)` added/.exec(section)];
  writeFileSync(join(folder, 'before.yaml'), scheme);
  writeFileSync(join(folder, 'after.yaml'), scheme.replace(']', `, ${reader}]`));
  for (const [, program, args] of section.matchAll(/`npx --no-install (\S+) (.*?)`/g)) {
    const child = spawn(process.execPath, [join(root, `bin/${program}.js`), ...args.split(' ')], { cwd: folder });
    servers.set(program, { child, closed: once(child, 'close'), signal: 'SIGTERM' });
    for await (const line of createInterface({ input: child.stdout })) if (/ReadToken|serving on/.test(line)) break;
    child.stdout.resume();
  }
  const [session] = blocks(section, 'console');
  const [line, command] = /^\$ (.*)\n/.exec(session);
  expect(line + (await run(command))).toBe(session);
});

/** Keeps the names, addresses and votes in the output of `synod cluster list`. The rest depends on timing. */
function withoutTiming(session) {
  return session
    .replace(/^(cluster \w+): .*$/gm, '$1')
    .replace(
      /^ {2}(\S+) +(\S+) +(\S+) .*$/gm,
      (_, id, address, role) => `${id} ${address} ${role.replace('leader', 'voter')}`,
    );
}

function blocks(page, language) {
  return [...page.matchAll(/^```(\w+)\n(.*?)^```/gms)]
    .filter(([, name]) => name === language)
    .map(([, , code]) => code);
}

/** Installs this clone by a link. The `install` suite tests the real installation. */
function linkSynod() {
  mkdirSync(join(folder, 'node_modules'));
  symlinkSync(root, join(folder, 'node_modules/synod'));
}

/** Carries out one command of the session and returns its output. */
async function run(command) {
  const start = /^node (.+) & (\w+)=\$!$/.exec(command);
  if (start) {
    const [, args, variable] = start;
    const child = spawn(process.execPath, args.split(' '), { cwd: folder, stdio: ['ignore', 'pipe', 'inherit'] });
    servers.set(`$${variable}`, { child, closed: once(child, 'close') });
    for await (const line of createInterface({ input: child.stdout })) return `${line}\n`;
    throw new Error(`the server exited without output: ${command}`);
  }
  const curl = /^curl (?:-X (\w+) )?(127\.0\.0\.1:\S+)$/.exec(command);
  if (curl) {
    const response = await fetch(`http://${curl[2]}`, { method: curl[1] ?? 'GET', headers: { connection: 'close' } });
    return response.text();
  }
  if (command.startsWith('npx --no-install synod ')) {
    const args = [join(root, 'apps/cli/bin/synod.js'), ...command.split(' ').slice(3)];
    const { stdout, stderr } = await promisify(execFile)(process.execPath, args, { cwd: folder });
    return stdout + stderr;
  }
  if (command.startsWith('kill $')) {
    await Promise.all(command.split(' ').slice(1).map(terminate));
    return '';
  }
  if (!command.startsWith('kill -9 ')) throw new Error(`this test cannot run: ${command}`);
  await Promise.all(command.split(' ').slice(2).map(kill));
  return '';
}

async function terminate(variable) {
  const { child, closed } = servers.get(variable);
  child.kill('SIGTERM');
  const [exitCode] = await closed;
  expect(exitCode).toBe(0);
}

async function kill(variable) {
  const { child, closed, signal = 'SIGKILL' } = servers.get(variable);
  child.kill(signal);
  await closed;
  servers.delete(variable);
}
