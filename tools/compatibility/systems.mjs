// For each system: its configuration, what a fixture writes (`write`, once for each phase), and all that can be read
// back (`observe`). Existing fixtures depend on the configuration and on what `observe` asks: only add to them.
import { isDeepStrictEqual } from 'node:util';
import { until } from '@synod/kernel/testing';
import { ids } from './cluster.mjs';

/**
 * @typedef {object} System
 * @property {(servers: import('./cluster.mjs').Member[]) => Record<string, object>} files
 * @property {(cluster: import('./cluster.mjs').Cluster, phase: string) => Promise<void>} write
 * @property {(cluster: import('./cluster.mjs').Cluster) => Promise<object>} observe
 */

/** @typedef {import('@synod/replica').ReplicaStatus} ReplicaStatus */

/** A checkpoint lies between the two. */
export const phases = /** @type {const} */ (['first', 'second']);

const accounts = { alice: 'S1', bob: 'S2', carol: 'S3', dave: 'S1' };
/** @type {(phase: string) => Parameters<import('@synod/client').LedgerClient['transfer']>[]} */
const transfersOf = (phase) => [
  [{ id: `${phase}-committed`, from: 'carol', to: 'bob', amount: 11n }, { durability: 'committed' }],
  [{ id: `${phase}-refused`, from: 'bob', to: 'alice', amount: 300n }, { short: 'reject' }],
  [{ id: `${phase}-pending`, from: 'dave', to: 'carol', amount: 101n }, {}],
  [{ id: `${phase}-local`, from: 'alice', to: 'bob', amount: 7n }, {}],
  [{ id: `${phase}-local`, from: 'bob', to: 'carol', amount: 3n }, {}],
];
/** @param {string} phase */
const keysOf = (phase) => ['text', 'bytes', 'empty', 'deleted'].map((name) => `owned/${phase}-${name}`);
const tokens = phases.flatMap((phase) => [`${phase}-kept`, `${phase}-dropped`]);

