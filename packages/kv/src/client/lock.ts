// Locks and elections, in the form that etcdctl uses: each contender puts the key `NAME/LEASE` under its lease, the oldest
// key holds the lock, and its revision is the fencing token. A waiter watches only the key before its own.
import { hostname } from 'node:os';
import { SynodError } from '@synod/kernel';
import type { CallOptions } from '@synod/replica';
import type { Held, LockOptions } from '../api.js';
import { after, sleep, type KvClock } from '../clock.js';
import { hasCode, isTransient } from '../errors.js';
import { EventType, noBytes, pb, type Backend, type KeyValue } from '../protocol.js';
import type { RenewedLease } from './lease.js';
import { bytesOf, compareOf, invalid, keysOf, keyValuesOf, putOf, rangeOf, revisionOf } from './requests.js';
import { checkedController, checkSignal, follow } from './signals.js';

const { ASCEND, DESCEND } = pb.RangeRequest_SortOrder;
/** A holder begins to watch its own key after this time, so that a short task costs no watch. */
const watchAfterMs = 100;
const retryMs = 200;

/** What locks need from their client. */
export interface LockContext {
  readonly backend: Backend;
  readonly clock: KvClock;
  /** Fires when the client closes. */
  readonly closing: AbortSignal;
  newLease(ttl: number | undefined): RenewedLease;
}

type Task<T> = (held: Held) => T | PromiseLike<T>;

export async function lock<T>(context: LockContext, name: string, task: Task<T>, options: LockOptions): Promise<T> {
  const outcome = await (await acquire(context, name, task, options)).run(task);
  if ('lost' in outcome) throw outcome.lost;
  return outcome.value;
}

export async function elect<T>(context: LockContext, name: string, lead: Task<T>, options: LockOptions): Promise<T> {
  for (;;) {
    const contender = await acquire(context, name, lead, { ...options, timeoutMs: undefined }).catch(
      (error: unknown) => {
        if (!isTransient(error) || context.closing.aborted) throw error;
        return sleep(context.clock, retryMs);
      },
    );
    const outcome = await contender?.run(lead);
    if (outcome && 'value' in outcome) return outcome.value;
  }
}

/** The key of the contender that holds a lock. */
export async function holderOf(backend: Backend, name: string, options: CallOptions): Promise<KeyValue | undefined> {
  return (await firstContender(backend, name, queueOf(name, { sortOrder: ASCEND }), options)).contender;
}

/** Queues until it holds the lock. A waiter that loses its lease queues again. */
async function acquire(context: LockContext, name: string, task: unknown, options: LockOptions): Promise<Contender> {
  const { timeoutMs = Infinity } = options;
  if (typeof task !== 'function') throw invalid('task', 'be a function', task);
  checkSignal(options.signal);
  if (!(typeof timeoutMs === 'number' && timeoutMs >= 0)) throw invalid('timeoutMs', 'be 0 or more', timeoutMs);
  const value = bytesOf(options.value === undefined ? `${hostname()}:${process.pid}` : options.value);
  const busy = (): SynodError => new SynodError('deadline', `the lock ${name} was not free within ${timeoutMs} ms`);
  const limit = new AbortController();
  const cancelLimit =
    timeoutMs > 0 && timeoutMs < 2 ** 31 ? after(context.clock, timeoutMs, () => limit.abort()) : undefined;
  try {
    for (;;) {
      context.closing.throwIfAborted();
      const contender = new Contender(context, name, options, limit.signal);
      let failure: unknown;
      const isFirst = await contender.queue(value, timeoutMs > 0).catch((error: unknown) => void (failure = error));
      if (isFirst && !contender.signal.aborted) return contender;
      const isLost = contender.isLost || hasCode(failure, 'unknown_lease');
      void contender.release();
      context.closing.throwIfAborted();
      const cause: unknown = options.signal?.reason;
      if (options.signal?.aborted) throw new SynodError('cancelled', `the wait for ${name} was cancelled`, { cause });
      if (limit.signal.aborted || (isFirst === false && !isLost)) throw busy();
      if (!isLost) throw failure;
    }
  } finally {
    cancelLimit?.();
  }
}

/** One place in the queue of a lock, with its own lease. */
class Contender {
  readonly #backend: Backend;
  readonly #clock: KvClock;
  readonly #name: string;
  readonly #lease: RenewedLease;
  readonly #key: string;
  readonly #controller = checkedController(() => this.isLost);
  readonly #unfollow: () => void;
  #token = 0;

