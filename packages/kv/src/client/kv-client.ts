import { resolve } from 'node:path';
import { SynodError, type Random } from '@synod/kernel';
import { textOf } from '@synod/kernel/internal/arguments';
import { lateImport } from '@synod/kernel/internal/late-import';
import { realTime } from '@synod/kernel/internal/real-time';
import type { CallOptions } from '@synod/replica';
import type * as api from '../protocol/api.js';
import { deliver, nextTurn, realClock, type KvClock } from '../common/clock.js';
import { ignoring } from '../protocol/errors.js';
import {
  embeddedTimeoutMs,
  pb,
  type Backend,
  type BackendOptions,
  type Method,
  type Request,
  type Response,
} from '../protocol/protocol.js';
import type { Update } from '../updates/update-call.js';
import type { Updates } from '../updates/updates.js';
import { WriteOrder, type Place } from '../protocol/write-order.js';
import { Cleanups } from '../protocol/cleanups.js';
import { clientUpdates, incrementOf, updateOf, withCounterNamed } from './client-updates.js';
import type { ClientContext, ClientParts } from './context.js';
import { takeRoomForLease } from './leases/lease-room.js';
import { RenewedLease } from './leases/lease.js';
import { elect, lock } from './locks/lock.js';
import { OwnValues } from './leases/own-value.js';
import { holdersOf, keysBelow, leaders } from './locks/queue.js';
import { register } from './leases/registration.js';
import { jobsCommandOf, type Reporter } from '../protocol/reporter.js';
import {
  bytesOf,
  invalid,
  keysOf,
  keyValuesOf,
  leaseIdOf,
  optionCheck,
  putOf,
  rangeOf,
  revisionOf,
  type Keys,
} from '../protocol/requests.js';
import { StoredEntry, txnOf, wholeNumber } from '../protocol/requests.js';
import { RunningAttempts } from './locks/running-attempts.js';
import { RunningTasks } from './locks/running-tasks.js';
import { eventsOf, scan, stateAndChanges, watchOf } from '../protocol/scans.js';
import { follow, waitWithin } from '../common/signals.js';
import { SpareLeases } from './leases/spare-leases.js';
import { leasesWantedBy, secondsOf, TtlLeases, type WantedLease } from '../updates/ttl-leases.js';
import { LockQueues } from './locks/waiters.js';
import { OutageWarner } from './outage-warner.js';
import { Watches } from './watches.js';

/** The longest that `close` waits, after any grace period, for the tasks of locks and for revocations. */
const closeMs = 3_000;
const changesKeys: readonly Method[] = ['put', 'deleteRange', 'txn', 'leaseRevoke', 'lockJoin', 'lockLeave'];

const importSaveBackup = lateImport('the code for backups', () => import('./save-backup.js'), { neededFiles: 14 });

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
  update: optionCheck('update', ...call, 'ttl'),
  increment: optionCheck('increment', ...call, 'ttl'),
  delete: optionCheck('delete', ...call, 'prefix'),
  watch: optionCheck('watch', 'signal', 'prefix', 'fromRevision', 'initial'),
  lease: optionCheck('lease', ...call, 'ttl'),
  lock: optionCheck('lock', ...call, 'ttl', 'value', 'mode', 'permits'),
  register: optionCheck('register', ...call, 'ttl'),
  transaction: optionCheck('transaction', ...call),
  revision: optionCheck('revision', ...call, 'stale'),
  compact: optionCheck('compact', ...call),
  revoke: optionCheck('revoke', ...call),
  leases: optionCheck('leases', ...call),
  timeToLive: optionCheck('timeToLive', ...call),
  holder: optionCheck('holder', ...call),
  breakLock: optionCheck('breakLock', ...call),
  backup: optionCheck('backup', ...call),
  close: optionCheck('close', 'graceMs'),
  observe: optionCheck('observe', 'signal'),
  elect: optionCheck('elect', 'signal', 'ttl', 'value'),
};

/**
 * The key under which a client keeps its `ClientParts`. Unlike a private field, a symbol property is also found through
 * a proxy.
 */
const partsKey = Symbol('parts');

/** The inner parts of a client, for jobs, tests and the simulation. */
export function partsOf(kv: api.Kv): ClientParts {
  return (kv as api.Kv & { readonly [partsKey]: ClientParts })[partsKey];
}

