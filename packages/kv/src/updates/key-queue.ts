// The calls that wait to change one key. They take one step at a time, together as far as they can share a write: read
// the key, write it on the condition that it is unchanged, and after a conflict write again. Calls that arrive
// meanwhile join the next step.
import { afterCallback } from '@synod/kernel/internal/real-time';
import { SynodError } from '@synod/kernel';
import type { CallOptions } from '@synod/replica';
import type { TtlLeases } from './ttl-leases.js';
import type { KvClock } from '../common/clock.js';
import { hasCode, notOffered } from '../protocol/errors.js';
import type { KeyValue, pb } from '../protocol/protocol.js';
import type { IncrementRequest, IncrementResponse } from '../protocol/increment.js';
import { SharedWrite } from './shared-write.js';
import { UpdateCall, type Update } from './update-call.js';

/**
 * The key's entry as a read or a failed conditional write has found it. `entry` is undefined if the key does not exist.
 */
interface Seen {
  readonly entry: KeyValue | undefined;
}

/** The result of a conditional write: `written`, or after a conflict, the key's newer entry for the next attempt. */
export type WriteResult = 'written' | Seen;

/** The store, as a client or a server reaches it. */
export interface UpdatedStore {
  readonly clock: KvClock;
  readonly ttls: TtlLeases;
  /**
   * Reads the key for the first attempt at a write. A stale result is safe, because the write's condition then fails
   * and it is retried.
   */
  read(key: Buffer, limits: CallOptions): Promise<KeyValue | undefined>;
  transact(key: Buffer, request: pb.TxnRequest, limits: CallOptions): Promise<WriteResult>;
  /** The server to which a client can forward increments. Undefined for a server's own queues (node/increments.ts). */
  readonly server?: {
    takesIncrements(key: Buffer): boolean;
    increment(request: IncrementRequest, limits: CallOptions): Promise<IncrementResponse>;
  };
}

/**
 * The open calls of `update` and `increment` for one key. A queue is created for the first call, and discarded when it
 * is empty.
 */
export class KeyQueue {
  readonly key: Buffer;
  /** Called when no call is left. */
  readonly onEmpty: (() => void)[] = [];
  readonly #store: UpdatedStore;
  readonly #calls = new Set<UpdateCall>();
  #seen: Seen | undefined;
  /**
   * Aborts the running request once no call waits for it. An `AbortController` is costly, so one is made only for calls
   * with a signal.
   */
  #abandon: AbortController | undefined;

  constructor(store: UpdatedStore, key: Buffer) {
    this.#store = store;
    this.key = key;
    // Start in a microtask, so that calls which are made in the same tick share the first request. While results wait,
    // their callers make such calls some microtasks apart.
    const start = (): void => void this.#run();
    if (store.clock.results?.hasWaiting) afterCallback(start);
    else void Promise.resolve().then(start);
  }

