// `node instances.mjs`, or with `--dns` inside the namespaces of `isolated`: identical key-value servers under light load are
// replaced, scaled and moved without an operator, and then recovered by one. It prints each step, and throws if one fails.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { until } from '@synod/kernel/testing';
import { openKv } from '@synod/kv';
import { ReplicaConnection } from '@synod/rpc/client';
import { Subprocess } from '@synod/server/internal/subprocess';
import { loopback, namespaces } from './places.mjs';
import { recorded } from './systems.mjs';

const limits = { timeoutMs: 2000 };
const patience = { timeoutMs: 90_000, ignoreErrors: true };
/** Between two operations of one client. */
const pauseMs = 100;

const directory = mkdtempSync(join(tmpdir(), 'synod-instances-'));
const places = process.argv.includes('--dns') ? namespaces(directory) : loopback;
/** @param {string} name */
const program = (name) => fileURLToPath(new URL(`../../bin/${name}.js`, import.meta.url));
/** @param {string[]} args */
const synod = (...args) =>
  execFileSync(process.execPath, [program('synod'), ...args], { cwd: directory, encoding: 'utf8' });

/** Oldest first. @type {Instance[]} */
let running = [];
/** By address. @type {Map<string, import('@synod/kv').Kv>} */
const clients = new Map();
const at = (/** @type {string} */ address) => clients.get(address) ?? assert.fail(address);
const operate = recorded(
  directory,
  'history',
  async (address) => (await at(address).get('key'))?.value ?? null,
  (address, value) => at(address).put('key', value),
);
/** Keys that are written once, because a later write would hide the loss of an earlier one. @type {string[]} */
const acknowledged = [];
let keys = 0;
let isLoaded = true;

/** One process, and the client that uses only this one. */
class Instance {
  successes = 0;
  #process;

  /** @param {string} disk @param {import('./places.mjs').Place} place @param {string} discover */
  constructor(disk, place, discover) {
    this.disk = disk;
    this.place = place;
    const [command = '', ...args] = [
      ...[...place.prefix, process.execPath, program('synod-kv-server'), '--data', join(directory, disk)],
      ...['--address', place.address, '--client', place.client, '--admin', place.admin],
      ...['--cluster', 'app', '--discover', discover, '--remove-after-ms', '8000'],
    ];
    this.#process = new Subprocess(command, args);
    void this.#process.ended.then((reason) => assert.fail(`${disk} has ended: ${reason}`));
  }

  /** What a readiness probe finds. */
  async readiness() {
    return (await fetch(`http://${this.place.admin}/readyz`, { signal: AbortSignal.timeout(limits.timeoutMs) })).text();
  }

  status() {
    const connection = new ReplicaConnection(this.place.address, { useProxy: false });
    return connection.status(limits).finally(() => connection.close());
  }

  /** Waits until it is ready, and starts its client. */
  async serve() {
    await until(async () => (await this.readiness()).startsWith('ready'), `${this.disk} is ready`, patience);
    clients.set(this.place.address, await openKv({ endpoints: this.place.client, ...limits }));
    this.loaded = this.#load();
  }

  /** @param {NodeJS.Signals} signal */
  async stop(signal) {
    const { code } = await this.#process.kill(signal);
    if (signal === 'SIGTERM') assert.equal(code, 0);
    running = running.filter((other) => other !== this);
    this.place.vanish?.();
    void this.loaded?.then(() => at(this.place.address).close());
  }

  async #load() {
    while (isLoaded && running.includes(this)) {
      const key = `once/${++keys}`;
      try {
        await operate(this.place.address);
        await at(this.place.address).put(key, '');
        acknowledged.push(key);
        this.successes++;
      } catch {
        // The history has the failure, and the key may or may not exist.
      }
      await sleep(pauseMs);
    }
  }
}

/**
 * Starts an instance on each of these disks, at a new address unless a place is given.
 *
 * @param {string[]} disks
 * @param {import('./places.mjs').Place} [given]
 */
async function launch(disks, given) {
  const made = await Promise.all(disks.map(async (disk) => ({ disk, place: given ?? (await places.make()) })));
  const discover = places.publish([...running, ...made].map(({ place }) => place));
  const started = made.map(({ disk, place }) => new Instance(disk, place, discover));
  running = [...running, ...started];
  return started;
}

