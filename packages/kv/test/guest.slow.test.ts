import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, jest, test } from '@jest/globals';
import { freeAddresses } from '@synod/server/testing';
import { temporaryDirectory } from '../../kernel/test/temporary-directory.js';
import { openKv } from '../src/index.js';

const programs = fileURLToPath(new URL('./guest-programs.mjs', import.meta.url));
const timeoutMs = 60_000;
jest.setTimeout(timeoutMs);

/** Runs a program with at most 256 open files, and returns what it has printed. */
async function run(name: string, kind?: string, more: object = {}): Promise<string> {
  const directory = temporaryDirectory();
  const options = JSON.stringify({ kind, addresses: await freeAddresses(3), ...more });
  const args = ['-c', 'ulimit -n 256 && exec "$@"', 'sh', process.execPath, programs, name, directory, options];
  // glibc would reserve 64 MiB for each thread that happens to allocate, which would blur what the store reserves.
  const env = { ...process.env, MALLOC_ARENA_MAX: '1' };
  const { stdout } = await promisify(execFile)('sh', args, { env, timeout: timeoutMs - 5_000, killSignal: 'SIGKILL' });
  return stdout.trim();
}

// These programs mostly sleep, so they run together.
test.concurrent.each(['memory', 'disk', 'owner', 'worker', 'cluster'])(
  "a program's timers run between steps of 100 ms, whichever call it awaits between them: %s",
  async (kind) => {
    expect(await run('timers', kind)).toBe('done');
  },
);

test.each(['remote', 'memory', 'disk', 'disk after memory', 'owner'])(
  'an open that lacks descriptors says so, and succeeds once there are enough: %s',
  async (kind) => {
    expect(await run('few-descriptors', kind)).toBe('done');
  },
);

test.each(['memory', 'disk', 'disk threads', 'owner', 'worker', 'remote', 'cluster'])(
  'a store opens with 36 free descriptors: %s',
  async (kind) => {
    const dataDirectory = temporaryDirectory();
    const [address] = await freeAddresses(1);
    const options = {
      memory: { memory: true },
      disk: { dataDirectory },
      'disk threads': { dataDirectory, diskIo: 'async' },
      owner: { dataDirectory, shared: true },
      worker: { dataDirectory, shared: true },
      remote: { endpoints: address },
      cluster: { dataDirectory, cluster: 'test', servers: [{ id: 'S1', address }], id: 'S1' },
    }[kind];
    const needsServer = kind === 'worker' || kind === 'remote';
    const server = needsServer ? await openKv({ dataDirectory, shared: true, client: address }) : undefined;
    // An owner's backup needs gRPC and the HTTP gateway, for which this limit leaves no room.
    const backsUp = kind !== 'owner';
    // A store starts one or two disk threads, as timing has it. Node takes one more descriptor for each.
    const forNodesThreads = kind === 'disk threads' ? 2 : 0;
    try {
      expect(await run('low-limit', kind, { options, backsUp, freeDescriptors: 36 + forNodesThreads })).toBe('done');
    } finally {
      await server?.close();
    }
  },
);

test("a shared store's owner writes a backup with 58 free descriptors", async () => {
  const options = { dataDirectory: temporaryDirectory(), shared: true };
  expect(await run('low-limit', 'owner', { options, backsUp: true, freeDescriptors: 58 })).toBe('done');
});

test.each(['disk', 'owner'])('a backup succeeds after one has lacked descriptors: %s', async (kind) => {
  expect(await run('backup-without-descriptors', kind)).toBe('done');
});

const onLinux = process.platform === 'linux' ? test : test.skip; // the program reads /proc
onLinux('disk threads reserve little address space, so that they fit under `ulimit -v`', async () => {
  expect(await run('address-space')).toBe('done');
});
