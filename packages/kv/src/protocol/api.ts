/// <reference lib="esnext.disposable" preserve="true" />
// The client's interface. It is the same embedded, on Synod's servers and on etcd.
import type { CallOptions, Replica } from '@synod/replica';

/** Text is stored as UTF-8. Keys sort by their bytes, and must not be empty. */
export type Key = string | Uint8Array;

/** Text is stored as UTF-8, bytes as they are, and anything else as JSON. */
export type Value = string | Uint8Array | number | boolean | object | null;

/** A key with its value at one revision. */
export interface Entry {
  readonly key: string;
  /** The value as text. */
  readonly value: string;
  /** The value as bytes. */
  readonly bytes: Uint8Array;
  readonly keyBytes: Uint8Array;
  /** Counts the writes since the key was created, from 1. */
  readonly version: number;
  readonly createRevision: number;
  /** The revision that wrote this value. */
  readonly modRevision: number;
  /** The id of the lease to which the key is attached, if any. The key is deleted when that lease ends. */
  readonly lease: bigint | undefined;
  /** Parses the value as JSON. Throws `SynodError` `invalid_argument` if it is not JSON. */
  json<T = unknown>(): T;
}

export interface ReadOptions extends CallOptions {
  /**
   * Reads the store as it was at this revision. Fails with `compacted` if that is too old. Default: the current
   * revision.
   */
  readonly revision?: number | undefined;
  /** Reads one server's state, which is quicker and needs no majority, but may be out of date. Default false. */
  readonly stale?: boolean | undefined;
}

export interface ListOptions extends ReadOptions {
  /** The most entries to return; at least 1. Default: no limit. */
  readonly limit?: number | undefined;
  /** The field by which the entries are sorted. Default `key`. */
  readonly sortBy?: 'key' | 'version' | 'createRevision' | 'modRevision' | 'value' | undefined;
  /** Sorts in descending order. Default false. */
  readonly reverse?: boolean | undefined;
  /** Returns the entries with empty values. Default false. */
  readonly keysOnly?: boolean | undefined;
}

export interface PutOptions extends CallOptions {
  /**
   * Deletes the key after this many seconds (at least 2), unless a later put replaces it. `update` and `increment` keep
   * the expiry. The key gets a lease of its own, so this cannot be combined with `lease`. Default: the key does not
   * expire.
   */
  readonly ttl?: number | undefined;
  /** Deletes the key when this lease ends. Default: no lease, even if the key had one before. */
  readonly lease?: Lease | bigint | undefined;
}

export interface UpdateOptions extends CallOptions {
  /**
   * If the call creates the key, it is deleted after this many seconds, and at least 2. An existing key keeps its
   * lease. Default: a new key does not expire.
   */
  readonly ttl?: number | undefined;
}

export interface DeleteOptions extends CallOptions {
  /** Deletes all keys that begin with the given key. Default false. */
  readonly prefix?: boolean | undefined;
}

/**
 * Compares one field of a key with a value, for example `{ key: 'a', version: 0 }`. A missing key has 0 in all numeric
 * fields, and fails every comparison of `value`. With `prefix`, it must hold for every key that begins with `key`.
 */
export type Condition = {
  readonly key: Key;
  readonly prefix?: boolean;
  /** How the key's field must relate to the given one. Default `=`. */
  readonly op?: '=' | '!=' | '<' | '>';
} & (
  | { readonly value: Value }
  | { readonly version: number }
  | { readonly createRevision: number }
  | { readonly modRevision: number }
  | { readonly lease: Lease | bigint }
);

/** One step of a transaction. With `prefix`, it concerns all keys that begin with the key. */
export type Operation =
  | { readonly get: Key; readonly prefix?: boolean }
  | { readonly put: Key; readonly value: Value; readonly lease?: Lease | bigint; readonly ttl?: number | undefined }
  | { readonly delete: Key; readonly prefix?: boolean };

/**
 * The conditions and the two branches of {@link Kv.transaction}. Each list has at most 128 items, and a branch must not
 * put a key twice, or both put and delete it.
 */