/** Implements {@link api.FullKv} on any backend. */
export class KvClient implements api.FullKv {
  /** The backend that was passed to the constructor. */
  readonly #store: Backend;
  /** Wraps `#store`, and adds this client's default timeout and its ordering of writes. */
  readonly #backend: Backend;
  readonly #defaultTimeoutMs: number | undefined;
  readonly #context: ClientContext;
  readonly #draining = new AbortController();
  readonly #closing = new AbortController();
  readonly #order = new WriteOrder();
  readonly #watches: Watches;
  readonly #ttls: TtlLeases;
  readonly #updates: Updates;
  #closed: Promise<void> | undefined;

  /** `defaultTimeoutMs` applies to calls that have no limit of their own. `reporter` gets the warnings. */
  constructor(
    backend: Backend,
    defaultTimeoutMs: number | undefined,
    clock: KvClock = realClock,
    random?: Random,
    reporter?: Reporter,
  ) {
    this.#store = backend;
    this.#defaultTimeoutMs = defaultTimeoutMs;
    this.#backend = {
      watch: (...given) => backend.watch(...given),
      endsTtlLeases: () => backend.endsTtlLeases?.() === true,
      hasLockCalls: () => backend.hasLockCalls?.() === true,
      mayOmitLeases: () => backend.mayOmitLeases?.() === true,
      onStoreGone: backend.onStoreGone?.bind(backend),
      startedAt: backend.startedAt,
      close: () => backend.close(),
      call: (method, request, options) => this.#callInOrder(method, request, options),
    };
    const cleanups = new Cleanups(this.#backend, clock);
    const waits = new OutageWarner(backend, clock, reporter);
    const draining = this.#draining.signal;
    const attempts = new RunningAttempts(draining, this.#closing.signal);
    this.#watches = new Watches(this.#closing.signal, this.#order, waits, attempts, clock);
    this.#context = {
      backend: this.#backend,
      clock,
      cleanups,
      waits,
      queues: new LockQueues(this.#backend, clock, attempts.locksEnd),
      spareLeases: new SpareLeases({ backend: this.#backend, clock, cleanups, draining }),
      ownValues: new OwnValues(),
      tasks: new RunningTasks(clock),
      attempts,
      warn: (kind, message, thrown) => reporter?.warn(message, kind, thrown),
      jobsCommand: (...args) => jobsCommandOf(reporter, args),
      draining,
      closing: this.#closing.signal,
    };
    this.#ttls = new TtlLeases(this.#context, random);
    this.#updates = clientUpdates(backend, this.#context, this.#ttls);
    const parts: ClientParts = { context: this.#context, ttls: this.#ttls };
    Object.defineProperty(this, partsKey, { value: parts });
  }

  get(key: api.Key, options: api.ReadOptions = {}): Promise<api.Entry | undefined> {
    return this.#deliver(async () => {
      check.get(options);
      const [kv] = (await this.#backend.call('range', rangeOf(keysOf(key), readOf(options)), options)).kvs;
      return kv && new StoredEntry(kv);
    });
  }

  list(prefix: api.Key, options: api.ListOptions = {}): Promise<api.Entry[]> {
    return this.#deliver(async () => {
      check.list(options);
      const { limit = Infinity, sortBy = 'key', reverse, keysOnly } = options;
      if (!Object.hasOwn(sortTargets, textOf(sortBy)))
        throw invalid('sortBy', `be one of ${Object.keys(sortTargets).join(', ')}`, sortBy);
      const request = rangeOf(keysOf(prefix, true), {
        ...readOf(options),
        limit: limit === Infinity ? 0n : wholeNumber('limit', limit, 1),
        sortTarget: sortTargets[sortBy],
        sortOrder: reverse ? Order.DESCEND : sortBy === 'key' ? Order.NONE : Order.ASCEND,
        keysOnly: Boolean(keysOnly),
      });
      return (await scan(this.#backend, request, options, (kv) => new StoredEntry(kv))).kvs;
    });
  }

  put(key: api.Key, value: api.Value, options: api.PutOptions = {}): Promise<number> {
    return this.#deliver(async () => {
      check.put(options);
      const request = putOf(key, value, options.lease);
      if (options.ttl === undefined) {
        const written = this.#backend.call('put', request, options);
        this.#context.ownValues.noteWrite({ $case: 'requestPut', value: request }, written);
        return revisionOf(await written);
      }
      const wanted = { put: request, seconds: secondsOf(options), hasWritten: () => true };
      const revision = revisionOf(await this.#writeWithTtls('put', request, [wanted], options));
      this.#ttls.sweepBefore(keysOf(key), revision);
      return revision;
    });
  }

  delete(key: api.Key, options: api.DeleteOptions = {}): Promise<number> {
    return this.#deliver(async () => {
      check.delete(options);
      const keys = keysOf(key, options.prefix);
      const request = { ...keys, prevKv: false };
      const deleted = this.#backend.call('deleteRange', request, options);
      this.#context.ownValues.noteWrite({ $case: 'requestDeleteRange', value: request }, deleted);
      const response = await deleted;
      if (response.deleted > 0n) this.#ttls.sweepBefore(keys, revisionOf(response));
      return Number(response.deleted);
    });
  }