/** @param {string[]} disks */
const start = async (disks) => Promise.all((await launch(disks)).map((instance) => instance.serve()));
/** @type {(some: Instance[], signal: NodeJS.Signals) => Promise<unknown>} */
const stop = (some, signal) => Promise.all(some.map((instance) => instance.stop(signal)));

/** Waits until exactly the running instances are members, three of them vote, and each has every key. @param {string} what */
async function settled(what) {
  const addresses = running.map(({ place }) => place.address).sort();
  const checks = running.map(async (instance) => {
    const { successes, place, disk } = instance;
    const isSettled = async () => {
      const { members } = await instance.status();
      assert.deepEqual(members.map(({ address }) => address).sort(), addresses);
      return members.filter(({ role }) => role === 'voter').length === 3;
    };
    await until(isSettled, `${what}, for ${disk}`, patience);
    await until(() => !isLoaded || instance.successes >= successes + 4, `${disk} serves`, patience);
    const expected = [...acknowledged];
    const entries = await until(() => at(place.address).list('once/'), `${disk} lists the keys`, patience);
    const found = new Set(entries.map(({ key }) => key));
    assert.deepEqual(
      expected.filter((key) => !found.has(key)),
      [],
    );
  });
  await Promise.all(checks);
  console.log(`${(performance.now() / 1000).toFixed(1)} s: ${what}, with ${acknowledged.length} keys`);
}

/** Writes the file that `recover` and `restore` need. Discovery corrects its addresses. @param {string[]} ids */
async function configure(ids) {
  const servers = await Promise.all(ids.map(async (id) => ({ id, address: (await places.make()).address })));
  writeFileSync(join(directory, 'cluster.yaml'), JSON.stringify({ cluster: 'app', servers }));
}

process.on('exit', () => {
  for (const instance of running) {
    void instance.stop('SIGKILL');
    const log = join(directory, instance.disk, 'server.log');
    if (existsSync(log)) console.error(`${instance.disk}:\n${readFileSync(log, 'utf8').slice(-3000)}`);
  }
  rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
});

await start(['a', 'b', 'c']);
await settled('the cluster has formed');

// As in a rolling deployment, each step waits only until the new instance is ready.
await stop(running.slice(0, 1), 'SIGKILL');
await start(['d']);
await stop(running.slice(0, 1), 'SIGTERM');
await start(['e']);
await start(['f']);
await stop(running.slice(0, 1), 'SIGTERM');
await settled('every instance is replaced');

await start(['g', 'h', 'i', 'j']);
await settled('there are seven');
await stop(running.slice(0, 4), 'SIGTERM');
await settled('the three voters and a learner have stopped at once');

await stop(running, 'SIGKILL');
await start(['h', 'i', 'j']);
await settled('all have restarted at new addresses');

isLoaded = false;
await Promise.all(running.map(({ loaded }) => loaded));
await settled('the load has ended');
console.log(synod('check', 'history.jsonl'));

await stop(running.slice(1), 'SIGKILL');
const waiting = await launch(['k', 'l']);
for (const instance of running) {
  await until(
    async () => (await instance.readiness()).includes('`synod recover`'),
    `${instance.disk} gives advice`,
    patience,
  );
}
const survivor = running[0] ?? assert.fail('one instance has survived');
await survivor.stop('SIGTERM');
await configure(['R']);
synod('recover', 'h', '--config', 'cluster.yaml', '--out', 'recovered', '--yes');
// The empty instances join only a cluster that their own `discover` leads to, and a fixed list has no new address.
const recovered = await launch(['recovered/R'], places === loopback ? survivor.place : undefined);
await Promise.all([...recovered, ...waiting].map((instance) => instance.serve()));
await settled('the empty instances have joined a recovered one');

await stop(running, 'SIGTERM');
const ids = ['S1', 'S2', 'S3'];
await configure(ids);
for (const id of ids)
  synod('restore', 'recovered/recovered.backup', '--config', 'cluster.yaml', '--id', id, '--data', id);
await start(ids);
await settled('three restored instances have found each other');

await stop(running, 'SIGTERM');
process.exit(0);
