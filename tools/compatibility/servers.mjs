// The servers of each system, from a built checkout. cluster.mjs runs them in ../host.mjs.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { until } from '@synod/kernel/testing';
import { load } from './cluster.mjs';
import { systems } from './systems.mjs';
import { workerMethods } from './worker-methods.mjs';

/** @typedef {{ checkout: string, config: string, isFirstPhase?: boolean | undefined }} Build */
/** @typedef {{ id: string, members: import('./cluster.mjs').Member[], dataDirectory: string }} Place */

/** @type {Record<string, (options: Place, build: Build) => Promise<object>>} */
const starters = {
  async ledger(options, { checkout, config }) {
    const { loadCluster } = await load(checkout, 'cluster');
    const { startPaxosServer } = await load(checkout, 'paxos-server');
    // No round starts by itself, so local logs and queues stay as they are.
    return startPaxosServer({ ...options, cluster: await loadCluster(config), queueRounds: 'on-request' });
  },
  async registers(options, { checkout, config }) {
    const { startRegisterServer } = await load(checkout, 'register-server');
    const { loadRegisterConfig } = await load(checkout, 'tokens');
    return startRegisterServer({ ...options, config: await loadRegisterConfig(config) });
  },
  async replica(options, { checkout }) {
    const { startReplica } = await load(checkout, 'replica');
    /** @type {object[]} */
    const applied = [];
    /** @type {(command: { refuse?: string }, context: { height: number }) => number} */
    const apply = (command, { height }) => {
      applied.push({ height, command });
      if (command.refuse) throw new Error(command.refuse);
      return applied.length;
    };
    const replica = await startReplica({ ...options, cluster: 'fixture', servers: options.members, apply });
    return {
      stop: () => replica.stop(),
      /** @param {unknown} command */
      submit: (command) => replica.submit(command).catch((/** @type {Error} */ { message }) => message),
      applied: () => replica.sync().then(() => applied),
    };
  },
  async snapshots(options, { checkout }) {
    const { startReplica, structuredCodec } = await load(checkout, 'replica');
    /** @type {object[]} */
    let applied = [];
    const replica = await startReplica({
      cluster: 'fixture',
      servers: 'join' in options ? undefined : options.members,
      ...options,
      codec: structuredCodec,
      /** @type {(command: { refuse?: string }, position: object) => number} */
      apply(command, position) {
        applied.push({ ...position, command });
        if (command.refuse) throw new Error(command.refuse);
        return applied.length;
      },
      snapshotEvery: 20,
      snapshot: () => structuredCodec.encode(applied),
      /** @param {AsyncIterable<Uint8Array>} chunks */
      restore: async (chunks) => void (applied = structuredCodec.decode(await buffer(chunks))),
    });
    return {
      stop: () => replica.stop(),
      /** @param {{ id?: string }} command */
      submit: (command) =>
        replica.submit(command, { id: command.id }).catch((/** @type {Error} */ { message }) => message),
      applied: () => replica.sync().then(() => applied),
      status: () => replica.status(),
      /** @param {string} id */
      removeServer: (id) => replica.removeServer(id),
    };
  },
  async versions(options, { checkout, isFirstPhase }) {
    const { startReplica } = await load(checkout, 'replica');
    /** @type {object[]} */
    const applied = [];
    /** @param {number} version */
    const codeOf = (version) => ({
      version,
      apply: (/** @type {unknown} */ command) => applied.push({ version, command }),
      digest: () => JSON.stringify(applied),
    });
    const code = isFirstPhase ? codeOf(1) : { ...codeOf(2), earlierVersions: [codeOf(1)] };
    const replica = await startReplica({ ...options, ...code, cluster: 'fixture', servers: options.members });
    return {
      stop: () => replica.stop(),
      /** @param {unknown} command */
      submit: (command) => replica.submit(command),
      applied: () => replica.sync().then(() => applied),
    };
  },
  kv: (options, build) => startKv({ ...options, servers: options.members }, build),
  instances(options, build) {
    const { address, admin } = options.members.find(({ id }) => id === options.id) ?? assert.fail('not a member');
    const discover = options.members.map((member) => member.address);
    return startKv({ ...options, address, admin, discover }, build);
  },
};

