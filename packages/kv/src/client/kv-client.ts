import { SynodError } from '@synod/kernel';
import type { CallOptions } from '@synod/replica';
import type * as api from '../api.js';
import { after, realClock, type KvClock } from '../clock.js';
import { newLeaseId, pb, type Backend, type Method } from '../protocol.js';
import { checkTtl, grant, RenewedLease } from './lease.js';
import { elect, holderOf, lock, type LockContext } from './lock.js';
import { invalid, keysOf, keyValuesOf, leaseIdOf, optionCheck, putOf, rangeOf, revisionOf } from './requests.js';
import { StoredEntry, txnOf, wholeNumber } from './requests.js';
import { changesAfter, scan, stateAndChanges, type Listing } from './scans.js';
import { follow, waitWithin } from './signals.js';

const defaultTtl = 10;
/** How long `close` waits for the tasks of locks, and for revocations. */
const closeMs = 3_000;
const changesKeys: readonly Method[] = ['put', 'deleteRange', 'txn', 'leaseRevoke'];

const { RangeRequest_SortOrder: Order, RangeRequest_SortTarget: Target } = pb;
const sortTargets = {
  key: Target.KEY,
  version: Target.VERSION,
  createRevision: Target.CREATE,
  modRevision: Target.MOD,
  value: Target.VALUE,
};

const call = ['signal', 'timeoutMs'];
const check = {
  get: optionCheck('get', ...call, 'revision', 'stale'),
  list: optionCheck('list', ...call, 'revision', 'stale', 'limit', 'sortBy', 'reverse', 'keysOnly'),
  put: optionCheck('put', ...call, 'ttl', 'lease'),
  delete: optionCheck('delete', ...call, 'prefix'),
  watch: optionCheck('watch', 'signal', 'prefix', 'fromRevision', 'initial'),
  lease: optionCheck('lease', ...call, 'ttl'),
  lock: optionCheck('lock', ...call, 'ttl', 'value'),
  elect: optionCheck('elect', 'signal', 'ttl', 'value'),
};

/** Implements {@link api.Kv} on any backend. */
export class KvClient implements api.Kv {
  readonly #backend: Backend;
  readonly #clock: KvClock;
  readonly #locks: LockContext;
  readonly #closing = new AbortController();
  /** The leases that are not revoked yet, those of locks included. */
  readonly #leases = new Set<RenewedLease>();
  /** Resolves when the new watches have found their first revision. Writes wait for it. */
  #watchesStarted: Promise<void> | undefined;
  #onLastLease = (): void => {};
  #closed: Promise<void> | undefined;

  /** `defaultTimeoutMs` applies to calls that have no limit of their own. */
  constructor(backend: Backend, defaultTimeoutMs: number | undefined, clock: KvClock = realClock) {
    this.#clock = clock;
    this.#backend = {
      watch: (request, signal) => backend.watch(request, signal),
      close: () => backend.close(),
      call: (method, request, given) => {
        const options = { ...given, signal: given.signal, timeoutMs: given.timeoutMs ?? defaultTimeoutMs };
        if (!this.#watchesStarted || !changesKeys.includes(method)) return backend.call(method, request, options);
        const waited = waitWithin(clock, this.#watchesStarted, options);
        return waited.then((rest) => backend.call(method, request, { ...options, ...rest }));
      },
    };
    this.#locks = {
      backend: this.#backend,
      clock,
      closing: this.#closing.signal,
      newLease: (ttl) => this.#newLease(ttl),
    };
  }

