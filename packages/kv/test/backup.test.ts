import { createHash } from 'node:crypto';
import { chmod, lstat, readdir, readFile, stat, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Server, ServerCredentials, status, type ServerWritableStream } from '@grpc/grpc-js';
import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';
import { cleanup } from '@synod/rpc/testing';
import { TemporaryFile } from '@synod/server/internal/backup';
import { temporaryDirectory } from '../../kernel/test/temporary-directory.js';
import { startServedStore } from './relayed-store.js';
import { openKv } from '../src/index.js';
import { pb } from '../src/protocol/protocol.js';
import { startTestKv } from '../src/testing/index.js';

type Call = ServerWritableStream<object, pb.SnapshotResponse>;

const opened = cleanup(afterEach);
const start = Buffer.from('synod backup 1\n');
const whole = Buffer.concat([start, createHash('sha256').update(start).digest()]);
let folder: string;
let file: string;

beforeEach(() => {
  folder = temporaryDirectory();
  file = join(folder, 'night.backup');
});
afterEach(() => void jest.restoreAllMocks());

/** A server that has only the method `Snapshot`. Resolves to its address. */
async function serving(snapshot: (call: Call) => void): Promise<string> {
  const server = new Server();
  server.addService({ snapshot: pb.MaintenanceService.snapshot }, { snapshot });
  const port = await new Promise<number>((resolve, reject) => {
    server.bindAsync('127.0.0.1:0', ServerCredentials.createInsecure(), (error, bound) =>
      error ? reject(error) : resolve(bound),
    );
  });
  opened({ close: () => server.forceShutdown() });
  return `127.0.0.1:${port}`;
}

function sending(blob: Buffer): (call: Call) => void {
  return (call) => {
    call.write({ blob });
    call.end();
  };
}

function failing(code: status, details: string): (call: Call) => void {
  return (call) => call.write({ blob: start }, () => call.emit('error', { code, details }));
}

const etcdSnapshot = Buffer.concat([Buffer.alloc(16), Buffer.from('edda0ced', 'hex'), Buffer.alloc(492)]);

test.each([
  ['ends without a checksum', sending(Buffer.concat([start, Buffer.alloc(512)])), 'corrupt', /cut short/],
  ['breaks off', failing(status.UNAVAILABLE, 'stopped'), 'unavailable', /no backup was written/],
  ['comes from a damaged store', failing(status.DATA_LOSS, 'it is damaged'), 'corrupt', /it is damaged/],
  ['is a snapshot of etcd', sending(etcdSnapshot), 'refused', /etcdctl snapshot save/],
  ['falls silent', (call: Call) => void call.write({ blob: start }), 'deadline', /has sent nothing/],
])('a backup that %s is rejected, and leaves only the older file', async (_, snapshot, code, message) => {
  await writeFile(file, 'older');
  const kv = opened(await openKv({ endpoints: await serving(snapshot) }));
  const timeoutMs = ['unavailable', 'deadline'].includes(code) ? 400 : 10_000;
  await expect(kv.backup(file, { timeoutMs })).rejects.toMatchObject({ code, message: expect.stringMatching(message) });
  expect(await readdir(folder)).toEqual(['night.backup']);
  expect(await readFile(file, 'utf8')).toBe('older');
});

test('a backup that breaks off begins again at the next server', async () => {
  const endpoints = [await serving(failing(status.UNAVAILABLE, 'stopped')), await serving(sending(whole))];
  await opened(await openKv({ endpoints })).backup(file);
  expect(await readFile(file)).toEqual(whole);
});

test.each(['its signal', 'a close'])('%s ends a backup, and leaves no file', async (cause) => {
  const controller = new AbortController();
  const end = (): void => (cause === 'a close' ? void kv.close() : controller.abort());
  const kv = opened(await openKv({ endpoints: await serving(end), timeoutMs: Infinity }));
  await expect(kv.backup(file, { signal: controller.signal })).rejects.toMatchObject({ code: 'cancelled' });
  expect(await readdir(folder)).toEqual([]);
});

test('a new backup is private, and one behind a link keeps the link and its mode', async () => {
  const kv = opened(await openKv({ memory: true }));
  await kv.backup(file);
  expect((await stat(file)).mode & 0o777).toBe(0o600);
  await chmod(file, 0o640);
  await symlink(file, join(folder, 'latest'));
  await kv.put('key', 'a later value');
  await kv.backup(join(folder, 'latest'));
  expect((await lstat(join(folder, 'latest'))).isSymbolicLink()).toBe(true);
  expect((await stat(file)).mode & 0o777).toBe(0o640);
  expect(await readFile(file, 'latin1')).toContain('a later value');
});

test("a client's backup needs no room on the server's disk", async () => {
  const { kv, endpoint } = opened(await startServedStore());
  await kv.put('key', 'the value');
  jest.spyOn(TemporaryFile, 'create').mockRejectedValue(new Error('no room'));
  await opened(await openKv({ endpoints: endpoint })).backup(file);
  expect(await readFile(file, 'latin1')).toContain('the value');
});

test("a path that cannot take a backup is refused, above all one of the store's files", async () => {
  const kv = opened(await openKv({ dataDirectory: folder }));
  for (const path of ['', undefined!, folder, join(folder, 'absent', 'file'), join(folder, 'store', 'CURRENT')]) {
    await expect(kv.backup(path)).rejects.toMatchObject({ code: 'invalid_argument' });
  }
  expect(await readFile(join(folder, 'store', 'CURRENT'), 'utf8')).toMatch(/^MANIFEST/);
});

test('a simulated store refuses a backup', async () => {
  const store = await startTestKv({ servers: 1 });
  opened({ close: () => store.stop() });
  await expect(store.client().backup(file)).rejects.toMatchObject({ code: 'refused' });
});
