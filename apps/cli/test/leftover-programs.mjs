// Opens, uses and closes one kind of store, replica or client, and asserts that nothing of it remains in this process.
// Prints `clean`. Needs `--expose-gc`. Arguments: the kind, an empty directory, and as JSON the `free` addresses and
// those of running `servers`.
import assert from 'node:assert/strict';
import { createHook } from 'node:async_hooks';
import { once } from 'node:events';
import fs from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { setImmediate as endOfTurn, setTimeout as sleep } from 'node:timers/promises';
import { connect } from '@synod/client';
import { defineJob, openKv, scheduleJob } from '@synod/kv';
import { startReplica } from '@synod/replica';

const [kind, directory, given] = process.argv.slice(2);
const { free, servers } = JSON.parse(given);
const logger = { debug() {}, info() {}, warn() {}, error() {} };
const members = ['S1', 'S2', 'S3'].map((id, i) => ({ id, address: free[i] }));

/** Uses each feature that starts a timer, and leaves a watch, a lease and a schedule running for `close` to end. */
async function useAndClose(...stores) {
  for (const kv of stores) {
    const events = kv.watch('key');
    await kv.put('key', 'value', { ttl: 60 });
    await events.next();
    await kv.increment('counter');
    await kv.lease();
    await kv.lock('lock', () => {});
    await defineJob(kv, 'job', () => {}).run('id');
    scheduleJob(kv, 'yearly', '0 0 1 1 *', () => {});
  }
  for (const kv of stores) await kv.close();
  return stores.flatMap((kv) => (kv.replica ? [kv, kv.replica] : [kv]));
}

/** The logger is the object to watch, because only a server that lives on keeps it. */
async function failToOpen(options, problem) {
  const ownLogger = { ...logger };
  await assert.rejects(openKv({ ...options, logger: ownLogger }), problem);
  return [ownLogger];
}

async function whileTaken(address, task) {
  const [host, port] = address.split(':');
  const server = createServer().listen(Number(port), host);
  await once(server, 'listening');
  try {
    return await task();
  } finally {
    await once(server.close(), 'close');
  }
}

/** Each takes a new data directory, and resolves to the objects that must be collected. */
const kinds = {
  memory: async () => useAndClose(await openKv({ memory: true })),
  disk: async (dataDirectory) => useAndClose(await openKv({ dataDirectory })),
  threads: async (dataDirectory) => useAndClose(await openKv({ dataDirectory, diskIo: 'async' })),
  ports: async (dataDirectory) => useAndClose(await openKv({ dataDirectory, client: free[0], admin: free[1] })),

  async shared(dataDirectory) {
    const options = { dataDirectory, shared: true, logger: { ...logger } };
    const owner = await openKv(options);
    const worker = await openKv(options);
    await worker.backup(`${dataDirectory}.backup`);
    return [options.logger, ...(await useAndClose(worker, owner))];
  },

  async cluster(dataDirectory) {
    const open = ({ id }) => openKv({ cluster: 'c', servers: members, id, dataDirectory: dataDirectory + id, logger });
    return useAndClose(...(await Promise.all(members.map(open))).reverse());
  },

  async instance(dataDirectory) {
    const [address] = free;
    return useAndClose(await openKv({ dataDirectory, cluster: 'c', address, discover: [address], voters: 1, logger }));
  },

  remote: async () => useAndClose(await openKv({ endpoints: servers.kv })),

  async 'remote without a server'() {
    const kv = await openKv({ endpoints: free[0], timeoutMs: 300, logger });
    await assert.rejects(kv.put('key', 'value'));
    await kv.close();
    return [kv];
  },

  async replicas(dataDirectory) {
    const start = ({ id }) =>
      startReplica({ cluster: 'c', servers: members, id, dataDirectory: dataDirectory + id, logger, apply: () => 1 });
    const replicas = await Promise.all(members.map(start));
    await replicas[0].submit('command');
    for (const replica of replicas) await replica.stop();
    return replicas;
  },

  async client() {
    const client = connect({ servers: servers.registers });
    await client.register('key').write('value');
    await client.register('key').read();
    client.close();
    return [client];
  },

  async 'a directory that is in use'(dataDirectory) {
    const first = await openKv({ dataDirectory });
    const refused = await failToOpen({ dataDirectory }, /is locked/);
    const refusedShared = await failToOpen({ dataDirectory, shared: true }, /is locked/);
    await first.close();
    return [...refused, ...refusedShared];
  },

  'a peer port that is taken': (dataDirectory) =>
    whileTaken(free[0], () =>
      failToOpen({ dataDirectory, cluster: 'c', servers: members, id: 'S1' }, /already in use/),
    ),
  'a client port that is taken': (dataDirectory) =>
    whileTaken(free[0], () => failToOpen({ dataDirectory, client: free[0] }, /already in use/)),
};

/** The timers that have neither run nor been cleared, each with the stack of its start. */
const timers = new Map();
createHook({
  init(id, type) {
    if (type === 'Timeout') timers.set(id, new Error().stack);
  },
  destroy: (id) => timers.delete(id),
}).enable();

function resources() {
  const count = (folder) => (fs.existsSync(folder) ? fs.readdirSync(folder).length : 0);
  const listeners = process.eventNames().map((name) => `${String(name)}: ${process.listenerCount(name)}`);
  return { descriptors: count('/proc/self/fd'), threads: count('/proc/self/task'), listeners };
}

async function runOnce(name) {
  const objects = await kinds[kind](join(directory, name));
  return objects.map((object) => new WeakRef(object));
}

/** Descriptors and threads end a moment after their owner has closed them. */
async function eventually(check) {
  for (let attempts = 1; ; attempts++) {
    await sleep(20);
    await endOfTurn();
    globalThis.gc();
    await endOfTurn();
    try {
      return check();
    } catch (error) {
      if (attempts === 100) throw error;
    }
  }
}

function assertGone(references) {
  const running = [...timers.values()];
  assert.deepEqual(running, []);
  assert.deepEqual(
    references.map((reference) => reference.deref()?.constructor.name),
    references.map(() => undefined),
  );
}

// Node's pool and LevelDB's thread start once and stay, so a first round sets the level to which the second must return.
await fs.promises.readdir(directory);
const listenersAtStart = resources().listeners;
const first = await runOnce('first');
await eventually(() => assertGone(first));
const level = resources();
const second = await runOnce('second');
await eventually(() => {
  assertGone(second);
  const { descriptors, threads, listeners } = resources();
  assert.ok(descriptors <= level.descriptors, `${descriptors} descriptors instead of ${level.descriptors}`);
  assert.ok(threads <= level.threads, `${threads} threads instead of ${level.threads}`);
  assert.deepEqual(listeners, listenersAtStart);
});
console.log('clean');
