// The key-value store in the workers of `node:cluster`. This process is their primary.
import cluster from 'node:cluster';
import { once } from 'node:events';
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { freeAddresses } from '@synod/cluster';
import { openKv } from '@synod/kv';
import { repository } from '../../tools/build/shipped.mjs';

const program = `
import { openKv } from '@synod/kv';

process.on('message', () => {});
await openKv(JSON.parse(process.env.OPTIONS)).then(
  () => process.send('open'),
  (error) => process.send(error.message),
);
`;

const workers = [];
let folder;
let kv;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'synod-workers-'));
  symlinkSync(join(repository, 'node_modules'), join(folder, 'node_modules'));
  writeFileSync(join(folder, 'worker.mjs'), program);
  cluster.setupPrimary({ exec: join(folder, 'worker.mjs'), execArgv: [], args: [], cwd: folder, silent: true });
});

afterEach(async () => {
  await Promise.all(workers.splice(0).map((worker) => worker.kill()));
  await kv?.close();
  rmSync(folder, { recursive: true });
});

/** `outcome` is `open`, or the message of the error. */
async function openInWorker(options) {
  const worker = cluster.fork({ OPTIONS: JSON.stringify(options) });
  const exited = once(worker, 'exit');
  const signal = (name) => worker.process.kill(name);
  const kill = () => {
    signal('SIGKILL');
    return exited;
  };
  workers.push({ kill });
  const [outcome] = await once(worker, 'message');
  return { outcome, signal, kill };
}

test.each([
  ['peer', (address) => ({ cluster: 'app', address, discover: [address] })],
  ['client', (client) => ({ client })],
  ['admin', (admin) => ({ admin })],
])('two workers do not share a %s port', async (_, optionsAt) => {
  const [address] = await freeAddresses(1);
  const first = await openInWorker({ dataDirectory: 'first', ...optionsAt(address) });
  const second = await openInWorker({ dataDirectory: 'second', ...optionsAt(address) });
  expect([first.outcome, second.outcome]).toEqual(['open', expect.stringMatching(/in use/)]);
});

test('a second worker with the same address and directory is pointed to `shared`', async () => {
  const [address] = await freeAddresses(1);
  const options = { cluster: 'app', address, discover: [address], dataDirectory: 'data' };
  await openInWorker(options);
  expect((await openInWorker(options)).outcome).toMatch(/already in use.*`shared: true`/);
});

test.each([
  ['short', 'data'],
  ['long', 'x'.repeat(200)],
])('on a %s path, a frozen owner keeps the store, and a lock and a watch outlast its kill', async (_, path) => {
  const options = { dataDirectory: join(folder, path), shared: true };
  const owner = await openInWorker(options);
  kv = await openKv(options);
  const events = kv.watch('k', { fromRevision: 1 });
  await kv.put('k', 'before');
  expect((await events.next()).value.entry.value).toBe('before');
  const holdThroughCrash = async ({ guard }) => {
    owner.signal('SIGSTOP');
    await expect(kv.get('k', { timeoutMs: 500 })).rejects.toMatchObject({ definite: true });
    await owner.kill();
    await kv.revision();
    return kv.transaction({ if: [guard], then: [{ put: 'k', value: 'after' }] });
  };
  expect(await kv.lock('job', holdThroughCrash, { ttl: 600 })).toMatchObject({ succeeded: true });
  expect((await events.next()).value.entry.value).toBe('after');
});
