// For each system: its configuration, what a fixture writes (`write`, once for each phase), and all that can be read
// back (`observe`). Existing fixtures depend on the configuration and on what `observe` asks: only add to them.
import { isDeepStrictEqual } from 'node:util';
import { until } from '@synod/kernel/testing';
import { ids } from './cluster.mjs';

/**
 * @typedef {object} System
 * @property {string} [runsOn] the system whose servers it uses, if it has none of its own in servers.mjs
 * @property {(servers: import('./cluster.mjs').Member[]) => Record<string, object>} files
 * @property {(cluster: import('./cluster.mjs').Cluster, phase: string) => Promise<void>} write
 * @property {(cluster: import('./cluster.mjs').Cluster) => Promise<object>} observe
 */

/** @typedef {import('@synod/replica').ReplicaStatus} ReplicaStatus */

/** A checkpoint lies between the two. */
export const phases = /** @type {const} */ (['first', 'second']);

const accounts = { alice: 'S1', bob: 'S2', carol: 'S3', dave: 'S1' };
/** @type {System['files']} */
const ledgerFiles = (servers) => ({
  'cluster.yaml': {
    cluster: 'fixture',
    servers,
    ledger: { accounts: Object.entries(accounts).map(([id, home]) => ({ id, home })) },
  },
});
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

/** @param {string} phase @returns {Parameters<import('@synod/client').LedgerClient['transfer']>[]} */
const transfersWithMemosOf = (phase) => [
  [{ id: `${phase}-gift`, from: 'S1', to: `${phase}-opened`, amount: 30n, memo: 'größe' }, { durability: 'committed' }],
  [{ id: `${phase}-rent`, from: `${phase}-opened`, to: 'S3', amount: 9n, memo: phase }, { durability: 'committed' }],
  [{ id: `${phase}-local`, from: `${phase}-opened`, to: 'S1', amount: 2n, memo: 'in no block yet' }, {}],
];

/**
 * A payment by alice, and its fee.
 *
 * @param {string} id
 * @param {bigint} amount
 */
export const groupOf = (id, amount) => [
  { id, from: 'alice', to: 'bob', amount },
  { id: `${id}/fee`, from: 'alice', to: 'carol', amount: 1n, memo: 'fee' },
];
/** @type {(phase: string) => Parameters<import('@synod/client').LedgerClient['transferGroup']>[]} */
const groupsOf = (phase) => [
  [groupOf(`${phase}-committed`, 10n), { durability: 'committed' }],
  [groupOf(`${phase}-refused`, 300n), {}],
  [groupOf(`${phase}-local`, 5n), {}],
];

/** The registers at the founding, after each phase, and after a test's own change. Each moves the writer. */
const layouts = {
  cluster: [{ key: 'moved/*', writer: 'S1', readers: ['S2'] }],
  first: [{ key: 'moved/*', writer: 'S2', readers: ['S3'] }],
  second: [
    { key: 'moved/*', writer: 'S3', readers: ['S1'] },
    { key: 'added', writer: 'any', readers: ['S1', 'S2'] },
  ],
  third: [
    { key: 'moved/*', writer: 'S1', readers: ['S2'] },
    { key: 'added', writer: 'any', readers: ['S1', 'S2'] },
  ],
};

/** The pattern of the system `schedules`. It ticks so rarely that a fixture stays the same while it is read. */
export const yearly = '0 0 1 1 *';

/** The pattern of the system `drops`. */
export const everySecond = '* * * * * *';

/** @type {System} */
const leases = {
  files: (servers) => ({ 'cluster.yaml': { cluster: 'fixture', servers } }),
  async write({ call }, phase) {
    for (const id of ids) {
      await call(id, 'write', `${phase}/${id}/`);
      await call(id, 'writeWithTtl', `${phase}/${id}/`);
    }
  },
  async observe({ call, synod }) {
    const store = await agreed((id) => call(id, 'read'));
    const address = String(await call('S1', 'clientAddress'));
    /** @type {{ leases: { id: string, ttl: number }[] }} */
    const listed = JSON.parse(await synod('kv', 'leases', '--json', '--connect', address));
    // The lease of a lock lasts for seconds, and may expire while the servers run.
    const lasting = listed.leases.filter(({ ttl }) => ttl > 60);
    return { store, leases: lasting.map(({ id, ttl }) => `${id} ${ttl}`).sort() };
  },
};

