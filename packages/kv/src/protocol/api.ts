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
  /** The id of the lease that the key ends with. */
  readonly lease: bigint | undefined;
  /** The value as JSON. Throws `SynodError` `invalid_argument` if it is not JSON. */
  json<T = unknown>(): T;
}

export interface ReadOptions extends CallOptions {
  /** Reads the store as it was at this revision. Fails with `compacted` if that is too old. */
  readonly revision?: number | undefined;
  /** Reads one server's state, which is quicker and needs no majority, but may be out of date. */
  readonly stale?: boolean | undefined;
}

export interface ListOptions extends ReadOptions {
  readonly limit?: number | undefined;
  /** Default `key`. */
  readonly sortBy?: 'key' | 'version' | 'createRevision' | 'modRevision' | 'value' | undefined;
  readonly reverse?: boolean | undefined;
  /** Leaves the values empty. */
  readonly keysOnly?: boolean | undefined;
}

export interface PutOptions extends CallOptions {
  /** Deletes the key after this many seconds, and at least 2, unless it is written again. Its lease ends with the key. */
  readonly ttl?: number | undefined;
  /** Deletes the key when this lease ends. */
  readonly lease?: Lease | bigint | undefined;
}

export interface UpdateOptions extends CallOptions {
  /** If the call creates the key, it is deleted after this many seconds, and at least 2. An existing key keeps its lease. */
  readonly ttl?: number | undefined;
}

export interface DeleteOptions extends CallOptions {
  /** Deletes all keys that begin with the key. */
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

/** Each list has at most 128 items, and a branch may write a key only once. */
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
  /** Watches all keys that begin with the key. */
  readonly prefix?: boolean | undefined;
  /** Begins with this revision, instead of the next one. The watch fails with `compacted` if it is too old. */
  readonly fromRevision?: number | undefined;
  /**
   * Begins with a put for each current key. If the watch later falls behind a compaction, it continues with the
   * difference to the current state, and does not fail.
   */
  readonly initial?: boolean | undefined;
  /** Ends the loop over the watch. */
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
  /** Seconds without a renewal after which it ends; at least 2. Default 10. */
  readonly ttl?: number | undefined;
}

/** A lease that the client renews until it is revoked. Its keys are deleted when it ends. */
export interface Lease {
  readonly id: bigint;
  /** In seconds. */
  readonly ttl: number;
  /** Fires before the lease can expire, and when it is revoked. */
  readonly signal: AbortSignal;
  revoke(): Promise<void>;
}

export interface LockOptions {
  /** Seconds after which a holder that has crashed or is cut off loses the lock; at least 2. Default 10. */
  readonly ttl?: number | undefined;
  /** Says who the holder is; see {@link Kv.holder}. Default: the host name and the process id. */
  readonly value?: Value | undefined;
  /** Ends the wait with `cancelled`, and later fires the holder's signal. */
  readonly signal?: AbortSignal | undefined;
  /**
   * Ends the wait with `deadline` after this many milliseconds. With 0, the lock is only taken if it is free. The error
   * has `busy: true` only if somebody else had the lock, and not if the store was out of reach.
   */
  readonly timeoutMs?: number | undefined;
  /** Any number of `shared` holders run together, but never beside an `exclusive` one. Default `exclusive`. */
  readonly mode?: 'exclusive' | 'shared' | undefined;
  /** Makes it a semaphore: at most so many hold it together. Where contenders differ, the smallest number holds. */
  readonly permits?: number | undefined;
}

export interface RunOnceOptions extends Pick<LockOptions, 'ttl' | 'signal'> {
  /** Seconds for which the record lasts; at least 2. `Infinity` keeps it for ever. Default: a week. */
  readonly keep?: number | undefined;
  /** Bounds the starts among all callers that wait together, who then reject with the last failure. Default: no limit. */
  readonly attempts?: number | undefined;
  /**
   * Limits the wait before the task, and again the wait for its record, but not the task. With 0, the call does not
   * wait for another runner. Default: no limit.
   */
  readonly timeoutMs?: number | undefined;
}

/** `ran` says whether the recorded run is this caller's. `value` is what its task returned. */
export type RunOnceResult<T> = { readonly ran: true; readonly value: T } | { readonly ran: false };