export interface Transaction {
  readonly if?: readonly Condition[];
  readonly then?: readonly Operation[];
  readonly else?: readonly Operation[];
}

export interface TransactionResult {
  /** Whether all conditions held. */
  readonly succeeded: boolean;
  readonly revision: number;
  /** For each operation that ran: the entries that it read, replaced or deleted. */
  readonly results: Entry[][];
}

export interface WatchOptions {
  /** Watches all keys that begin with the given key. Default false. */
  readonly prefix?: boolean | undefined;
  /** The first revision to report. The watch fails with `compacted` if that is too old. Default: the next revision. */
  readonly fromRevision?: number | undefined;
  /**
   * Begins with a put for each current key. If the watch later falls behind a compaction, it continues with the
   * difference to the current state, and does not fail. Cannot be combined with `fromRevision`. Default false.
   */
  readonly initial?: boolean | undefined;
  /**
   * Ends the loop over the watch. In a busy program, the watch can still yield one event that had arrived before the
   * signal fired. If that matters, check `signal.aborted` in the loop.
   */
  readonly signal?: AbortSignal | undefined;
}

/** One change of one key. */
export type WatchEvent = {
  readonly key: string;
  readonly keyBytes: Uint8Array;
  readonly revision: number;
  /** True for the last event of its revision. After it, a new watch can resume at `revision + 1`. */
  readonly last: boolean;
} & ({ readonly type: 'put'; readonly entry: Entry } | { readonly type: 'delete'; readonly entry: undefined });

export interface LeaseOptions extends CallOptions {
  /** Seconds without a renewal after which the lease ends; at least 2. Default 10. */
  readonly ttl?: number | undefined;
}

/** A lease that the client renews until it is revoked or lost. Its keys are deleted when it ends. */
export interface Lease {
  readonly id: bigint;
  /** The time to live that the store has granted, in seconds. */
  readonly ttl: number;
  /** Fires before the lease can expire, and when this client revokes it or finds at a renewal that it has ended. */
  readonly signal: AbortSignal;
  /**
   * Ends the lease, deletes its keys and fires its signal. If the store is out of reach, this rejects with the error of
   * the outage, and the client goes on trying in the background.
   */
  revoke(): Promise<void>;
}

export interface LockOptions {
  /** Seconds after which a holder that has crashed or is cut off loses the lock; at least 2. Default 10. */
  readonly ttl?: number | undefined;
  /** Says who the holder is; see {@link Kv.holder}. Default: the host name and the process id. */
  readonly value?: Value | undefined;
  /** Ends the wait with `cancelled`. If the task is already running, fires the task's signal instead. */
  readonly signal?: AbortSignal | undefined;
  /**
   * Ends the wait after this many milliseconds, with `deadline` or the error of an outage. With 0, the lock is only
   * taken if it is free. The error has `busy: true` only if somebody else had the lock, and not if the store was out of
   * reach. Default: no limit for a busy lock, but an outage can fail the call.
   */
  readonly timeoutMs?: number | undefined;
  /**
   * `shared` holders can run together, but never beside an `exclusive` one. Default `exclusive`, unless `permits` is
   * above 1.
   */
  readonly mode?: 'exclusive' | 'shared' | undefined;
  /**
   * Makes the lock a semaphore with at most this many holders at once. If contenders give different numbers, each obeys
   * its own and those of the contenders ahead of it. Default 1, or no limit with `mode: 'shared'`.
   */
  readonly permits?: number | undefined;
}

export interface RunOnceOptions extends Pick<LockOptions, 'ttl' | 'signal'> {
  /**
   * Seconds for which the store remembers that the task is done. Values below 2 count as 2, and `Infinity` keeps it for
   * ever. Default: a week.
   */
  readonly keep?: number | undefined;
  /**
   * How often the task may start among callers that wait at the same time. The remaining callers then reject with
   * `refused`, which names the last failure. Default: no limit.
   */
  readonly attempts?: number | undefined;
  /**
   * Limits the wait before the task, and separately the wait to record its completion, in milliseconds. The task itself
   * is not limited. With 0, the call does not wait for another caller's task. Default: no limit.
   */
  readonly timeoutMs?: number | undefined;
}