  constructor(context: LockContext, name: string, { ttl, signal }: LockOptions, limit: AbortSignal) {
    this.#backend = context.backend;
    this.#clock = context.clock;
    this.#name = name;
    const prefix = prefixOf(name);
    this.#lease = context.newLease(ttl);
    this.#key = prefix + this.#lease.id.toString(16);
    this.#unfollow = follow(this.#controller, this.#lease.signal, context.closing, signal, limit);
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  get isLost(): boolean {
    return this.#lease.signal.aborted;
  }

  /** Resolves to whether it holds the lock. */
  async queue(value: Buffer, mayWait: boolean): Promise<boolean> {
    const { signal } = this;
    const last = queueOf(this.#name, { sortOrder: DESCEND, keysOnly: true });
    const request: pb.TxnRequest = {
      compare: [compareOf({ key: this.#key, createRevision: 0 })],
      success: [
        { request: { $case: 'requestRange', value: last } },
        { request: { $case: 'requestPut', value: putOf(this.#key, value, this.#lease) } },
      ],
      failure: [{ request: { $case: 'requestRange', value: rangeOf(keysOf(this.#key)) } }],
    };
    const enqueue = (): Promise<pb.TxnResponse> => this.#backend.call('txn', request, { signal, isIdempotent: true });
    // It follows the grant without waiting, to save a commit, and is repeated if it has overtaken the grant.
    const [, early] = await Promise.all([
      this.#lease.start({ signal }),
      enqueue().catch((error: unknown) => {
        if (!hasCode(error, 'unknown_lease')) throw error;
      }),
    ]);
    const response = early ?? (await enqueue());
    const [found] = keyValuesOf(response.responses[0]!);
    this.#token = response.succeeded ? revisionOf(response) : Number(found!.createRevision);
    if (!found) return true;
    for (const maxCreateRevision = BigInt(this.#token - 1); ;) {
      const before = await firstContender(this.#backend, this.#name, { ...last, maxCreateRevision }, { signal });
      // No older key can appear, so it is enough that this one still exists afterwards.
      if (!before.contender) return (await this.#revisionIfQueued(signal)) !== undefined;
      if (!mayWait) return false;
      await this.#deletion(before.contender.key, before.revision, signal);
    }
  }

  /** Runs the task, and releases the lock. */
  async run<T>(task: Task<T>): Promise<{ value: T } | { lost: SynodError }> {
    const cancelWatch = after(this.#clock, watchAfterMs, () => void this.#watchOwnKey());
    const lost = (cause?: unknown): { lost: SynodError } => {
      const message = `the lock ${this.#name} was lost: ${(this.#lease.signal.reason as Error).message}`;
      return { lost: new SynodError('lock_lost', message, { definite: false, cause }) };
    };
    try {
      const token = this.#token;
      const value = await task({ signal: this.signal, token, guard: { key: this.#key, createRevision: token } });
      return this.isLost ? lost() : { value };
    } catch (error) {
      if (this.isLost) return lost(error);
      throw error;
    } finally {
      cancelWatch();
      await this.release();
    }
  }

  /** If the revocation fails, the lease expires. */
  async release(): Promise<void> {
    if (!this.signal.aborted) this.#controller.abort(new SynodError('cancelled', `the lock ${this.#name} is released`));
    this.#unfollow();
    await this.#lease.revoke().catch(() => {});
  }

  /** Notices that somebody has deleted the key or revoked the lease. The deadline does not depend on it. */
  async #watchOwnKey(): Promise<void> {
    const { signal } = this.#lease;
    while (!signal.aborted) {
      try {
        const revision = await this.#revisionIfQueued(signal);
        if (revision !== undefined) await this.#deletion(Buffer.from(this.#key), revision, signal);
      } catch {
        if (!signal.aborted) await sleep(this.#clock, retryMs, { background: true });
      }
    }
  }

  /** The current revision. If the key is gone, it gives up the lease instead. */
  async #revisionIfQueued(signal: AbortSignal): Promise<number | undefined> {
    const response = await this.#backend.call('range', rangeOf(keysOf(this.#key), { keysOnly: true }), { signal });
    if (response.kvs[0]?.createRevision === BigInt(this.#token)) return revisionOf(response);
    this.#lease.lose('has expired or was revoked, or its key was deleted');
    return undefined;
  }

  /** Waits until the key may have been deleted after a revision. */
  async #deletion(key: Buffer, revision: number, signal: AbortSignal): Promise<void> {
    // It starts one revision early, because older versions of etcd skip a delete at the compacted revision.
    const request = pb.WatchCreateRequest.create({ key, rangeEnd: noBytes, startRevision: BigInt(revision) });
    try {
      for await (const events of this.#backend.watch(request, signal)) {
        if (events.some(({ type }) => type === EventType.DELETE)) return;
      }
    } catch (error) {
      if (!hasCode(error, 'compacted')) throw error;
    }
  }
}

function prefixOf(name: string): string {
  if (typeof name !== 'string' || name === '') throw invalid('name', 'be a text that is not empty', name);
  return `${name}/`;
}

/** Asks for the oldest or the newest key below a name. */
function queueOf(name: string, fields: Partial<pb.RangeRequest>): pb.RangeRequest {
  return rangeOf(keysOf(prefixOf(name), true), { sortTarget: pb.RangeRequest_SortTarget.CREATE, limit: 1n, ...fields });
}

/** Skips other keys below the name, such as data or the contenders for the lock `NAME/other`. */
async function firstContender(
  backend: Backend,
  name: string,
  request: pb.RangeRequest,
  options: CallOptions,
): Promise<{ contender: KeyValue | undefined; revision: number }> {
  const response = await backend.call('range', request, options);
  const contender = response.kvs.find(({ key, lease }) => key.toString() === `${name}/${lease.toString(16)}` && lease);
  if (contender || !response.more) return { contender, revision: revisionOf(response) };
  return firstContender(backend, name, { ...request, limit: request.limit * 64n }, options);
}