export interface CloseOptions {
  /**
   * Lets the running tasks of `lock`, `elect`, `runOnce` and `defineJob` finish for up to so many milliseconds, or `Infinity`. Their
   * locks are renewed, and they can use the store. Waits of `elect` are cancelled at once, and those of `lock` and `runOnce` as
   * soon as no task of a job or of `runOnce` from before the call runs. Default 0.
   */
  readonly graceMs?: number | undefined;
}

/** What the holder of a lock or a leadership gets. */
export interface Held {
  /**
   * Fires before anybody else can get the lock through its expiry. `aborted` and `throwIfAborted()` read the clock, so
   * they are right even just after the event loop was blocked. After the task has ended, it fires with `cancelled`.
   */
  readonly signal: AbortSignal;
  /** Greater than the token of every holder that queued earlier. A resource that refuses smaller tokens is safe from old holders. */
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

/** What the function of `lock` or `elect` is called with. */
export interface Holding extends Held, Added<HoldingMethods> {}

interface HoldingMethods {
  /** Changes the value that `holder` and `observe` show. Rejects with `lock_lost` if the lock is no longer held. */
  readonly setValue: (value: Value, options?: CallOptions) => Promise<void>;
}

/** A key that stays in the store while this client lives. */
export interface Registration {
  /** Deletes the key. It waits for that for up to a second, and then goes on in the background. */
  close(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}

/**
 * A key-value store with leases, locks and elections. Reads and writes are linearizable. A program may implement this
 * interface, for example as a fake, so it never gains a method; {@link FullKv} does.
 *
 * Calls reject with a `SynodError`. If its `definite` is false, a write may have happened or may still.
 */
export interface Kv<H extends Held = Held> {
  /** Resolves to undefined if the key does not exist. */
  get(key: Key, options?: ReadOptions): Promise<Entry | undefined>;
  /** The keys that begin with a prefix, all at one revision. The prefix may be empty. */
  list(prefix: Key, options?: ListOptions): Promise<Entry[]>;
  /** Resolves to the revision of the write. */
  put(key: Key, value: Value, options?: PutOptions): Promise<number>;
  /** Resolves to the number of keys that were deleted. */
  delete(key: Key, options?: DeleteOptions): Promise<number>;
  /**
   * Writes a key if it is as expected, and resolves to whether it was.
   *
   * @param expected - A value; an {@link Entry}, if the key must not have been written since; undefined, if it must not exist.
   * @param value - Undefined deletes the key.
   */
  compareAndSet(
    key: Key,
    expected: Entry | Value | undefined,
    value: Value | undefined,
    options?: PutOptions,
  ): Promise<boolean>;
  /** Runs `then` if all conditions hold, and otherwise `else`, atomically and in one revision. */
  transaction(transaction: Transaction, options?: CallOptions): Promise<TransactionResult>;
  /**
   * The changes of a key, in order and without gaps, across lost connections and servers. It includes every write that
   * this client makes after the call. A loop over it ends by `break`, by the signal, or when the client closes.
   */
  watch(key: Key, options?: WatchOptions): AsyncIterableIterator<WatchEvent>;
  /** The store's current revision. */
  revision(options?: Omit<ReadOptions, 'revision'>): Promise<number>;
  /** Discards the history before a revision. */
  compact(revision: number, options?: CallOptions): Promise<void>;
  lease(options?: LeaseOptions): Promise<Lease>;
  /** The ids of all leases in the store, in no particular order. */
  leases(options?: CallOptions): Promise<bigint[]>;
  /** The granted and the remaining TTL of any lease, in whole seconds. Resolves to undefined if it does not exist. */
  timeToLive(lease: Lease | bigint, options?: CallOptions): Promise<{ ttl: number; remaining: number } | undefined>;
  /**
   * Waits for a lock, runs `task` while it renews the lock, and releases it. Waiters get it in the order of their arrival.
   * It is not reentrant.
   *
   * @returns What `task` returned.
   * @throws `SynodError` `lock_lost` if the lock was lost before `task` ended; otherwise whatever `task` threw.
   */
  lock<T>(name: string, task: (held: H) => T | PromiseLike<T>, options?: LockOptions): Promise<T>;
  /**
   * Runs `lead` whenever this client is the leader. If the leadership is lost, it waits until `lead` has ended, and
   * campaigns again. It also outlasts outages of the cluster. It ends when `lead` ends while it still leads.
   */
  elect<T>(
    name: string,
    lead: (held: H) => T | PromiseLike<T>,
    options?: Omit<LockOptions, 'timeoutMs' | 'mode' | 'permits'>,
  ): Promise<T>;
  /** The current holder of a lock or leader of an election: its `value`, and its token as `createRevision`. */
  holder(name: string, options?: CallOptions): Promise<Entry | undefined>;
  /** Ends all watches and leases, fires the signals of locks, waits up to three seconds for their tasks, and disconnects. */
  close(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}

/**
 * What `openKv` returns, always with all of these methods. Later releases may add more. The compiler also takes a plain
 * {@link Kv} for it, so that a variable which `openKv` has filled can be given a fake or a wrapper.
 */
export interface FullKv extends Kv<Holding>, Added<FullKvMethods> {
  /** With `graceMs`, it first lets running tasks finish. Later calls wait for the first one. */
  close(options: CloseOptions | undefined): Promise<void>;
  close(): Promise<void>;
}

interface FullKvMethods {
  /**
   * Replaces a value atomically by what `change` returns for its entry, and resolves to that. Undefined deletes the key.
   *
   * `change` must be synchronous and without side effects, because it runs again if somebody else has written the key. This
   * client's calls for one key run in order and share a write, so an entry may be the result of the call before. Its
   * `version` and revisions are 0 then. If `change` throws, only this call rejects.
   */
  update<T extends Value | undefined>(
    key: Key,
    change: (entry: Entry | undefined) => T,
    options?: UpdateOptions,
  ): Promise<T>;
  /**
   * Adds to a counter atomically, and resolves to the new count. A counter is a safe integer as decimal text, and a missing
   * key counts as 0. Any other value, and an overflow, are refused with `invalid_argument`.
   *
   * @param by - A safe integer, which may be negative. Default 1.
   */
  increment(key: Key, by?: number, options?: UpdateOptions): Promise<number>;
  /** Ends any lease, and deletes its keys. It also resolves if the lease has ended before. */
  revoke(lease: Lease | bigint, options?: CallOptions): Promise<void>;
  /**
   * Puts a key that is deleted when this process ends, for service discovery. It is put again after an outage, and if
   * somebody deletes it. Resolves after the first put. The signal also ends the registration.
   *
   * A `put` without a lease updates the registered value. After a delete, this client's own last value returns. A key
   * under another lease is left alone until it is deleted.
   */
  register(key: Key, value: Value, options?: LeaseOptions): Promise<Registration>;
  /** Yields what `holder` resolves to: at once, and whenever the holder or its value changes. It ends as a watch does. */
  observe(name: string, options?: Pick<CallOptions, 'signal'>): AsyncIterableIterator<Entry | undefined>;
  /**
   * Revokes the leases of a lock's current holders, and resolves to those. The next waiter can begin before their
   * signals fire, so only `guard` and `token` keep them apart.
   */
  breakLock(name: string, options?: CallOptions): Promise<Entry[]>;
  /**
   * Writes a backup for `synod restore`, with every write that was acknowledged before the call. Resolves once the file is
   * whole and durable; until then an older file of that name stays as it is. `timeoutMs` limits the wait for a working
   * store, and not the time that the copy takes.
   */
  backup(file: string, options?: CallOptions): Promise<void>;
}

/** A client whose store runs in this process. Closing it stops that server. */
export interface EmbeddedKv extends FullKv {
  /** For membership, status and events. */
  readonly replica: Omit<Replica<never, unknown>, 'submit' | 'takeSnapshot'> &
    Added<Pick<Replica<never, unknown>, 'takeSnapshot'>>;
  /** The `host:port` at which it speaks etcd's protocol, if the option `client` was given. */
  readonly clientAddress: string | undefined;
}

/** What {@link openKv} returns for an instance, and for a store that runs alone or in memory. */
export interface KvInstance extends EmbeddedKv {
  /**
   * Like `close`, and also removes this server from the cluster. If the removal fails, as for the last voter, it
   * rejects as `replica.leave` does. The store is closed either way.
   */
  leave(): Promise<void>;
}