/** @type {Record<string, System>} */
export const systems = {
  ledger: {
    files: ledgerFiles,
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
      cells: await agreed((id) => cellsAt(client, id)),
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
  /** A ledger with opened accounts and memos. */
  accounts: {
    runsOn: 'ledger',
    files: (servers) => ({ 'cluster.yaml': { cluster: 'fixture', servers } }),
    async write({ client: { ledger } }, phase) {
      await ledger.openAccount({ id: `${phase}-opened`, home: 'S2' });
      for (const [transfer, options] of transfersWithMemosOf(phase)) await ledger.transfer(transfer, options);
    },
    async observe({ client: { ledger } }) {
      const names = [...ids, ...phases.map((phase) => `${phase}-opened`)];
      const blocks = await agreed((id) => collect(ledger.blocks(id)));
      const lookups = [];
      for (const [{ from, id = '' }] of phases.flatMap(transfersWithMemosOf)) {
        lookups.push(await ledger.lookup(from, id));
      }
      return {
        blocks,
        lookups,
        logs: await each(ids, (id) => ledger.log(id)),
        balances: await each(names, (account) => ledger.balance(account)),
        statements: await each(names, (account) => collect(ledger.statement(account))),
      };
    },
  },
  /** A ledger with groups of transfers: in a block, rejected, and in a local log. */
  groups: {
    runsOn: 'ledger',
    files: ledgerFiles,
    async write({ client: { ledger } }, phase) {
      for (const [group, options] of groupsOf(phase)) await ledger.transferGroup(group, options);
    },
    async observe({ client: { ledger } }) {
      const blocks = await agreed((id) => collect(ledger.blocks(id)));
      const repeats = [];
      for (const [group] of phases.flatMap(groupsOf)) repeats.push(await ledger.transferGroup(group));
      return {
        blocks,
        repeats,
        logs: await each(ids, (id) => ledger.log(id)),
        balances: await each(Object.keys(accounts), (account) => ledger.balance(account)),
      };
    },
  },
  /** Registers whose layout has changed. The servers always start with the founding file. */
  layout: {
    runsOn: 'registers',
    files(servers) {
      const files = Object.entries(layouts).map(([name, registers]) => [
        `${name}.yaml`,
        { cluster: 'fixture', servers, registers: [...registers, { key: 'unmoved', writer: 'any', readers: ids }] },
      ]);
      return Object.fromEntries(files);
    },
    async write({ client, synod, addressOf }, phase) {
      await client.register(`moved/${phase}-before`).write(`before the ${phase} change`);
      await synod('cluster', 'apply', `${phase}.yaml`, '--connect', addressOf('S1'));
      await client.register(`moved/${phase}-after`).write(`after the ${phase} change`);
      if (phase === 'second') await client.register('added').write('a new key');
    },
    async observe({ client, synod, addressOf }) {
      const keys = phases.flatMap((phase) => [`moved/${phase}-before`, `moved/${phase}-after`]);
      const plan = await synod('cluster', 'apply', 'second.yaml', '--dry-run', '--json', '--connect', addressOf('S1'));
      return {
        plan: JSON.parse(plan),
        cells: await each(ids, (id) => cellsAt(client, id)),
        registers: await each([...keys, 'added'], (key) => client.register(key).read()),
      };
    },
  },
  /** The key-value store, with the leases that writes with `ttl` leave. */
  leases: { ...leases, runsOn: 'kv' },
  /** The same on identical instances, which find each other at new addresses after every start. */
  instances: leases,
  /** The key-value store, with records of `runOnce` that expire and that do not. */
  jobs: {
    runsOn: 'kv',
    files: leases.files,
    async write({ call }, phase) {
      await call('S1', 'runOnce', { name: `${phase}-kept` });
      await call('S2', 'runOnce', { name: `${phase}-expiring`, keep: 1_000_000_000 });
    },
    async observe({ call }) {
      const names = phases.flatMap((phase) => [`${phase}-kept`, `${phase}-expiring`]);
      return { runsAgain: await each(names, (name) => call('S3', 'runOnce', { name })) };
    },
  },
  /** The key-value store, with the runs of `defineJob`, a run that is under way, and a lock that is held. */
  workers: {
    runsOn: 'kv',
    files: leases.files,
    async write({ call }, phase) {
      // Only at level 5 do locks have commands of their own.
      await until(() => call('S1', 'hasEnabledLevel'), 'the feature level is enabled');
      for (const end of ['done', 'retried', 'failed']) {
        await call('S1', 'runJob', { job: 'invoices', id: `${phase}-${end}` });
      }
      await call('S2', 'runOnce', { name: `${phase}-once` });
      await call('S2', 'beginRun', { job: `${phase}-unfinished`, id: 'begun' });
      await call('S3', 'holdLock', `held/${phase}`);
    },
    observe: async ({ call }) => ({
      runs: await agreed((id) => call(id, 'runsOf', 'invoices')),
      runsAgain: await each([...phases], (phase) => call('S3', 'runOnce', { name: `${phase}-once` })),
    }),
  },
  /** A replica with a digest, whose version changes between the phases. Its log holds reports and the switch. */
  versions: {
    files: leases.files,
    async write({ call }, phase) {
      for (const id of ids) await call(id, 'submit', `${phase} at ${id}`);
    },
    observe: async ({ call }) => ({ applied: await agreed((id) => call(id, 'applied')) }),
  },
  /** The key-value store, with schedules of `scheduleJob`: new ones, and ones that have dropped ticks and caught one up. */
  schedules: {
    runsOn: 'kv',
    files: leases.files,
    async write({ call }, phase) {
      await call('S1', 'schedule', { job: `${phase}-new`, pattern: yearly });
      await call('S1', 'storedSchedule', `${phase}-new`);

      const job = `${phase}-late`;
      await call('S1', 'schedule', { job, pattern: yearly });
      await call('S1', 'backdateSchedule', { job, lastTick: Date.UTC(2020, 0) });
      // A worker looks for missed ticks when it starts.
      await call('S2', 'schedule', { job, pattern: yearly });
      await untilLatestTickIsDone(call, job);
    },
    async observe(cluster) {
      /** @type {{ schedules: { job: string, pattern: string, timeZone: string, dropped?: object }[] }} */
      const { schedules } = await jobsCommand(cluster);
      const jobs = phases.flatMap((phase) => [`${phase}-new`, `${phase}-late`]);
      return {
        // The other fields depend on today's date.
        schedules: schedules.map(({ job, pattern, timeZone, dropped }) => ({ job, pattern, timeZone, dropped })),
        runs: await each(jobs, (job) => agreed((id) => cluster.call(id, 'runsOf', job))),
      };
    },
  },
  /** The key-value store, with jobs that an operator has paused. Each has a run that is done, and one that waits. */
  pauses: {
    runsOn: 'kv',
    files: leases.files,
    async write(cluster, phase) {
      const job = `${phase}-paused`;
      await cluster.call('S1', 'runJob', { job, id: 'before' });
      await jobsCommand(cluster, 'pause', job);
      await jobsCommand(cluster, 'run', job, 'held-back');
    },
    async observe(cluster) {
      const jobs = phases.map((phase) => `${phase}-paused`);
      // Asking for the runs starts a worker at each server, which must obey the pause.
      const runs = await each(jobs, (job) => agreed((id) => cluster.call(id, 'runsOf', job)));
      /** @type {{ paused: Record<string, unknown>[] }} */
      const { paused } = await jobsCommand(cluster);
      // Release 0.8.0 does not print the number of waiting runs, which `runs` shows anyway.
      return { paused: paused.map(({ job, since }) => ({ job, since })), runs };
    },
  },
  /**
   * The key-value store, with the temporary fields of a schedule: dropped ticks of which no worker has warned yet, and
   * the time at which a pattern was changed during a pause.
   */
  drops: {
    runsOn: 'kv',
    files: leases.files,
    async write(cluster, phase) {
      const { call } = cluster;
      // A worker warns a minute after the last dropped tick. With this pattern, it is stopped long before that.
      const late = { job: `${phase}-unreported`, pattern: everySecond };
      await call('S1', 'putSchedule', { ...late, lastTick: Date.UTC(2020, 0) });
      await call('S1', 'scheduleUntilStored', { ...late, field: 'unreported' });

      const job = `${phase}-changed`;
      await call('S1', 'putSchedule', { job, pattern: '0 0 1 7 *', lastTick: Date.now() });
      await jobsCommand(cluster, 'pause', job);
      await call('S1', 'scheduleUntilStored', { job, pattern: yearly, field: 'changedAt' });
    },
    async observe({ call }) {
      const jobs = phases.flatMap((phase) => [`${phase}-unreported`, `${phase}-changed`]);
      return { schedules: await each(jobs, (job) => agreed((id) => call(id, 'storedSchedule', job))) };
    },
  },
};

/**
 * Runs `synod kv jobs` on a cluster, and resolves to its JSON output.
 *
 * @param {import('./cluster.mjs').Cluster} cluster
 * @param {string[]} words
 */
export async function jobsCommand({ call, synod }, ...words) {
  const address = String(await call('S1', 'clientAddress'));
  return JSON.parse(await synod('kv', 'jobs', ...words, '--json', '--connect', address));
}

/**
 * Waits until a job with the pattern `yearly` has run this year's tick.
 *
 * @param {import('./cluster.mjs').Cluster['call']} call
 * @param {string} job
 */
export async function untilLatestTickIsDone(call, job) {
  await until(async () => {
    const tick = `${new Date().getUTCFullYear()}-01-01T00:00:00.000Z`;
    const runs = /** @type {import('@synod/kv').JobRun[]} */ (await call('S1', 'runsOf', job));
    return runs.some(({ id, state }) => id === tick && state === 'done');
  }, `${job} has run its latest tick`);
}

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

/** One server's copies of the registers, by key. @param {import('@synod/client').SynodClient} client @param {string} id */
async function cellsAt(client, id) {
  const cells = await collect(client.registers.cells(id));
  return Object.fromEntries(cells.map(({ key, cell }) => [key, cell]));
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
