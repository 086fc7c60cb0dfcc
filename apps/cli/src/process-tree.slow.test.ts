// The way of Windows to run a command under a lock, tried with a shell script in the place of taskkill.exe.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { Pty } from '@synod/pty';
import { temporaryDirectory } from '../../../packages/kernel/test/temporary-directory.js';

/** Plays the part of `synod`. SIGUSR2 stands for the loss of the lock. */
const holder = `
  import { ProcessTree } from ${JSON.stringify(new URL('../dist/process-tree.js', import.meta.url))};
  const tree = new ProcessTree(process.argv.slice(2), process.env);
  const lock = new AbortController();
  process.on('SIGUSR2', () => lock.abort());
  process.on('SIGINT', (signal) => tree.forward(signal));
  const exitCode = tree.run(lock.signal);
  if (process.env.LOSES_LOCK_AT_ONCE) lock.abort();
  process.exitCode = await exitCode;`;
/** Notes its arguments, and whether the process still exists. */
const taskkill = '#!/bin/sh\nkill -0 "$2" && echo "$@" >> "$SystemRoot/calls"\n';

let folder: string;
let server: Server;
const connections: Socket[] = [];
beforeEach(async () => {
  folder = temporaryDirectory();
  mkdirSync(join(folder, 'System32'));
  writeFileSync(join(folder, 'System32', 'taskkill.exe'), taskkill, { mode: 0o755 });
  writeFileSync(join(folder, 'holder.mjs'), holder);
  server = createServer((connection) => connections.push(connection));
  await once(server.listen(0, '127.0.0.1'), 'listening');
});
afterEach(() => {
  for (const connection of connections.splice(0)) connection.destroy();
  server.close();
});

function taskkillCalls(): string {
  const file = join(folder, 'calls');
  return existsSync(file) ? readFileSync(file, 'utf8') : '';
}

function startHolder(command: string[], env: NodeJS.ProcessEnv = {}) {
  const child = spawn(process.execPath, [join(folder, 'holder.mjs'), ...command], {
    env: { ...process.env, SystemRoot: folder, ...env },
  });
  let output = '';
  child.stdout.on('data', (text: Buffer) => (output += text.toString()));
  child.stderr.on('data', (text: Buffer) => (output += text.toString()));
  const result = once(child, 'close').then(() => ({ exitCode: child.exitCode, output }));
  return { child, result };
}

/** Starts a command that lives as long as its connection to this test. */
async function startLongCommand() {
  const { port } = server.address() as AddressInfo;
  const script = `net.connect(${port}, '127.0.0.1').resume().write(String(process.pid))`;
  const started = startHolder([process.execPath, '-e', script]);
  const [connection] = (await once(server, 'connection')) as [Socket];
  const [pid] = (await once(connection, 'data')) as [Buffer];
  return { ...started, pid: pid.toString(), commandEnded: once(connection, 'close') };
}

test.each([
  ['the lock is lost', 'SIGUSR2', 1],
  ['Ctrl-C is pressed', 'SIGINT', 130],
  ['synod is killed', 'SIGKILL', null],
] as const)('when %s, taskkill gets the tree of the command while that still runs', async (_, signal, exitCode) => {
  const { child, result, pid, commandEnded } = await startLongCommand();
  child.kill(signal);
  await commandEnded;
  expect(await result).toEqual({ exitCode, output: '' });
  expect(taskkillCalls()).toBe(`/pid ${pid} /t /f\n`);
});

test('without taskkill, the command itself is still ended', async () => {
  rmSync(join(folder, 'System32'), { recursive: true });
  const { child, result, commandEnded } = await startLongCommand();
  child.kill('SIGUSR2');
  await commandEnded;
  expect(await result).toEqual({ exitCode: 1, output: '' });
});

test('a command that exits passes on its output and exit code, and its id is not used again', async () => {
  writeFileSync(join(folder, 'System32', 'taskkill.exe'), '#!/bin/sh\necho "$@" >> "$SystemRoot/calls"\n');
  const { result } = startHolder(['sh', '-c', 'echo done; exit 7']);
  expect(await result).toEqual({ exitCode: 7, output: 'done\n' });
  expect(taskkillCalls()).toBe('');
});

test('a command does not start if the lock is lost while its starter is loading', async () => {
  const { result } = startHolder(['echo', 'started'], { LOSES_LOCK_AT_ONCE: '1' });
  expect((await result).output).toBe('');
});

test('a command that is not found gives 127', async () => {
  const { result } = startHolder(['no-such-program']);
  expect(await result).toEqual({ exitCode: 127, output: 'synod: cannot run no-such-program: command not found\n' });
});

test('the command reads and writes a terminal through pipes', async () => {
  const script = 'read -r word; test -t 0 || test -t 1 || test -t 2 || echo "piped $word"; echo failed >&2; exit 7';
  const terminal = new Pty(process.execPath, [join(folder, 'holder.mjs'), 'sh', '-c', script]);
  try {
    terminal.press('hello\r');
    await terminal.shows('piped hello');
    await terminal.shows('failed');
    expect(await terminal.exit).toMatchObject({ exitCode: 7 });
  } finally {
    terminal.kill();
  }
});
