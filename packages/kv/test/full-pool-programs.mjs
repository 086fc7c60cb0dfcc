// Programs that use a store on disk while Node's thread pool is full, or while they cannot have a thread. Each prints
// `done` and ends by itself. Arguments: the program's name, a directory with a named pipe `pipe`, and options as JSON.
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { openKv } from '@synod/kv';

const [name, directory, given] = process.argv.slice(2);
const { addresses, ...options } = JSON.parse(given);
const dataDirectory = join(directory, 'data');
const open = (more) => openKv({ dataDirectory, ...options, ...more });

async function withFullPool(task) {
  const pipe = join(directory, 'pipe');
  const readers = [1, 2, 3, 4].map(() => new Promise((opened) => fs.open(pipe, 'r', opened)));
  try {
    await task();
  } finally {
    fs.openSync(pipe, 'r+');
    await Promise.all(readers);
  }
}

/**
 * In seconds. A renewal that needs the full pool waits for ever, so any TTL detects it. A stall of the process for half
 * the TTL also loses the lock, and a busy machine has stalls of several seconds.
 */
const ttl = 15;

/** Writes and reads under a lock, for longer than the lock lasts without a renewal. */
async function work(kv, lock) {
  const task = async ({ signal }) => {
    const endsAt = performance.now() + (ttl + 1) * 1_000;
    for (let round = 0; performance.now() < endsAt; round++) {
      await sleep(250);
      await kv.put(lock, String(round));
      assert.equal((await kv.get(lock)).value, String(round));
    }
    signal.throwIfAborted();
  };
  await kv.lock(lock, task, { ttl });
}

async function workWithFullPool(stores) {
  for (const kv of stores) await kv.put('key', 'before');
  await withFullPool(() => Promise.all(stores.map((kv, i) => work(kv, `lock-${i}`))));
  await Promise.all(stores.map((kv) => kv.close()));
}

async function withoutDescriptors(task) {
  const held = [];
  assert.throws(() => {
    for (;;) held.push(fs.openSync('/dev/null'));
  }, /EMFILE/);
  await task();
  for (const descriptor of held) fs.closeSync(descriptor);
}

const programs = {
  async single() {
    await workWithFullPool([await open()]);
  },

  async shared() {
    await workWithFullPool([await open({ shared: true }), await open({ shared: true })]);
  },

  async replicas() {
    const servers = addresses.map((address, i) => ({ id: `S${i + 1}`, address }));
    const opened = servers.map(({ id }) => open({ cluster: 'test', servers, id, dataDirectory: join(directory, id) }));
    await workWithFullPool(await Promise.all(opened));
  },

  /** With `auto`, the two stores first need a thread when none can start. */
  async 'no-descriptors'() {
    const stores = [await open(), await open({ dataDirectory: join(directory, 'second') })];
    await withoutDescriptors(async () => {
      for (const kv of [...stores, ...stores]) await kv.put('key', 'x'.repeat(300_000));
    });
    await Promise.all(stores.map((kv) => kv.close()));
  },

  async 'no-threads'() {
    const kv = await open();
    await kv.put('key', 'before');
    let write;
    await withFullPool(async () => {
      write = kv.put('key', 'during', { timeoutMs: 30_000 });
      while (!kv.replica.diskProblem) await sleep(50);
      assert.match(kv.replica.diskProblem, /thread pool is full/);
    });
    await write;
    await kv.close();
  },
};

await programs[name]();
console.log('done');