  add(update: Update): Promise<unknown> {
    return new Promise((resolve, reject) => {
      const { clock } = this.#store;
      const call = new UpdateCall(update, clock.now(), { resolve, reject, ended: this.#ended });
      this.#calls.add(call);
      call.watchLimits(clock);
    });
  }

  readonly #ended = (call: UpdateCall): void => {
    this.#calls.delete(call);
    if (this.#calls.size > 0) return;
    this.#abandon?.abort();
    for (const listener of this.onEmpty) listener();
  };

  async #run(): Promise<void> {
    while (this.#calls.size > 0) {
      const calls = [...this.#calls];
      const seen = this.#seen;
      // An entry is used for one step only, so the queue reads again after a successful write. That delay lets the
      // writers that have lost against the write go first.
      this.#seen = undefined;
      if (this.#mayForward(calls)) await Promise.all(calls.map((call) => this.#forward(call)));
      else if (seen) await this.#write(calls, seen.entry);
      else await this.#read(calls);
      for (const call of calls) call.leaveRequest();
    }
  }

  #mayForward(calls: readonly UpdateCall[]): boolean {
    return this.#store.server?.takesIncrements(this.key) === true && calls.every((call) => call.mayBeForwarded);
  }

  async #forward(call: UpdateCall): Promise<void> {
    const { by, ttl, signal } = call.update;
    call.enter('forwarded');
    try {
      const limits = { signal, timeoutMs: this.#msUntil(call.deadline) };
      const { count } = await this.#store.server!.increment({ key: this.key, by: by!, ttl }, limits);
      call.resolve(count);
    } catch (error) {
      if (error !== notOffered) return call.reject(error);
      // The client has switched to a server that does not offer `increment`, so fall back to a read and a conditional
      // write.
      call.mayBeForwarded = false;
      call.leaveRequest();
    }
  }

  async #read(calls: readonly UpdateCall[]): Promise<void> {
    try {
      this.#seen = { entry: await this.#store.read(this.key, this.#beginRequest(calls)) };
    } catch (error) {
      for (const call of calls) call.reject(error);
    }
  }

  async #write(waiting: readonly UpdateCall[], entry: KeyValue | undefined): Promise<void> {
    const write = new SharedWrite(this.key, entry, waiting);
    try {
      const result = await this.#send(write);
      if (result === 'written') {
        if (write.deletes && entry) this.#store.ttls.sweep([entry]);
        write.answerCalls();
        return;
      }
      this.#seen = result;
      for (const call of write.calls) call.conflicts++;
    } catch (error) {
      this.#writeFailed(write, error);
    }
  }

  #send(write: SharedWrite): Promise<WriteResult> {
    const { ttl, calls } = write;
    const transact = (lease?: bigint): Promise<WriteResult> =>
      this.#store.transact(this.key, write.request(lease), this.#beginRequest(calls));
    if (ttl === undefined) return transact();
    // Resolve with the transaction's result, without waiting for `ttls.with` to revoke an unused lease. That would
    // stall: the revocation is queued behind the client's later writes, which wait for this update.
    return new Promise((resolve, reject) => {
      const withLease = (lease: bigint): Promise<WriteResult> => {
        const response = transact(lease);
        resolve(response);
        return response;
      };
      const options = { ...this.#beginRequest(calls), ttl };
      this.#store.ttls.with(options, withLease, (result) => result === 'written').catch(reject);
    });
  }

  /**
   * Rejects the calls of a failed write, or leaves them queued for a retry. A retry requires that the write certainly
   * had no effect.
   */
  #writeFailed({ calls }: SharedWrite, error: unknown): void {
    const hadNoEffect = error instanceof SynodError && error.definite;
    // The lease for the `ttl` has expired before the write arrived, as in an outage. The next attempt grants a new one.
    if (hadNoEffect && hasCode(error, 'unknown_lease')) return;
    // One call's value or TTL may be too large. That must not fail the other calls, so each is retried in a write of
    // its own.
    const mayBeOfOneCall = hadNoEffect && hasCode(error, 'invalid_argument') && calls.length > 1;
    for (const call of calls) {
      if (mayBeOfOneCall) call.mayShareWrite = false;
      else call.reject(error);
    }
  }

  /**
   * Returns the signal and timeout for a request that these calls share. The request lasts until the latest of their
   * deadlines.
   */
  #beginRequest(calls: readonly UpdateCall[]): CallOptions {
    const mostPatient = calls.reduce((a, b) => (b.deadline > a.deadline ? b : a));
    mostPatient.leaveDeadlineToRequest();
    if (mostPatient.update.signal) this.#abandon ??= new AbortController();
    return { signal: this.#abandon?.signal, timeoutMs: this.#msUntil(mostPatient.deadline) };
  }

  #msUntil(deadline: number): number {
    return Math.max(1, Math.ceil(deadline - this.#store.clock.now()));
  }
}