/** @param {Place & Record<string, unknown>} options @param {Build} build */
function startKv(options, { checkout }) {
  return startKvWith({ ...options, cluster: 'fixture' }, checkout);
}

/**
 * Opens a key-value store of any kind, and resolves to the methods that the tests call.
 *
 * @param {{ dataDirectory: string } & Record<string, unknown>} options of `openKv`
 * @param {string} checkout
 */
export async function startKvWith(options, checkout) {
  const { defineJob, openKv, runOnce, scheduleJob } = await load(checkout, 'kv');
  /** @type {import('@synod/kv').EmbeddedKv} */
  const kv = await openKv({ ...options, client: '127.0.0.1:0', snapshotEvery: 40 });
  const version = async (/** @type {string} */ key) => (await kv.get(key))?.version;
  return {
    ...workerMethods(kv, defineJob, scheduleJob),
    stop: () => kv.close(),
    hasEnabledLevel: () => readFileSync(join(options.dataDirectory, 'server.log'), 'utf8').includes('level-enabled'),
    clientAddress: async () => kv.clientAddress,
    version,
    /** @param {string} file */
    backup: (file) => kv.backup(file),
    /** @param {string} prefix */
    async write(prefix) {
      await kv.put(`${prefix}expired`, '', { ttl: 2 });
      await kv.put(`${prefix}deleted`, 'größe');
      await kv.delete(`${prefix}deleted`);
      await kv.compact(await kv.revision());
      await kv.put(`${prefix}bytes`, Uint8Array.of(0, 255, 128), { ttl: 1_000_000 });
      await kv.compareAndSet('last', await kv.get('last'), prefix);
      const untilExpired = () => until(async () => !(await kv.get(`${prefix}expired`)), 'the key has expired');
      await kv.lock(`${prefix}lock`, untilExpired, { ttl: 3, value: 'holder' });
    },
    /** Writes with `ttl`, whose leases stay in use, are shared, or lose their last key. @param {string} prefix */
    async writeWithTtl(prefix) {
      const ttl = 1_000_000_000;
      for (const name of ['kept', 'first', 'rewritten', 'made permanent', 'removed']) {
        await kv.put(prefix + name, name, { ttl });
      }
      const first = await kv.get(`${prefix}first`);
      await kv.put(`${prefix}second`, 'shares a lease', { lease: first?.lease });
      await kv.delete(`${prefix}first`);
      await kv.put(`${prefix}rewritten`, 'with another lease', { ttl: ttl + 1 });
      await kv.put(`${prefix}made permanent`, 'without a lease');
      await kv.delete(`${prefix}removed`);
    },
    /** Puts a new key under the lease of `key`, which fails if the store has lost that lease. @param {string} key */
    async joinLeaseOf(key) {
      const { lease } = (await kv.get(key)) ?? assert.fail(`${key} is missing`);
      assert(lease, `${key} has no lease`);
      await kv.put(`${key}/joined`, '', { lease });
    },
    /** Resolves to whether the task ran. @param {{ name: string, keep?: number }} job */
    async runOnce({ name, keep = Infinity }) {
      const { ran } = await runOnce(kv, name, () => {}, { keep });
      return ran;
    },
    /** Resolves to the key's new version. @param {string} key */
    put: (key) => kv.put(key, '').then(() => version(key)),
    /** The keys at each revision that is not compacted. */
    async read() {
      const states = [];
      for (let revision = await kv.revision(); ; revision--) {
        const entries = await kv.list('', { revision }).catch(({ code }) => assert.equal(code, 'compacted'));
        if (!entries) return states;
        const fields = entries.map((entry) => ({
          ...entry,
          lease: String(entry.lease),
          bytes: Buffer.from(entry.bytes).toString('hex'),
        }));
        states.push({ revision, entries: fields });
      }
    },
  };
}

/** @param {Build & Place & { system: string }} server */
export function start({ checkout, config, isFirstPhase, system, ...options }) {
  return starters[systems[system]?.runsOn ?? system]?.(options, { checkout, config, isFirstPhase });
}