/**
 * `ran` is true for the one caller whose task is recorded as having completed the run. `value` is what that task
 * returned.
 */
export type RunOnceResult<T> = { readonly ran: true; readonly value: T } | { readonly ran: false };

export interface CloseOptions {
  /**
   * Lets the running tasks of `lock`, `elect`, `runOnce` and `defineJob` finish for up to so many milliseconds, or
   * `Infinity`. Their locks are renewed, and they can use the store. Waits of `elect` are cancelled at once. Waits of
   * `lock` and `runOnce` go on only while a task of a job or of `runOnce` that began before `close` is still running,
   * because that task may need them. Default 0.
   */
  readonly graceMs?: number | undefined;
}

/** The signal and the means of fencing that the holder of a lock, or an elected leader, gets. */
export interface Held {
  /**
   * Fires before anybody else can get the lock through its expiry. `aborted` and `throwIfAborted()` read the clock, so
   * they are right even just after the event loop was blocked. After the task has ended, it fires with `cancelled`,
   * unless it has fired before.
   */
  readonly signal: AbortSignal;
  /**
   * The fencing token, which is greater than the token of every holder that queued earlier. A resource that refuses
   * smaller tokens is safe from old holders.
   */
  readonly token: number;
  /** A condition that holds exactly while the lock is held. Put it into a transaction to fence a write to this store. */
  readonly guard: Condition;
}

/**
 * Members that a released type gains. A value of the earlier type, which lacks them, is still assignable, and yet they
 * are called without a check: TypeScript does not add `undefined` to an optional member of a mapped type whose type
 * mentions `void`.
 */
type Added<Members> = { [Name in keyof Partial<Members>]: Members[Name] | (Members[Name] & void) };

/** The argument of the task of `lock`, `elect` or `runOnce`. */
export interface Holding extends Held, Added<HoldingMethods> {}

interface HoldingMethods {
  /** Changes the value that `holder` and `observe` show. Rejects with `lock_lost` if the lock is no longer held. */
  readonly setValue: (value: Value, options?: CallOptions) => Promise<void>;
}

