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
/** A request gets a fair chance even at the end of the time limit, or a healthy store would fail it. */
const requestMs = { least: 1_000, most: 10_000 };

/** How long a call goes on trying. */
export interface Patience {
  /** Names the call in the warning about an outage, before its key. */
  readonly kind: string;
  readonly key: string;
  readonly signal?: AbortSignal | undefined;
  /** The time that is left. Default: no limit. */
  readonly leftMs?: () => number;
  /** There is one try, under the client's own time limit. */
  readonly isImmediate?: boolean;
}

/** A write that may be repeated, because its conditions fail once it has happened. */
export interface Commit {
  readonly conditions: readonly Condition[];
  readonly writes: (lease: bigint | undefined) => Operation[];
  /** Seconds for which its lease lasts. With `Infinity` it gets none. */
  readonly keep: number;
  /** The keys to read afterwards, whether or not the conditions held. */
  readonly reads: readonly string[];
}

/** One try of a request. */
export type Try<R> = (limits: CallOptions) => Promise<R>;

export interface Committed {
  /** The keys of `reads`, as they are afterwards. */
  readonly found: (KeyValue | undefined)[];
  /** It may be false although an earlier copy of the request has written. */
  readonly hasWritten: boolean;
}

/** The requests by which records of runs are read and written. */
export class RecordStore {
  readonly context: ClientContext;
  readonly runner: Runner;
  /** The value of its locks. Undefined for the default, which names the process. */
  readonly holder: string | undefined;
  readonly #ttls: TtlLeases;

  /** A simulation gives `holder`, because it must not depend on the name of its process. */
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

  /** Resolves to the keys as they are afterwards, so a repeat settles the unknown outcome of an earlier try. */
  async commit(commit: Commit, limits: CallOptions): Promise<(KeyValue | undefined)[]> {
    const { found } = await this.tryCommit(commit, limits);
    return found;
  }

  /** Like `commit`, for a caller that competes with others for the write. */
  tryCommit(commit: Commit, limits: CallOptions): Promise<Committed> {
    if (commit.keep === Infinity) return this.#transact(commit, undefined, limits);
    const transact = (lease: bigint): Promise<Committed> => this.#transact(commit, lease, limits);
    const usesLease = ({ found }: Committed, lease: bigint): boolean => found.some((kv) => kv?.lease === lease);
    return this.#ttls.with({ ...limits, ttl: commit.keep }, transact, usesLease);
  }

  /** Repeats a request until the store answers or the time is up. */
  async throughOutages<R>(patience: Patience, request: Try<R>): Promise<R> {
    const { kind, key, signal, leftMs = (): number => Infinity, isImmediate } = patience;
    const { clock, closing, waits } = this.context;
    const endWait = waits.begin(kind, key);
    try {
      for (;;) {
        const timeoutMs = isImmediate ? undefined : Math.min(Math.max(leftMs(), requestMs.least), requestMs.most);
        try {
          return await request({ signal, timeoutMs });
        } catch (error) {
          // The lease of a short `keep` can expire before the record arrives.
          if (!mayPass(error) && !hasCode(error, 'unknown_lease')) throw error;
          // The call would have outlasted the outage, so it is the close that ends it.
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
      // The store may have refused only a second copy. A definite error would revoke the lease, and the record with it.
      throw restate(error, error.code, { definite: false, cause });
    }
  }
}
