import { hostname } from 'node:os';
import type { SynodError } from '@synod/kernel';
import { restate } from '@synod/kernel/internal/error-fields';
import type { CallOptions } from '@synod/replica';
import type { Condition, Operation } from '../protocol/api.js';
import type { ClientContext, ClientParts } from '../client/context.js';
import { keysOf, keyValuesOf, rangeOf, revisionOf, txnOf } from '../protocol/requests.js';
import { sleepUnless } from '../common/signals.js';
import type { TtlLeases } from '../updates/ttl-leases.js';
import { hasCode, isTransient, mayPass } from '../protocol/errors.js';
import type { KeyValue } from '../protocol/protocol.js';
import type { Runner } from './attempts.js';

const retryMs = 200;
/**
 * The bounds of one request's timeout. Without the lower one, a request near the end of a call's time limit would fail
 * even on a healthy store.
 */
const requestMs = { least: 1_000, most: 10_000 };

/** Tells `throughOutages` how long to retry a request, and how to name it in a warning. */
export interface RetryLimits {
  /** Names the call in the warning about an outage, before its key. */
  readonly kind: string;
  readonly key: string;
  readonly signal?: AbortSignal | undefined;
  /** The time that is left. Default: no limit. */
  readonly leftMs?: () => number;
  /** If true, the request has the client's default timeout. Used for `timeoutMs: 0`, which allows only one try. */
  readonly isImmediate?: boolean;
}

/** A write that may be repeated, because its conditions fail once it has happened. */
export interface Commit {
  readonly conditions: readonly Condition[];
  readonly writes: (lease: bigint | undefined) => Operation[];
  /** The TTL in seconds of the lease that is passed to `writes`. With `Infinity`, no lease is granted. */
  readonly keep: number;
  /** Whether to send the write together with the grant of its lease. Only for the record of an ended run on Synod. */
  readonly isPipelined?: boolean;
  /** The keys to read afterwards, whether or not the conditions held. */
  readonly reads: readonly string[];
}

/** One try of a request. */
export type Try<R> = (limits: CallOptions) => Promise<R>;

export interface Committed {
  /** The entries for the keys in `Commit.reads`, as they are after the transaction. */
  readonly found: (KeyValue | undefined)[];
  /** Whether the conditions held. This may be false although an earlier copy of the same request has written. */
  readonly hasWritten: boolean;
}

/** The requests by which records of runs are read and written. */
export class RecordStore {
  readonly context: ClientContext;
  readonly runner: Runner;
  /** The value of the lock keys of attempts. Undefined for the default, which names the process. */
  readonly holder: string | undefined;
  readonly #ttls: TtlLeases;

  /**
   * Only simulations give `holder`. It replaces the host name and the process id, on which they must not
   * depend.
   */
  constructor({ context, ttls }: ClientParts, holder?: string) {
    this.context = context;
    this.runner = holder === undefined ? { host: hostname(), pid: process.pid } : { host: holder, pid: 0 };
    this.holder = holder;
    this.#ttls = ttls;
  }

  /** The time to put into a record. A test clock may have no time of day. */
  get now(): number {
    const { clock } = this.context;
    return Math.round(clock.wall?.() ?? clock.now());
  }

  /**
   * Whether the store is known to commit requests that are sent together in their order, and with one sync. On etcd
   * they would overtake each other.
   */
  get canPipeline(): boolean {
    return this.context.backend.hasLockCalls?.() === true;
  }

  async read(key: string, limits: CallOptions): Promise<{ kv: KeyValue | undefined; revision: number }> {
    const response = await this.context.backend.call('range', rangeOf(keysOf(key)), limits);
    return { kv: response.kvs[0], revision: revisionOf(response) };
  }

  /** Reads several keys at one revision. */
  async readAll(keys: readonly string[], limits: CallOptions): Promise<(KeyValue | undefined)[]> {
    const request = txnOf({ then: keys.map((key) => ({ get: key })) });
    const { responses } = await this.context.backend.call('txn', request, { ...limits, isIdempotent: true });
    return responses.map((response) => keyValuesOf(response)[0]);
  }

  /**
   * Runs the transaction, and resolves to the keys in `reads` as they are afterwards. So a retry also shows whether an
   * earlier try with an unknown outcome has written.
   */
  async commit(commit: Commit, limits: CallOptions): Promise<(KeyValue | undefined)[]> {
    const { found } = await this.tryCommit(commit, limits);
    return found;
  }

  /**
   * Like `commit`, but also says whether this request has written, for a caller that competes with others for the
   * write.
   */
  tryCommit(commit: Commit, limits: CallOptions): Promise<Committed> {
    if (commit.keep === Infinity) return this.#transact(commit, undefined, limits);
    const transact = (lease: bigint): Promise<Committed> => this.#transact(commit, lease, limits);
    const usesLease = ({ found }: Committed, lease: bigint): boolean => found.some((kv) => kv?.lease === lease);
    const options = { ...limits, ttl: commit.keep };
    if (commit.isPipelined) return this.#ttls.withPipelinedGrant(options, transact, usesLease);
    return this.#ttls.with(options, transact, usesLease);
  }

  /** Repeats a request after transient errors, until the time is up, the signal fires or the client closes. */
  async throughOutages<R>(retryLimits: RetryLimits, request: Try<R>): Promise<R> {
    const { kind, key, signal, leftMs = (): number => Infinity, isImmediate } = retryLimits;
    const { clock, closing, waits } = this.context;
    const endWait = waits.begin(kind, key);
    try {
      for (;;) {
        const timeoutMs = isImmediate ? undefined : Math.min(Math.max(leftMs(), requestMs.least), requestMs.most);
        try {
          return await request({ signal, timeoutMs });
        } catch (error) {
          // Also retry after `unknown_lease`: with a short `keep`, the record's lease can expire before the write
          // arrives.
          if (!mayPass(error) && !hasCode(error, 'unknown_lease')) throw error;
          // On a closed client, report the close and not the outage, because the call would otherwise have kept
          // retrying.
          closing.throwIfAborted();
          await sleepUnless(clock, Math.min(retryMs, leftMs()), signal, closing);
          if (leftMs() === 0) throw error;
        }
      }
    } finally {
      endWait();
    }
  }

  async #transact(
    { conditions, writes, reads }: Commit,
    lease: bigint | undefined,
    limits: CallOptions,
  ): Promise<Committed> {
    const gets = reads.map((key) => ({ get: key }));
    const request = txnOf({ if: conditions, then: [...writes(lease), ...gets], else: gets });
    try {
      const { responses, succeeded } = await this.context.backend.call('txn', request, {
        ...limits,
        isIdempotent: true,
      });
      const found = responses.slice(responses.length - reads.length).map((response) => keyValuesOf(response)[0]);
      return { found, hasWritten: succeeded };
    } catch (cause) {
      if (isTransient(cause)) throw cause;
      const error = cause as SynodError;
      // Mark the outcome as unknown: the request may have been sent twice, and only its second copy refused. After a
      // definite error the lease would be revoked, which would delete the record that the first copy has written.
      throw restate(error, error.code, { definite: false, cause });
    }
  }
}