  async get(key: api.Key, options: api.ReadOptions = {}): Promise<api.Entry | undefined> {
    check.get(options);
    const [kv] = (await this.#backend.call('range', rangeOf(keysOf(key), readOf(options)), options)).kvs;
    return kv && new StoredEntry(kv);
  }

  async list(prefix: api.Key, options: api.ListOptions = {}): Promise<api.Entry[]> {
    check.list(options);
    const { limit = Infinity, sortBy = 'key', reverse, keysOnly } = options;
    if (!Object.hasOwn(sortTargets, sortBy))
      throw invalid('sortBy', `be one of ${Object.keys(sortTargets).join(', ')}`, sortBy);
    const request = rangeOf(keysOf(prefix, true), {
      ...readOf(options),
      limit: limit === Infinity ? 0n : wholeNumber('limit', limit, 1),
      sortTarget: sortTargets[sortBy],
      sortOrder: reverse ? Order.DESCEND : sortBy === 'key' ? Order.NONE : Order.ASCEND,
      keysOnly: Boolean(keysOnly),
    });
    return (await scan(this.#backend, request, options)).kvs.map((kv) => new StoredEntry(kv));
  }

  async put(key: api.Key, value: api.Value, options: api.PutOptions = {}): Promise<number> {
    check.put(options);
    const request = putOf(key, value, options.lease);
    if (options.ttl !== undefined) request.lease = await this.#grantFor(options);
    return revisionOf(await this.#backend.call('put', request, options));
  }

  async delete(key: api.Key, options: api.DeleteOptions = {}): Promise<number> {
    check.delete(options);
    return Number(
      (await this.#backend.call('deleteRange', { ...keysOf(key, options.prefix), prevKv: false }, options)).deleted,
    );
  }

  async compareAndSet(
    key: api.Key,
    expected: api.Entry | api.Value | undefined,
    value: api.Value | undefined,
    options: api.PutOptions = {},
  ): Promise<boolean> {
    check.put(options);
    const isEntry = expected === undefined || expected instanceof StoredEntry;
    const condition = isEntry ? { key, modRevision: expected?.modRevision ?? 0 } : { key, value: expected };
    const operation = value === undefined ? { delete: key } : { put: key, value, lease: options.lease };
    const request = txnOf({ if: [condition], then: [operation] });
    const step = request.success[0]!.request!.value as pb.PutRequest;
    step.prevKv = false;
    const hasOwnLease = options.ttl !== undefined && value !== undefined;
    if (hasOwnLease) step.lease = await this.#grantFor(options);
    const { succeeded } = await this.#backend.call('txn', request, options);
    // An unused lease would count against the quota for its whole TTL. If the revocation fails, it expires.
    if (hasOwnLease && !succeeded) await this.#backend.call('leaseRevoke', { ID: step.lease }, options).catch(() => {});
    return succeeded;
  }

  async transaction(transaction: api.Transaction, options: CallOptions = {}): Promise<api.TransactionResult> {
    const request = txnOf(transaction);
    // Without any operation, etcd would answer from a state that may be old. This one needs no access right.
    const isBare = request.success.length + request.failure.length === 0;
    if (isBare) request.success = [{ request: { $case: 'requestTxn', value: txnOf({}) } }];
    const response = await this.#backend.call('txn', request, options);
    const results = (isBare ? [] : response.responses).map((each) =>
      keyValuesOf(each).map((kv) => new StoredEntry(kv)),
    );
    return { succeeded: response.succeeded, revision: revisionOf(response), results };
  }

  watch(key: api.Key, options: api.WatchOptions = {}): AsyncIterableIterator<api.WatchEvent> {
    check.watch(options);
    const { prefix, fromRevision, initial } = options;
    const keys = keysOf(key, prefix);
    if (fromRevision !== undefined) wholeNumber('fromRevision', fromRevision, 1);
    if (fromRevision !== undefined && initial)
      throw invalid('fromRevision', 'not be combined with initial', fromRevision);
    const [backend, closing, controller] = [this.#backend, this.#closing.signal, new AbortController()];
    const { signal } = controller;
    const unfollow = follow(controller, options.signal, closing);
    const start: Promise<Listing> =
      fromRevision === undefined
        ? scan(backend, rangeOf(initial ? keys : keysOf(keys.key), { countOnly: !initial }), { signal })
        : Promise.resolve({ kvs: [], revision: fromRevision - 1 });
    const started: Promise<void> = Promise.allSettled([this.#watchesStarted, start]).then(() => {
      if (this.#watchesStarted === started) this.#watchesStarted = undefined;
    });
    this.#watchesStarted = started;
    const events = (async function* () {
      try {
        const listing = await start;
        const source = initial
          ? stateAndChanges(backend, keys, listing, signal)
          : changesAfter(backend, keys, listing.revision, signal);
        for await (const event of source) {
          if (signal.aborted) break;
          yield event;
        }
      } catch (error) {
        if (!signal.aborted) throw error;
      } finally {
        unfollow();
      }
      if (signal.reason === closing.reason && (closing.reason as SynodError).code !== 'cancelled') throw closing.reason;
    })();
    // A generator would wait for its next event before it returns.
    const end = events.return.bind(events);
    return Object.assign(events, { return: () => (controller.abort(), unfollow(), end(undefined)) });
  }

  async revision(options: Omit<api.ReadOptions, 'revision'> = {}): Promise<number> {
    if (options.stale) return revisionOf(await this.#backend.call('status', {}, options));
    return (await this.transaction({}, options)).revision;
  }

  async compact(revision: number, options: CallOptions = {}): Promise<void> {
    await this.#backend.call('compact', { revision: wholeNumber('revision', revision, 1), physical: false }, options);
  }

  async lease(options: api.LeaseOptions = {}): Promise<api.Lease> {
    check.lease(options);
    const lease = this.#newLease(options.ttl);
    const revoke = (): void => void lease.revoke().catch(() => {});
    const unfollow = follow({ abort: revoke }, this.#closing.signal);
    // A lease that is given up must not leave its keys behind.
    lease.signal.addEventListener('abort', () => (unfollow(), queueMicrotask(revoke)));
    try {
      await lease.start({ signal: options.signal, timeoutMs: options.timeoutMs });
      return lease;
    } catch (error) {
      revoke();
      throw error;
    }
  }

  async leases(options: CallOptions = {}): Promise<bigint[]> {
    return (await this.#backend.call('leaseLeases', {}, options)).leases.map(({ ID }) => ID);
  }

  async timeToLive(lease: api.Lease | bigint, options: CallOptions = {}): ReturnType<api.Kv['timeToLive']> {
    const request = { ID: leaseIdOf(lease), keys: false };
    const { TTL, grantedTTL } = await this.#backend.call('leaseTimeToLive', request, options);
    return grantedTTL > 0n ? { ttl: Number(grantedTTL), remaining: Math.max(0, Number(TTL)) } : undefined;
  }

  async lock<T>(name: string, task: (held: api.Held) => T | PromiseLike<T>, options: api.LockOptions = {}): Promise<T> {
    check.lock(options);
    return lock(this.#locks, name, task, options);
  }

  async elect<T>(
    name: string,
    lead: (held: api.Held) => T | PromiseLike<T>,
    options: api.LockOptions = {},
  ): Promise<T> {
    check.elect(options);
    const { signal, ttl, value } = options;
    return elect(this.#locks, name, lead, { signal, ttl, value });
  }

  async holder(name: string, options: CallOptions = {}): Promise<api.Entry | undefined> {
    const kv = await holderOf(this.#backend, name, options);
    return kv && new StoredEntry(kv);
  }

  close(): Promise<void> {
    this.end();
    return (this.#closed ??= (async () => {
      await new Promise<void>((resolve) => {
        if (this.#leases.size === 0) return this.#clock.soon(resolve);
        const cancel = after(this.#clock, closeMs, resolve);
        this.#onLastLease = () => resolve(cancel());
      });
      // A task that is still running keeps others out until its lease expires.
      for (const lease of this.#leases) lease.lose('is no longer renewed, because the client has closed');
      await this.#backend.close();
    })());
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Ends watches and waits, and fires the signals of locks. `cause`: why the embedded server has failed. */
  end(cause?: Error): void {
    const code = cause ? 'unavailable' : 'cancelled';
    this.#closing.abort(
      new SynodError(code, cause ? `the server has ended: ${cause.message}` : 'the client is closed', { cause }),
    );
  }

  /** A lease that nobody renews. */
  async #grantFor({ ttl, lease, signal, timeoutMs }: api.PutOptions): Promise<bigint> {
    if (lease !== undefined) throw invalid('ttl', 'not be combined with lease', ttl);
    const id = newLeaseId();
    await grant(this.#backend, id, checkTtl(ttl!), { signal, timeoutMs });
    return id;
  }

  #newLease(ttl = defaultTtl): RenewedLease {
    this.#closing.signal.throwIfAborted();
    const lease: RenewedLease = new RenewedLease(this.#backend, this.#clock, ttl, () => {
      if (this.#leases.delete(lease) && this.#leases.size === 0) this.#onLastLease();
    });
    this.#leases.add(lease);
    return lease;
  }
}

function readOf({ revision, stale }: api.ReadOptions): Partial<pb.RangeRequest> {
  return { revision: revision === undefined ? 0n : wholeNumber('revision', revision, 1), serializable: Boolean(stale) };
}