/** A key that this client keeps in the store, and puts back if it vanishes. See `register`. */
export interface Registration {
  /**
   * Ends the registration and deletes the key. Waits up to a second for the store, and then goes on trying in the
   * background.
   */
  close(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}

/**
 * A key-value store with leases, locks and elections. Reads and writes are linearizable, except for reads with `stale`.
 * A program may implement this interface, for example as a fake, so it never gains a method; {@link FullKv} does.
 *
 * Calls reject with a `SynodError`: `invalid_argument` for a wrong argument, `permission_denied` by an access rule,
 * `cancelled` by a signal or by `close`, and `unavailable`, `no_quorum`, `not_ready` or `deadline` during an outage. If
 * its `definite` is false, a write may have happened or may still.
 */
export interface Kv<H extends Held = Held> {
  /**
   * Reads one key. Resolves to its entry, or to undefined if the key does not exist.
   *
   * @throws `SynodError` `compacted` if `revision` is too old, or a common error of {@link Kv}.
   *
   * @example
   * ```ts
   * import { openKv } from '@synod/kv';
   *
   * const kv = await openKv({ memory: true });
   * await kv.put('greeting', 'hello');
   * const entry = await kv.get('greeting');
   * console.log(entry?.value); // hello
   * await kv.close();
   * ```
   */
  get(key: Key, options?: ReadOptions): Promise<Entry | undefined>;
  /**
   * Reads the entries whose keys begin with a prefix, all at one revision. An empty prefix lists the whole store.
   *
   * @throws `SynodError` `compacted` if `revision` is too old, or a common error of {@link Kv}.
   *
   * @example
   * ```ts
   * import { openKv } from '@synod/kv';
   *
   * const kv = await openKv({ memory: true });
   * await kv.put('users/ada', 'admin');
   * for (const { key, value } of await kv.list('users/')) console.log(key, value); // users/ada admin
   * await kv.close();
   * ```
   */
  list(prefix: Key, options?: ListOptions): Promise<Entry[]>;
  /**
   * Creates a key or replaces its value. Resolves to the revision of the write.
   *
   * @throws `SynodError` `resource_exhausted` if the store is full, `unknown_lease` if the lease has ended,
   * `invalid_argument` if the value is too large, or a common error of {@link Kv}. If the error's `definite` is false,
   * the write may have happened.
   *
   * @example
   * ```ts
   * import { openKv } from '@synod/kv';
   *
   * const kv = await openKv({ memory: true });
   * await kv.put('config', { retries: 3 }); // stored as JSON
   * await kv.put('sessions/42', 'ada', { ttl: 60 }); // deleted after a minute
   * await kv.close();
   * ```
   */
  put(key: Key, value: Value, options?: PutOptions): Promise<number>;
  /**
   * Deletes a key, or with `prefix` all keys that begin with it. Resolves to the number of keys that were deleted. A
   * missing key is not an error.
   *
   * @throws A common error of {@link Kv}.
   */
  delete(key: Key, options?: DeleteOptions): Promise<number>;
  /**
   * Writes a key if it is as expected, and resolves to whether it was.
   *
   * @param expected - A value; an {@link Entry}, if the key must not have been written since; undefined, if it must not
   * exist.
   * @param value - Undefined deletes the key.
   * @throws The errors of {@link Kv.put}. A mismatch is not an error.
   */
  compareAndSet(
    key: Key,
    expected: Entry | Value | undefined,
    value: Value | undefined,
    options?: PutOptions,
  ): Promise<boolean>;
  /**
   * Runs `then` if all conditions hold, and otherwise `else`, atomically and in one revision.
   *
   * @throws `SynodError` `invalid_argument` if a list is too long or a branch has conflicting writes of a key, or the
   * errors of {@link Kv.put}. A condition that does not hold is not an error.
   *
   * @example
   * ```ts
   * import { openKv } from '@synod/kv';
   *
   * const kv = await openKv({ memory: true });
   * const { succeeded } = await kv.transaction({
   *   if: [{ key: 'owner', version: 0 }], // the key does not exist
   *   then: [{ put: 'owner', value: 'ada' }],
   *   else: [{ get: 'owner' }],
   * });
   * console.log(succeeded); // true
   * await kv.close();
   * ```
   */
  transaction(transaction: Transaction, options?: CallOptions): Promise<TransactionResult>;
  /**
   * Yields the changes of a key, in order and without gaps, across lost connections and servers. The watch includes
   * every write that this client makes after the call. A loop over it ends by `break`, by the signal, or when the
   * client closes.
   *
   * @throws `SynodError` `invalid_argument` at the call. The loop throws `compacted` if the next changes have been
   * discarded, `refused` if the store has gone back to an earlier state, as after a restore, or the error of an outage
   * if the watch cannot begin.
   *
   * @example
   * ```ts
   * import { openKv } from '@synod/kv';
   *
   * const kv = await openKv({ memory: true });
   * const changes = kv.watch('config/', { prefix: true });
   * await kv.put('config/mode', 'fast');
   * for await (const { type, key, entry } of changes) {
   *   console.log(type, key, entry?.value); // put config/mode fast
   *   break;
   * }
   * await kv.close();
   * ```
   */
  watch(key: Key, options?: WatchOptions): AsyncIterableIterator<WatchEvent>;
  /**
   * Reads the store's current revision, which rises with every write that changes a key.
   *
   * @throws A common error of {@link Kv}.
   */
  revision(options?: Omit<ReadOptions, 'revision'>): Promise<number>;
  /**
   * Discards the history before a revision, so that earlier revisions cannot be read or watched.
   *
   * @throws `SynodError` `compacted` if the store is already compacted that far, `invalid_argument` for a future
   * revision, or a common error of {@link Kv}.
   */
  compact(revision: number, options?: CallOptions): Promise<void>;
  /**
   * Creates a lease, and renews it until it is revoked or lost, or the client closes. The keys that are put with the
   * lease are deleted when it ends, so they outlive a crashed process only by about the `ttl`.
   *
   * @throws `SynodError` `resource_exhausted` if the store or this process's heap has no room for another lease, or a
   * common error of {@link Kv}.
   *
   * @example
   * ```ts
   * import { openKv } from '@synod/kv';
   *
   * const kv = await openKv({ memory: true });
   * const lease = await kv.lease({ ttl: 10 });
   * await kv.put('workers/1', 'ready', { lease });
   * await lease.revoke();
   * console.log(await kv.get('workers/1')); // undefined
   * await kv.close();
   * ```
   */
  lease(options?: LeaseOptions): Promise<Lease>;
  /**
   * Lists the ids of all leases in the store, in no particular order.
   *
   * @throws A common error of {@link Kv}.
   */
  leases(options?: CallOptions): Promise<bigint[]>;
  /**
   * Reads the granted and the remaining TTL of any lease, in whole seconds. Resolves to undefined if it does not exist.
   *
   * @throws A common error of {@link Kv}.
   */
  timeToLive(lease: Lease | bigint, options?: CallOptions): Promise<{ ttl: number; remaining: number } | undefined>;
  /**
   * Waits for a lock, runs `task` while it renews the lock, and releases it. Waiters get it in the order of their
   * arrival. It is not reentrant.
   *
   * @returns What `task` returned.
   * @throws `SynodError` `lock_lost` if the lock was lost before `task` ended; otherwise whatever `task` threw. The
   * wait rejects with `deadline` after `timeoutMs`, with `cancelled` by the signal or by `close`, or with the error of
   * an outage.
   *
   * @example
   * ```ts
   * import { openKv } from '@synod/kv';
   *
   * const kv = await openKv({ memory: true });
   * await kv.lock('report', async ({ guard }) => {
   *   // With the guard, the write happens only while the lock is still held.
   *   await kv.transaction({ if: [guard], then: [{ put: 'last-report', value: 'monday' }] });
   * });
   * await kv.close();
   * ```
   */
  lock<T>(name: string, task: (held: H) => T | PromiseLike<T>, options?: LockOptions): Promise<T>;
  /**
   * Campaigns in an election, and runs `lead` whenever this client is the leader. If the leadership is lost, the call
   * waits until `lead` has ended, and campaigns again. It also outlasts outages of the cluster.
   *
   * @returns The result of `lead`, once that returns while this client is still the leader.
   * @throws Whatever `lead` threw as the leader, or `SynodError` `cancelled` if the signal or `close` ends the
   * campaign.
   */
  elect<T>(
    name: string,
    lead: (held: H) => T | PromiseLike<T>,
    options?: Omit<LockOptions, 'timeoutMs' | 'mode' | 'permits'>,
  ): Promise<T>;
  /**
   * Reads the current holder of a lock or leader of an election: its `value`, and its token as `createRevision`.
   * Resolves to the oldest of several holders, and to undefined if there is none.
   *
   * @throws A common error of {@link Kv}.
   */
  holder(name: string, options?: CallOptions): Promise<Entry | undefined>;
  /**
   * Ends this client's watches and the leases that it renews, fires the signals of locks, waits up to three seconds for
   * their tasks, and disconnects.
   */
  close(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}

/**
 * The client that `openKv` returns. It always has all of these methods, although an editor shows some as optional.
 * Later releases may add more. The compiler also takes a plain {@link Kv} for it, so that a variable which `openKv` has
 * filled can be given a fake or a wrapper.
 */
export interface FullKv extends Kv<Holding>, Added<FullKvMethods> {
  /**
   * Closes the client as {@link Kv.close} does. With `graceMs`, running tasks first get that long to finish. Later
   * calls wait for the first one.
   *
   * @throws `SynodError` `invalid_argument` if `graceMs` is negative or not a number.
   */
  close(options: CloseOptions | undefined): Promise<void>;
  close(): Promise<void>;
}

interface FullKvMethods {
  /**
   * Replaces a value atomically by what `change` returns for its entry, and resolves to that. Undefined deletes the
   * key.
   *
   * `change` must be synchronous and without side effects, because it runs again if somebody else has written the key.
   * This client's calls for one key run in order and may share a write, so an entry may be the result of the call
   * before. Its `version` and revisions are 0 then. If `change` throws, only this call rejects.
   *
   * @throws Whatever `change` threw, `SynodError` `invalid_argument` if it returns a promise or the entry itself, or
   * the errors of {@link Kv.put}.
   */
  update<T extends Value | undefined>(
    key: Key,
    change: (entry: Entry | undefined) => T,
    options?: UpdateOptions,
  ): Promise<T>;
  /**
   * Adds to a counter atomically, and resolves to the new count. A counter is a safe integer as decimal text, and a
   * missing key counts as 0.
   *
   * @param by - A safe integer, which may be negative. Default 1.
   * @throws `SynodError` `invalid_argument` if the key has any other value or the sum would overflow, or the errors of
   * {@link Kv.put}. If the error's `definite` is false, repeating the call may count twice.
   *
   * @example
   * ```ts
   * import { openKv } from '@synod/kv';
   *
   * const kv = await openKv({ memory: true });
   * console.log(await kv.increment('visits')); // 1
   * console.log(await kv.increment('visits', 10)); // 11
   * await kv.close();
   * ```
   */
  increment(key: Key, by?: number, options?: UpdateOptions): Promise<number>;
  /**
   * Ends any lease, and deletes its keys. It also resolves if the lease has ended before.
   *
   * @throws A common error of {@link Kv}.
   */
  revoke(lease: Lease | bigint, options?: CallOptions): Promise<void>;
  /**
   * Puts a key that is deleted when this process ends, for service discovery. It is put again after an outage, and if
   * somebody deletes it. Resolves after the first put. The signal also ends the registration.
   *
   * A `put` without a lease updates the registered value. After a delete, this client's own last value returns. The
   * first put replaces any existing key. If somebody later puts the key under another lease, the registration leaves it
   * alone until it is deleted.
   *
   * @throws The errors of {@link Kv.put}, if the first put fails.
   */
  register(key: Key, value: Value, options?: LeaseOptions): Promise<Registration>;
  /**
   * Follows the holder of a lock or the leader of an election. Yields what `holder` resolves to: at once, and whenever
   * the holder or its value changes. The loop ends and fails like that of {@link Kv.watch} with `initial`.
   */
  observe(name: string, options?: Pick<CallOptions, 'signal'>): AsyncIterableIterator<Entry | undefined>;
  /**
   * Frees a lock by force: revokes the leases of a lock's current holders, and resolves to their entries. The next
   * waiter can begin before their signals fire, so only `guard` and `token` keep them apart.
   *
   * @throws A common error of {@link Kv}.
   */
  breakLock(name: string, options?: CallOptions): Promise<Entry[]>;
  /**
   * Writes a backup for `synod restore`, with every write that was acknowledged before the call. Resolves once the file
   * is whole and durable; until then an older file of that name stays as it is. `timeoutMs` limits the wait for a
   * working store, and not the time that the copy takes.
   *
   * @throws `SynodError` `invalid_argument` if the file cannot be created, `storage_failed` if writing it fails,
   * `refused` on etcd or with `startTestKv`, or a common error of {@link Kv}.
   */
  backup(file: string, options?: CallOptions): Promise<void>;
}

/** A client whose store runs in this process. Closing it stops that server. */
export interface EmbeddedKv extends FullKv {
  /** The replica that runs this server. Use it to change the membership, and for status and events. */
  readonly replica: Omit<Replica<never, unknown>, 'submit' | 'takeSnapshot'> &
    Added<Pick<Replica<never, unknown>, 'takeSnapshot'>>;
  /** The `host:port` at which this server speaks etcd's protocol, if the option `client` was given. */
  readonly clientAddress: string | undefined;
}

/**
 * The client that {@link openKv} returns for an instance (one of several identical servers that form their cluster
 * themselves), and for a single-node or in-memory store. With `shared: true`, it returns a {@link FullKv} instead.
 */
export interface KvInstance extends EmbeddedKv {
  /**
   * Closes the client as `close` does, and also removes this server from the cluster. If the removal fails, as for the
   * last voter, it rejects as `replica.leave` does. The store is closed either way.
   */
  leave(): Promise<void>;
}