/** @type {Record<string, System>} */
export const systems = {
  ledger: {
    files: (servers) => ({
      'cluster.yaml': {
        cluster: 'fixture',
        servers,
        ledger: { accounts: Object.entries(accounts).map(([id, home]) => ({ id, home })) },
      },
    }),
    async write({ client: { ledger } }, phase) {
      for (const [transfer, options] of transfersOf(phase)) await ledger.transfer(transfer, options);
    },
    async observe({ client: { ledger } }) {
      const blocks = await agreed((id) => collect(ledger.blocks(id)));
      const repeats = [];
      for (const [transfer] of phases.flatMap(transfersOf)) {
        repeats.push(await ledger.transfer(transfer));
      }
      return {
        blocks,
        repeats,
        logs: await each(ids, (id) => ledger.log(id)),
        balanceMaps: await each(ids, (id) => ledger.balanceMap(id)),
        balances: await each(Object.keys(accounts), (account) => ledger.balance(account)),
      };
    },
  },
  registers: {
    files: (servers) => ({
      'cluster.yaml': {
        cluster: 'fixture',
        servers,
        registers: [
          { key: 'owned/*', writer: 'S1', readers: ids },
          { key: 'shared', writer: 'any', readers: ids },
        ],
        tokens: 'tokens.yaml',
      },
      'tokens.yaml': tokens.map((token) => ({
        token,
        writer: servers[2]?.address,
        readers: servers.slice(0, 2).map(({ address }) => address),
      })),
    }),
    async write({ client }, phase) {
      const owned = (/** @type {string} */ name) => client.register(`owned/${phase}-${name}`);
      const [text, bytes, empty, deleted] = [owned('text'), owned('bytes'), owned('empty'), owned('deleted')];
      await text.write('overwritten');
      await text.write(`größe ${phase}`);
      await bytes.write(Uint8Array.of(0, 255, 128, 10));
      await empty.write('');
      await deleted.write('deleted');
      await deleted.delete();
      await client.register('shared').write(phase);
      for (const token of [client.token(`${phase}-kept`), client.token(`${phase}-dropped`)]) {
        await token.write({ name: phase, domain: { low: 5n, mid: 14n, high: 25n } });
      }
      await client.token(`${phase}-dropped`).drop();
    },
    observe: async ({ client }) => ({
      // Before any read, which would repair a replica that has lost something.
      cells: await agreed(async (id) =>
        Object.fromEntries((await collect(client.registers.cells(id))).map(({ key, cell }) => [key, cell])),
      ),
      registers: await each([...phases.flatMap(keysOf), 'shared'], (key) => client.register(key).read()),
      tokens: await each(tokens, (id) =>
        client
          .token(id)
          .read()
          .catch(({ code }) => code),
      ),
    }),
  },
  replica: {
    files: (servers) => ({ 'cluster.yaml': { cluster: 'fixture', servers } }),
    async write({ call }, phase) {
      for (const id of ids) await call(id, 'submit', { phase, at: id, nested: [1.5, null, 'größe'] });
      await call('S1', 'submit', { refuse: `${phase} refusal` });
      await call('S2', 'submit', phase);
    },
    observe: async ({ call }) => ({ applied: await agreed((id) => call(id, 'applied')) }),
  },
  /** A replica with snapshots, command ids and a codec. */
  snapshots: {
    files: (servers) => ({ 'cluster.yaml': { cluster: 'fixture', servers } }),
    async write({ call }, phase) {
      const status = async (/** @type {string} */ id) => /** @type {ReplicaStatus} */ (await call(id, 'status'));
      await until(
        async () => (await status('S3')).members.some(({ id, role }) => id === 'S3' && role === 'voter'),
        'S3 votes',
      );
      await call('S3', 'submit', { id: `${phase}-before the snapshot` });
      for (let i = 0; i < 20; i++) await call(ids[i % ids.length] ?? '', 'submit', i);
      await call('S1', 'submit', { refuse: `${phase} refusal` });
      await call('S2', 'submit', { id: `${phase}-after the snapshot` });
      for (const id of ids) await until(async () => (await status(id)).firstHeight > 1, `${id} has deleted blocks`);
    },
    observe: async ({ call }) => ({
      applied: await agreed((id) => call(id, 'applied')),
      repeats: await each(
        phases.flatMap((phase) => [`${phase}-before the snapshot`, `${phase}-after the snapshot`]),
        (id) => call('S1', 'submit', { id }),
      ),
      members: await agreed(async (id) => {
        const { members } = /** @type {ReplicaStatus} */ (await call(id, 'status'));
        return members.map((member) => `${member.id} ${member.role}`);
      }),
    }),
  },
  /** The key-value store, with every kind of command in its log and in a snapshot. */
  kv: {
    files: (servers) => ({ 'cluster.yaml': { cluster: 'fixture', servers } }),
    async write({ call }, phase) {
      for (const id of ids) await call(id, 'write', `${phase}/${id}/`);
    },
    observe: async ({ call }) => ({ store: await agreed((id) => call(id, 'read')) }),
  },
};

/** `value` as JSON holds it: bytes in hex, big integers as text. @param {unknown} value */
export function plain(value) {
  return JSON.parse(
    JSON.stringify(value, function (key, converted) {
      const own = this[key];
      if (ArrayBuffer.isView(own)) return Buffer.from(own.buffer, own.byteOffset, own.byteLength).toString('hex');
      return typeof own === 'bigint' ? String(own) : converted;
    }),
  );
}

/** What `read` returns for every server, once it is the same for all. @param {(id: string) => Promise<unknown>} read */
async function agreed(read) {
  /** @type {unknown[]} */
  let found = [];
  await until(async () => {
    found = Object.values(plain(await each(ids, read)));
    return found.every((one) => isDeepStrictEqual(one, found[0]));
  }, 'the servers agree');
  return found[0];
}

/** @param {string[]} keys @param {(key: string) => Promise<unknown>} read */
async function each(keys, read) {
  /** @type {Record<string, unknown>} */
  const found = {};
  for (const key of keys) found[key] = await read(key);
  return found;
}

/**
 * @template T
 * @param {AsyncIterable<T> | Promise<AsyncIterable<T>>} items
 */
export async function collect(items) {
  const all = [];
  for await (const item of await items) all.push(item);
  return all;
}
