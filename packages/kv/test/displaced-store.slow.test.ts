import { once } from 'node:events';
import { cpSync, existsSync, mkdirSync, renameSync, rmSync, symlinkSync } from 'node:fs';
import { createServer } from 'node:net';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals';
import { until } from '@synod/kernel/testing';
import { SharedDirectory, type StoreWatch } from '@synod/server/internal/shared-directory';
import { temporaryDirectory } from '../../kernel/test/temporary-directory.js';
import { openKv, runOnce, type FullKv } from '../src/index.js';

/** No renewal is due during a test, so the store is quiet. */
const ttl = 3_600;

let root: string;
let dataDirectory: string;
const opened: FullKv[] = [];
const logger = { debug() {}, info() {}, warn: jest.fn(), error() {} };
beforeEach(() => {
  root = temporaryDirectory();
  dataDirectory = join(root, 'release', 'data');
  logger.warn.mockClear();
});
afterEach(() => Promise.all(opened.splice(0).map((kv) => kv.close())));

async function open(options: object = {}): Promise<FullKv> {
  const kv = await openKv({ dataDirectory, shared: true, logger, ...options });
  opened.push(kv);
  return kv;
}

/** Resolves once the lock is held. Its task runs until its signal fires, and `ended` is the error of the call. */
function hold(kv: FullKv, name: string): Promise<{ ended: Promise<unknown> }> {
  return new Promise((resolve) => {
    const task = async ({ signal }: { signal: AbortSignal }): Promise<void> => {
      resolve({ ended });
      await once(signal, 'abort');
      signal.throwIfAborted();
    };
    const ended: Promise<unknown> = kv.lock(name, task, { ttl }).catch((error: unknown) => error);
  });
}

const remove = (): void => rmSync(dataDirectory, { recursive: true });
const moveAside = (): void => renameSync(dataDirectory, join(root, 'aside'));

function replaceWithCopy(path: string): void {
  const copy = join(root, 'copy');
  cpSync(path, copy, { recursive: true, filter: (file) => !/shared.(socket|frames)$/.test(file) });
  rmSync(path, { recursive: true });
  renameSync(copy, path);
}

describe.each([
  ['is removed', remove],
  ['is renamed', moveAside],
  ['is replaced with a copy', () => replaceWithCopy(dataDirectory)],
  ['loses its store', () => rmSync(join(dataDirectory, 'store'), { recursive: true })],
  ['gets a copy of its journal', () => replaceWithCopy(join(dataDirectory, 'store', 'journal-2'))],
  ['moves with the folder around it', () => renameSync(dirname(dataDirectory), join(root, 'old-release'))],
])('when the data directory %s', (_, displace) => {
  test('a holder in a store that is not shared loses its lock', async () => {
    const kv = await open({ shared: false });
    const { ended } = await hold(kv, 'job');
    displace();
    expect(await ended).toMatchObject({ message: expect.stringMatching(/was (removed|replaced) while it was in use/) });
  });

  test('holders in the owner and in another process lose their locks (large)', async () => {
    const owner = await open();
    const other = await open();
    const holders = [await hold(owner, 'a'), await hold(other, 'b')];
    displace();
    for (const { ended } of holders) expect(await ended).toMatchObject({ code: 'lock_lost' });
  });
});

test('a holder loses its lock when the lock files of its store are removed', async () => {
  const { ended } = await hold(await open({ shared: false }), 'job');
  for (const name of ['LOCK', 'LOCK.synod']) rmSync(join(dataDirectory, 'store', name));
  expect(await ended).toMatchObject({ code: 'lock_lost' });
});

test('old processes lose their locks and stay off a new store, which goes on when they close (large)', async () => {
  const old = [await open(), await open()];
  const { ended } = await hold(old[1]!, 'job');
  const task = jest.fn();
  const waiting = runOnce(old[0]!, 'waits', () => old[0]!.lock('job', task)).catch((error: unknown) => error);
  remove();
  // Within one process, LevelDB refuses a path until the old server has closed it.
  const successor = await until(() => open().catch(() => undefined));
  expect(await ended).toMatchObject({ code: 'lock_lost', message: expect.stringContaining('removed or replaced') });
  await until(() => JSON.stringify(logger.warn.mock.calls).includes('another store is in its place'));
  for (const kv of old) {
    const refusal = { code: 'unavailable', definite: true, message: expect.stringContaining('it is gone') };
    await expect(kv.put('key', 'old')).rejects.toMatchObject(refusal);
  }
  await Promise.all(old.map((kv) => kv.close()));
  expect(await waiting).toBeInstanceOf(Error);
  expect(task).not.toHaveBeenCalled();
  await successor.put('key', 'new');
  expect(await (await open()).list('')).toMatchObject([{ value: 'new' }]);
});

test('a shared store goes on when its directory is put back', async () => {
  const kv = await open();
  await kv.put('key', 'value');
  const { ended } = await hold(kv, 'job');
  moveAside();
  await ended;
  const job = runOnce(kv, 'meanwhile', async () => (await kv.get('key'))!.value);
  expect(existsSync(dataDirectory)).toBe(false);
  renameSync(join(root, 'aside'), dataDirectory);
  expect(await job).toEqual({ ran: true, value: 'value' });
});

test('a holder loses its lock when the link to its release leads to another store (large)', async () => {
  const current = join(root, 'current');
  const deploy = (release: string): Promise<FullKv> => {
    mkdirSync(join(root, release));
    rmSync(current, { force: true });
    symlinkSync(join(root, release), current);
    return open({ dataDirectory: join(current, 'data') });
  };
  const { ended } = await hold(await deploy('first'), 'job');
  await deploy('second');
  expect(await ended).toMatchObject({ code: 'lock_lost' });
});

test('a server that stops late leaves the socket of its successor in place', async () => {
  const listen = async (path: string) => {
    const server = createServer((connection) => connection.destroy()).listen(path);
    await once(server, 'listening');
    return { close: async () => void (await once(server.close(), 'close')) };
  };
  const before = await SharedDirectory.open(dataDirectory);
  const old = await before.socket.listen(listen, () => {});
  remove();
  const after = await SharedDirectory.open(dataDirectory);
  const successor = await after.socket.listen(listen, () => {});
  await old.close();
  const isServed = await after.isServed();
  await successor.close();
  await Promise.all([before.close(), after.close()]);
  expect(isServed).toBe(true);
});

test('a process looks at its store regularly only while it holds a lock', async () => {
  const watchStore = jest.spyOn(SharedDirectory.prototype, 'watchStore');
  const kv = await open();
  const watch = (await watchStore.mock.results[0]!.value) as StoreWatch;
  watchStore.mockRestore();
  const setPolling = jest.spyOn(watch, 'setPolling');
  await kv.put('key', 'value');
  expect(setPolling).not.toHaveBeenCalled();
  await kv.lock('job', () => expect(setPolling).toHaveBeenLastCalledWith(true));
  expect(setPolling).toHaveBeenLastCalledWith(false);
});

test('an idle owner whose directory was renamed says so, and refuses its next call at once', async () => {
  const kv = await open();
  await kv.put('key', 'value');
  moveAside();
  await until(() => JSON.stringify(logger.warn.mock.calls).includes('has ended'));
  // The error of a call that has been repeated until its deadline begins with "put failed".
  const refusal = { code: 'unavailable', message: expect.stringMatching(/^cannot use the store .* it is gone/) };
  await expect(kv.put('key', 'later', { timeoutMs: 1_000 })).rejects.toMatchObject(refusal);
});
