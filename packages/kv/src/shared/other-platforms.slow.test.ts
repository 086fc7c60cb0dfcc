// Runs a shared store on Linux with the sockets of the other platforms.
import { once } from 'node:events';
import * as fs from 'node:fs';
import { createServer } from 'node:net';
import * as os from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals';
import type { FullKv } from '../index.js';

// macOS has no /proc, and each test has a folder of its own for temporary files.
let temporary: string;
const existsSync = (path: string) => path !== '/proc/self/fd' && fs.existsSync(path);
jest.unstable_mockModule('node:fs', () => ({ ...fs, existsSync }));
jest.unstable_mockModule('node:os', () => ({ ...os, tmpdir: () => temporary }));

const { namedPipes } = await import('../../../server/src/shared-sockets/named-pipes.js');
const { unixSockets } = await import('../../../server/src/shared-sockets/unix-sockets.js');
const { openKv } = await import('../index.js');
const { attachShared } = await import('./attach.js');

const describeOnLinux = process.platform === 'linux' ? describe : describe.skip; // only Linux has abstract sockets

let root: string;
let dataDirectory: string;
const opened: FullKv[] = [];
beforeEach(() => {
  root = fs.mkdtempSync(join(os.tmpdir(), 'synod-kv-'));
  dataDirectory = join(root, 'deep'.repeat(30));
  temporary = join(root, 'tmp');
  fs.mkdirSync(temporary);
});
afterEach(async () => {
  await Promise.all(opened.splice(0).map((kv) => kv.close()));
  jest.restoreAllMocks();
  fs.rmSync(root, { recursive: true });
});

async function open(): Promise<FullKv> {
  const kv = await openKv({ dataDirectory, shared: true });
  opened.push(kv);
  return kv;
}

/** A client that speaks gRPC, as the command `synod` does. */
async function attach(): Promise<FullKv> {
  const { kv } = await attachShared({ dataDirectory, timeoutMs: 10_000 });
  opened.push(kv);
  return kv;
}

test('workers and commands outlast a takeover after macOS has removed their temporary links', async () => {
  const owner = await open();
  const worker = await open();
  const command = await attach();
  await command.increment('n');
  const folders = fs.readdirSync(temporary);
  expect(folders).toHaveLength(3);
  for (const folder of folders) fs.rmSync(join(temporary, folder), { recursive: true });

  await worker.backup(join(root, 'backup'));
  await owner.close();
  expect(await worker.increment('n')).toBe(2);
  expect(await command.increment('n')).toBe(3);
  await command.close();
  await worker.close();
  expect(fs.readdirSync(temporary)).toEqual([]);
});

describeOnLinux('over named pipes', () => {
  // Abstract sockets stand in for the pipes: anyone can take a free name of either.
  const pipes = namedPipes('\0');
  beforeEach(() => {
    jest.spyOn(unixSockets, 'socketsIn').mockImplementation((folder) => pipes.socketsIn(folder));
  });

  test('workers, commands and backups follow the owner, and send nothing to whoever takes its old names', async () => {
    const owner = await open();
    const worker = await open();
    const command = await attach();
    const events = command.watch('n', { fromRevision: 1 });
    await worker.increment('n');
    await command.increment('n');
    const oldNames = ['socket', 'frames'].map((file) => fs.readFileSync(join(dataDirectory, 'shared', file), 'utf8'));

    await owner.close();
    const overheard: Buffer[] = [];
    const strangers = oldNames.map((name) =>
      createServer((connection) => connection.on('data', (chunk: Buffer) => overheard.push(chunk))).listen(`\0${name}`),
    );
    try {
      await Promise.all(strangers.map((stranger) => once(stranger, 'listening')));
      expect(await worker.increment('n')).toBe(3);
      expect(await command.increment('n')).toBe(4);
      await worker.backup(join(root, 'backup'));
      for (const value of ['1', '2', '3', '4']) expect((await events.next()).value).toMatchObject({ entry: { value } });
      expect(overheard).toEqual([]);
    } finally {
      for (const stranger of strangers) stranger.close();
    }
  });
});
