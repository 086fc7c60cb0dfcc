// Programs whose own work, or whose limits, a store must live with. Each prints `done` and ends by itself. Arguments:
// the program's name, an empty directory, and options as JSON.
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { join } from 'node:path';
import { defineJob, openKv, runOnce } from '@synod/kv';

const [name, directory, given] = process.argv.slice(2);
const { addresses, kind, options, backsUp, freeDescriptors } = JSON.parse(given);
const dataDirectory = join(directory, 'data');
const logger = { debug() {}, info() {}, warn() {}, error() {} };
const open = (options) => openKv({ logger, ...options });
const servers = addresses.map((address, i) => ({ id: `S${i + 1}`, address }));

/** A store in memory loads the server, but not the addons. */
const inMemory = kind === 'disk after memory' ? await open({ memory: true }) : undefined;

/** Each resolves to open stores, of which the program uses the last. */
const kinds = {
  memory: async () => [await open({ memory: true })],
  disk: async () => [await open({ dataDirectory })],
  'disk after memory': async () => [inMemory, await open({ dataDirectory })],
  owner: async () => [await open({ dataDirectory, shared: true })],
  worker: async () => [await open({ dataDirectory, shared: true }), await open({ dataDirectory, shared: true })],
  cluster: () =>
    Promise.all(servers.map(({ id }) => open({ cluster: 'test', servers, id, dataDirectory: join(directory, id) }))),
  remote: async () => [await open({ endpoints: addresses[0] })],
};

/** Takes time as synchronous work does, without needing a CPU. */
function block(ms) {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}

async function callsOf(kv) {
  const lease = await kv.lease({ ttl: 600 });
  const job = defineJob(kv, 'job', () => {});
  const events = kv.watch('batch/', { prefix: true });
  await kv.transaction({ then: [1, 2, 3, 4].map((i) => ({ put: `batch/${i}`, value: '' })) });
  return {
    put: () => kv.put('key', 'value'),
    'put with ttl': () => kv.put('key', 'value', { ttl: 600 }),
    increment: () => kv.increment('counter'),
    get: () => kv.get('key'),
    'stale get': () => kv.get('key', { stale: true }),
    'stale revision': () => kv.revision({ stale: true }),
    'failing get': () => assert.rejects(kv.get('key', { stale: true, revision: 1_000_000 })),
    timeToLive: () => kv.timeToLive(lease),
    'next event of a batch': () => events.next(),
    lock: () => kv.lock('lock', () => {}),
    runOnce: () => runOnce(kv, 'once', () => {}),
    run: () => job.run('id'),
  };
}

function takeAllDescriptors() {
  const held = [];
  assert.throws(() => {
    for (;;) held.push(fs.openSync('/dev/null'));
  }, /EMFILE/);
  return held;
}

const programs = {
  async timers() {
    const stores = await kinds[kind]();
    const calls = await callsOf(stores.at(-1));
    let hasTimerRun = false;
    const timer = setInterval(() => (hasTimerRun = true), 10);
    for (const [callName, call] of Object.entries(calls)) {
      await call();
      for (let step = 1; step <= 3; step++) {
        hasTimerRun = false;
        block(100);
        await call();
        assert.ok(hasTimerRun, `no timer ran after step ${step} and ${callName}`);
      }
    }
    clearInterval(timer);
    await Promise.all(stores.map((kv) => kv.close()));
  },

  /** Frees one descriptor after each refusal, so that the open begins with as few as it accepts. */
  async 'few-descriptors'() {
    const held = takeAllDescriptors();
    let stores;
    while (!stores) {
      try {
        stores = await kinds[kind]();
      } catch (error) {
        assert.match(error.message, /too many open files/i);
        assert.notEqual(error.code, 'EMFILE');
        fs.closeSync(held.pop());
      }
    }
    for (const descriptor of held) fs.closeSync(descriptor);
    await Promise.all(stores.map((kv) => kv.close()));
  },

  /**
   * Leaves exactly `freeDescriptors` free, however many this version of Node holds itself. The store of a worker or of a
   * remote client is served by the test.
   */
  async 'low-limit'() {
    for (const descriptor of takeAllDescriptors().slice(0, freeDescriptors)) fs.closeSync(descriptor);
    const kv = await open(options);
    await kv.put('key', 'value');
    if (backsUp) await kv.backup(join(directory, 'backup'));
    await kv.close();
  },

  async 'backup-without-descriptors'() {
    const [kv] = await kinds[kind]();
    await kv.revision();
    const held = takeAllDescriptors();
    await assert.rejects(kv.backup(join(directory, 'backup')), { code: 'unavailable', message: /too many open/ });
    for (const descriptor of held) fs.closeSync(descriptor);
    await kv.backup(join(directory, 'backup'));
    await kv.close();
  },

  async 'address-space'() {
    // A store starts one or two disk threads, as timing has it.
    let threads = 0;
    process.on('worker', () => threads++);
    const reservedMiB = () => Number(/VmSize:\s*(\d+)/.exec(fs.readFileSync('/proc/self/status', 'utf8'))[1]) / 1024;
    const first = await open({ dataDirectory: join(directory, 'first') });
    await first.put('key', 'value');
    const before = reservedMiB();
    const kv = await open({ dataDirectory, diskIo: 'async' });
    await kv.put('key', 'value');
    const addedMiB = reservedMiB() - before;
    // V8 takes about 330 MiB for any thread. Its default room for the thread's code would alone reach this bound.
    assert.ok(addedMiB < 512 * threads, `${threads} disk threads have reserved ${addedMiB} MiB`);
    await Promise.all([first.close(), kv.close()]);
  },
};

await programs[name]();
console.log('done');