  compareAndSet(
    key: api.Key,
    expected: api.Entry | api.Value | undefined,
    value: api.Value | undefined,
    options: api.PutOptions = {},
  ): Promise<boolean> {
    return this.#deliver(async () => {
      check.put(options);
      const isEntry = expected === undefined || expected instanceof StoredEntry;
      const condition = isEntry
        ? { key, modRevision: expected?.modRevision ?? 0 }
        : { key, value: bytesOf(expected, 'expected') };
      const { lease, ttl } = options;
      const operation = value === undefined ? { delete: key } : { put: key, value, lease, ttl };
      const transaction = { if: [condition], then: [operation] };
      const request = txnOf(transaction);
      const step = request.success[0]!.request!.value as pb.PutRequest;
      step.prevKv = false;
      const response = await this.#transact(transaction, request, options);
      const hasReplaced = response.succeeded && expected !== undefined && (ttl !== undefined || value === undefined);
      if (hasReplaced) this.#ttls.sweepBefore(keysOf(key), revisionOf(response));
      return response.succeeded;
    });
  }

  update<T extends api.Value | undefined>(
    key: api.Key,
    change: (entry: api.Entry | undefined) => T,
    options: api.UpdateOptions = {},
  ): Promise<T> {
    return this.#deliver(async () => {
      check.update(options);
      const updated = keysOf(key).key;
      const update = updateOf(change, options, this.#updateTimeoutMs);
      return this.#updateInTurn(updated, update);
    });
  }

  increment(key: api.Key, by = 1, options: api.UpdateOptions = {}): Promise<number> {
    return this.#deliver(async () => {
      check.increment(options);
      const counter = keysOf(key).key;
      try {
        const update = incrementOf(by, options, this.#updateTimeoutMs);
        return await this.#updateInTurn(counter, update);
      } catch (error) {
        throw withCounterNamed(error, counter);
      }
    });
  }

  transaction(transaction: api.Transaction, options: CallOptions = {}): Promise<api.TransactionResult> {
    return this.#deliver(() => this.#transaction(transaction, options));
  }

  async #transaction(transaction: api.Transaction, options: CallOptions): Promise<api.TransactionResult> {
    check.transaction(options);
    const request = txnOf(transaction);
    // etcd may answer a transaction without operations from stale state. An empty nested transaction prevents that, and
    // needs no access right.
    const isBare = request.success.length + request.failure.length === 0;
    if (isBare) request.success = [{ request: { $case: 'requestTxn', value: txnOf({}) } }];
    const response = await this.#transact(transaction, request, options);
    this.#ttls.sweep(
      response.responses.filter((each) => each.response?.$case !== 'responseRange').flatMap(keyValuesOf),
    );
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
    if (initial) return this.#watchState(keys, options.signal, (events) => events);
    const backend = this.#backend;
    const first = rangeOf(keysOf(keys.key), { countOnly: true });
    return this.#watches.open(
      keys.key,
      options.signal,
      async (signal) => (fromRevision ? { kvs: [], revision: fromRevision - 1 } : scan(backend, first, { signal })),
      ({ revision }, signal) => backend.watch(watchOf(keys, revision), signal, fromRevision ? 0 : revision),
      eventsOf,
    );
  }

  /** A watch that begins with the current keys. */
  #watchState<T>(
    keys: Keys,
    given: AbortSignal | undefined,
    itemsOf: (events: api.WatchEvent[]) => T[],
  ): AsyncIterableIterator<T> {
    return this.#watches.open(
      keys.key,
      given,
      (signal) => scan(this.#backend, rangeOf(keys), { signal }),
      (listing, signal) => stateAndChanges(this.#backend, keys, listing, signal),
      itemsOf,
      { beginsWithListing: true },
    );
  }

  revision(options: Omit<api.ReadOptions, 'revision'> = {}): Promise<number> {
    return this.#deliver(async () => {
      check.revision(options);
      const { signal, timeoutMs } = options;
      if (!options.stale) return (await this.#transaction({}, { signal, timeoutMs })).revision;
      const status = await this.#backend.call('status', {}, options).catch(ignoring('permission_denied'));
      // Some releases of etcd show their status only to an administrator. An empty transaction needs no right.
      return revisionOf(status ?? (await this.#backend.call('txn', txnOf({}), options)));
    });
  }

  compact(revision: number, options: CallOptions = {}): Promise<void> {
    return this.#deliver(async () => {
      check.compact(options);
      await this.#backend.call('compact', { revision: wholeNumber('revision', revision, 1), physical: false }, options);
    });
  }

  lease(options: api.LeaseOptions = {}): Promise<api.Lease> {
    return this.#deliver(async () => {
      check.lease(options);
      return this.#unlessClosed(() => this.#startLease(options));
    });
  }

  async #startLease(options: api.LeaseOptions): Promise<api.Lease> {
    const lease = new RenewedLease(this.#context, options.ttl);
    const revoke = (): void => void lease.revoke().catch(() => {});
    try {
      const freeRoom = takeRoomForLease();
      const unfollow = follow({ abort: revoke }, this.#closing.signal);
      // A lease that is given up must not leave its keys behind.
      lease.signal.addEventListener('abort', () => {
        unfollow();
        freeRoom();
        realTime.queueMicrotask(revoke);
      });
      await lease.start({ signal: options.signal, timeoutMs: options.timeoutMs });
      return lease;
    } catch (error) {
      revoke();
      throw error;
    }
  }

  revoke(lease: api.Lease | bigint, options: CallOptions = {}): Promise<void> {
    return this.#deliver(() => this.#revoke(lease, options));
  }

  async #revoke(lease: api.Lease | bigint, options: CallOptions): Promise<void> {
    check.revoke(options);
    if (lease instanceof RenewedLease) lease.lose('was revoked');
    const { signal, timeoutMs } = options;
    const request = { ID: leaseIdOf(lease ?? null!) };
    await this.#backend
      .call('leaseRevoke', request, { signal, timeoutMs, isIdempotent: true })
      .catch(ignoring('unknown_lease'));
  }

  register(key: api.Key, value: api.Value, options: api.LeaseOptions = {}): Promise<api.Registration> {
    return this.#deliver(async () => {
      check.register(options);
      return this.#unlessClosed(() => register(this.#context, key, value, options));
    });
  }

  leases(options: CallOptions = {}): Promise<bigint[]> {
    return this.#deliver(async () => {
      check.leases(options);
      return (await this.#backend.call('leaseLeases', {}, options)).leases.map(({ ID }) => ID);
    });
  }

  timeToLive(lease: api.Lease | bigint, options: CallOptions = {}): ReturnType<api.Kv['timeToLive']> {
    return this.#deliver(async () => {
      check.timeToLive(options);
      const request = { ID: leaseIdOf(lease), keys: false };
      const { TTL, grantedTTL } = await this.#backend.call('leaseTimeToLive', request, options);
      return grantedTTL > 0n ? { ttl: Number(grantedTTL), remaining: Math.max(0, Number(TTL)) } : undefined;
    });
  }

  lock<T>(name: string, task: (held: api.Holding) => T | PromiseLike<T>, options: api.LockOptions = {}): Promise<T> {
    return this.#deliver(async () => {
      check.lock(options);
      return lock(this.#context, name, task, options);
    });
  }

  elect<T>(name: string, lead: (held: api.Holding) => T | PromiseLike<T>, options: api.LockOptions = {}): Promise<T> {
    return this.#deliver(async () => {
      check.elect(options);
      const { signal, ttl, value } = options;
      return elect(this.#context, name, lead, { signal, ttl, value });
    });
  }

  holder(name: string, options: CallOptions = {}): Promise<api.Entry | undefined> {
    return this.#deliver(async () => {
      check.holder(options);
      return (await holdersOf(this.#backend, name, 1, options))[0];
    });
  }

  observe(name: string, options: Pick<CallOptions, 'signal'> = {}): AsyncIterableIterator<api.Entry | undefined> {
    check.observe(options);
    return this.#watchState(keysBelow(name), options.signal, leaders(name));
  }

  breakLock(name: string, options: CallOptions = {}): Promise<api.Entry[]> {
    return this.#deliver(async () => {
      check.breakLock(options);
      const holders = await holdersOf(this.#backend, name, Infinity, options);
      await Promise.all(holders.map(({ lease }) => this.#revoke(lease!, options)));
      return holders;
    });
  }

  backup(file: string, options: CallOptions = {}): Promise<void> {
    return this.#deliver(async () => {
      check.backup(options);
      const { timeoutMs = this.#defaultTimeoutMs } = options;
      if (typeof file !== 'string' || file === '') throw invalid('file', 'be a path', file);
      const isTimeoutValid = timeoutMs === undefined || (typeof timeoutMs === 'number' && timeoutMs > 0);
      if (!isTimeoutValid) throw invalid('timeoutMs', 'be a positive number', timeoutMs);
      const write = this.#store.writeBackup?.bind(this.#store);
      if (!write) throw new SynodError('refused', 'a simulated store has no backups: use `memory: true`');
      const path = resolve(file);
      const cancel = new AbortController();
      const { signal } = cancel;
      const unfollow = follow(cancel, options.signal, this.#closing.signal);
      try {
        await this.#unlessClosed(async () => {
          const { saveBackup } = await importSaveBackup();
          await saveBackup(path, (partial) => write(partial, { signal, timeoutMs }), signal);
        });
      } finally {
        unfollow();
      }
    });
  }

  close(options?: api.CloseOptions): Promise<void> {
    // Check only plain objects. If `close` is used as an event listener, it gets other arguments, such as a signal's
    // name.
    if (typeof options === 'object' && options?.constructor?.name === 'Object') check.close(options);
    const graceMs = options?.graceMs ?? 0;
    if (!(typeof graceMs === 'number' && graceMs >= 0))
      return Promise.reject(invalid('graceMs', 'be 0 or more milliseconds, or Infinity', graceMs));
    // Fire the signals before `#closed` is assigned. Their listeners may call `close` too, and `#close` must run only
    // once.
    if (graceMs > 0) this.#draining.abort(endReason());
    else if (!this.#closed) this.end();
    this.#closed ??= this.#close(graceMs);
    return this.#closed;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Ends watches and waits, and fires the signals of locks. `cause`: why the embedded server has failed. */
  end(cause?: Error): void {
    const reason = endReason(cause);
    this.#draining.abort(reason);
    this.#closing.abort(reason);
    if (cause) this.#context.cleanups.stop();
  }

  async #close(graceMs: number): Promise<void> {
    const { tasks, cleanups, closing } = this.#context;
    if (graceMs > 0) {
      await tasks.idle(graceMs, closing);
      this.end();
    }
    await cleanups.idle(closeMs);
    // Stop all renewals and retries. The lock of a task that still runs is not released, and keeps others out until it
    // expires.
    cleanups.stop();
    await this.#backend.close();
    // The callers of the last tasks and calls get their results first, because a program may exit as soon as this resolves.
    if (graceMs > 0) await nextTurn(this.#context.clock);
    await this.#context.clock.results?.turn();
  }

  /**
   * Makes one of the program's calls, and passes its outcome on in its turn. The requests within the call do not wait for
   * a turn, so a call of several requests keeps its place among the results.
   */
  #deliver<T>(call: () => Promise<T>): Promise<T> {
    return deliver(this.#context.clock, call());
  }

  /**
   * Makes a call that a closed client refuses. If the close refuses it or cuts it short, the running attempts of jobs
   * are notified, because a task may have left out that work, and must not count as done.
   */
  async #unlessClosed<T>(call: () => Promise<T>): Promise<T> {
    const { attempts, closing } = this.#context;
    try {
      closing.throwIfAborted();
      return await call();
    } catch (error) {
      if (closing.aborted) attempts.callFailed(error);
      throw error;
    }
  }

  /**
   * The default time limit of a whole update. An update may make several requests, so it cannot leave its time limit to
   * the backend.
   */
  get #updateTimeoutMs(): number {
    return this.#defaultTimeoutMs ?? this.#store.defaultTimeoutMs ?? embeddedTimeoutMs;
  }

  /**
   * Starts an update once this client's earlier writes have been sent. From then on, a later write waits for it only if
   * it concerns the same key, or is queued behind a write that does.
   */
  async #updateInTurn<T>(key: Buffer, update: Update<T>): Promise<T> {
    if (this.#order.isFree) return this.#updates.run(key, update);
    const { turn, leave } = this.#order.take();
    try {
      const { timeoutMs } = await waitWithin(this.#context.clock, turn!, update);
      return this.#updates.run(key, { ...update, timeoutMs: timeoutMs! });
    } finally {
      leave();
    }
  }

  #transact(transaction: api.Transaction, request: pb.TxnRequest, options: CallOptions): Promise<pb.TxnResponse> {
    const wanted = leasesWantedBy(transaction, request);
    const response =
      wanted.length > 0
        ? this.#writeWithTtls('txn', request, wanted, options)
        : this.#backend.call('txn', request, options);
    this.#context.ownValues.noteTransaction(request, response);
    return response;
  }

  /**
   * Grants the leases for the puts that have a `ttl`, and then writes. The write takes its place in the client's order
   * before the grants, so that later writes do not overtake it.
   */
  async #writeWithTtls<M extends 'put' | 'txn'>(
    method: M,
    request: Request<M>,
    wanted: readonly (WantedLease<Response<M>> & { readonly put: pb.PutRequest })[],
    options: CallOptions,
  ): Promise<Response<M>> {
    const place = this.#order.take();
    const write = (leases: readonly bigint[]): Promise<Response<M>> => {
      for (const [i, { put }] of wanted.entries()) put.lease = leases[i]!;
      return this.#callAt(place, method, request, options);
    };
    try {
      return await this.#ttls.withEach(wanted, options, write);
    } finally {
      place.leave();
    }
  }

  #callInOrder<M extends Method>(method: M, request: Request<M>, options: BackendOptions<M>): Promise<Response<M>> {
    const mustWait = this.#order.isFree ? this.#updates.areOpenFor(method, request) : changesKeys.includes(method);
    if (!mustWait) return this.#store.call(method, request, this.#withTimeout(options));
    return this.#callAt(this.#order.take(), method, request, options);
  }

  /**
   * Sends a request once the earlier writes are sent and the pending updates of its keys have ended. Later writes may
   * follow as soon as it is sent, without waiting for its answer.
   */
  async #callAt<M extends Method>(
    { turn, leave }: Place,
    method: M,
    request: Request<M>,
    given: BackendOptions<M>,
  ): Promise<Response<M>> {
    try {
      const options = this.#withTimeout(given);
      const { clock } = this.#context;
      let rest = turn && (await waitWithin(clock, turn, options));
      if (this.#updates.areOpenFor(method, request)) {
        rest = await waitWithin(clock, this.#updates.endedFor(method, request), rest ?? options);
      }
      return this.#store.call(method, request, { ...options, ...rest });
    } finally {
      leave();
    }
  }

  #withTimeout<M extends Method>(options: BackendOptions<M>): BackendOptions<M> {
    // The fields are listed instead of spread, for speed. Most calls pass here, and V8 is slow to add properties to a
    // copy that a spread has made.
    const { signal, timeoutMs, isIdempotent, maxSilenceMs, onLate } = options;
    return { signal, timeoutMs: timeoutMs ?? this.#defaultTimeoutMs, isIdempotent, maxSilenceMs, onLate };
  }
}

function endReason(cause?: Error): SynodError {
  if (cause) return new SynodError('unavailable', `the server has ended: ${cause.message}`, { cause });
  return new SynodError('cancelled', 'the client is closed');
}

function readOf({ revision, stale }: api.ReadOptions): Partial<pb.RangeRequest> {
  return { revision: revision === undefined ? 0n : wholeNumber('revision', revision, 1), serializable: Boolean(stale) };
}
