import type { CallTable, TriedClient } from '@synod/kernel/testing';
import type * as library from '../src/index.js';

type Jobs = Pick<typeof library, 'defineJob' | 'listRuns' | 'runOnce'>;

/** Every call of a client, with valid arguments. `name` is the trial's own, and `file` takes a backup. */
export function triedKv(kv: library.FullKv, jobs: Jobs, lease: bigint, name: string, file: string): TriedClient {
  const { signal } = new AbortController();
  const options = { signal, timeoutMs: 5_000 };
  const key = name;
  const value = 'v';
  const ttl = 600;
  const task = (): void => {};
  const transaction = {
    if: [
      { key, prefix: false, op: '=', version: 0 },
      { key, value },
    ],
    then: [{ put: key, value, lease }],
    else: [{ get: key, prefix: false }, { delete: key }],
  };
  /** A watch may rightly stay quiet, so it is left after one round trip. */
  const watchBriefly = (watch: AsyncIterableIterator<unknown>): Promise<unknown> =>
    Promise.all([watch.next(), kv.put('tick', value).then(() => watch.return!())]);
  const calls: CallTable = {
    get: [kv.get.bind(kv), { key, options: { ...options, revision: 1, stale: false } }],
    list: [
      kv.list.bind(kv),
      { key, options: { ...options, limit: 1, sortBy: 'key', reverse: false, keysOnly: false } },
    ],
    put: [kv.put.bind(kv), { key, value, options: { ...options, lease } }],
    'put with a ttl': [kv.put.bind(kv), { key, value, options: { ...options, ttl } }],
    delete: [kv.delete.bind(kv), { key, options: { ...options, prefix: false } }],
    compareAndSet: [kv.compareAndSet.bind(kv), { key, expected: value, value, options: { ...options, ttl } }],
    update: [kv.update.bind(kv), { key, change: () => value, options: { ...options, ttl } }],
    increment: [kv.increment.bind(kv), { key: `${key}-count`, by: 1, options: { ...options, ttl } }],
    'transaction with a ttl': [(ttl) => kv.transaction({ then: [{ put: key, value, ttl }] }), { ttl }],
    transaction: [kv.transaction.bind(kv), { transaction, options }],
    watch: [
      (key, options) => watchBriefly(kv.watch(key, options)),
      { key, options: { signal, prefix: false, fromRevision: 1, initial: false } },
    ],
    revision: [kv.revision.bind(kv), { options: { ...options, stale: true } }],
    lease: [async (options) => (await kv.lease(options)).revoke(), { options: { ...options, ttl } }],
    leases: [kv.leases.bind(kv), { options }],
    timeToLive: [kv.timeToLive.bind(kv), { lease, options }],
    revoke: [kv.revoke.bind(kv), { lease: 1n, options }],
    register: [
      async (key, value, options) => (await kv.register(key, value, options)).close(),
      { key, value, options: { ...options, ttl } },
    ],
    lock: [kv.lock.bind(kv), { name, task, options: { ...options, ttl, value, mode: 'exclusive' } }],
    'lock with permits': [(permits) => kv.lock(name, task, { permits }), { permits: 2 }],
    setValue: [(value, options) => kv.lock(name, (held) => held.setValue(value, options)), { value, options }],
    elect: [kv.elect.bind(kv), { name, task, options: { signal, ttl, value } }],
    holder: [kv.holder.bind(kv), { name, options }],
    observe: [(name, options) => watchBriefly(kv.observe(name, options)), { name, options: { signal } }],
    breakLock: [kv.breakLock.bind(kv), { name, options }],
    // Any string is a path, and would be written to the working directory.
    backup: [(path, options) => kv.backup(typeof path === 'string' ? file : path, options), { file, options }],
    runOnce: [jobs.runOnce, { kv, name, task, options: { ...options, ttl, keep: 600, attempts: 1 } }],
    defineJob: [
      (kv, job, task, options) => jobs.defineJob(kv, job, task, options).run(name),
      {
        kv,
        name,
        task,
        options: {
          ttl,
          keep: 600,
          attempts: 1,
          pauseMs: 1,
          limitMs: 5_000,
          overlap: 'wait',
          isPermanentError: () => false,
        },
      },
    ],
    run: [(id, options) => jobs.defineJob(kv, name, task).run(id, options), { id: 'tick', options }],
    listRuns: [jobs.listRuns, { kv, name, options: { ...options, limit: 1 } }],
    // It comes last, because the calls above read the first revision.
    compact: [(revision, options) => kv.compact(revision, options).catch(unlessCompacted), { revision: 1, options }],
  };
  const neighbours = (): Promise<unknown> =>
    Promise.all([kv.put('other', value, { ttl }), kv.get('other'), kv.lock('other', task, { ttl, mode: 'shared' })]);
  return { calls, neighbours };
}

function unlessCompacted(error: library.SynodError): void {
  if (error.code !== 'compacted') throw error;
}
