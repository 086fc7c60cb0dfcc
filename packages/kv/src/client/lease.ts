import { SynodError } from '@synod/kernel';
import type { CallOptions } from '@synod/replica';
import type { Lease } from '../api.js';
import { after, sleep, type KvClock } from '../clock.js';
import { hasCode } from '../errors.js';
import { newLeaseId, type Backend, type BackendOptions } from '../protocol.js';
import { invalid } from './requests.js';
import { checkedController } from './signals.js';

/** The holder gives up after this share of the TTL. The rest covers clocks that differ in speed, and late timers. */
const trustedShare = 0.9;
const retryMs = 50;

/** A moment on two clocks. The monotonic one may stand still while the machine sleeps; the wall clock may be set back. */
interface Moment {
  readonly monotonic: number;
  readonly wall: number;
}

function now(clock: KvClock): Moment {
  return { monotonic: clock.now(), wall: clock.wall?.() ?? 0 };
}

function msSince(clock: KvClock, then: Moment): number {
  const { monotonic, wall } = now(clock);
  return Math.max(monotonic - then.monotonic, wall - then.wall);
}

/** Returns the whole seconds to ask for. */
export function checkTtl(ttl: number): number {
  if (typeof ttl === 'number' && ttl > 0 && ttl < Infinity) return Math.ceil(ttl);
  throw invalid('ttl', 'be a positive number of seconds', ttl);
}

/** Grants a lease under an id of the client's choice, which makes a repeat harmless. Resolves to its TTL. */
export async function grant(backend: Backend, ID: bigint, ttl: number, options: CallOptions): Promise<number> {
  try {
    return Number((await backend.call('leaseGrant', { ID, TTL: BigInt(ttl) }, { ...options, isIdempotent: true })).TTL);
  } catch (error) {
    if (hasCode(error, 'exists')) return ttl;
    throw error;
  }
}

/**
 * A lease that renews itself. Its deadline counts from the moment at which the last successful renewal was sent, which
 * is before any server began to count.
 */
export class RenewedLease implements Lease {
  readonly id: bigint = newLeaseId();
  ttl: number;
  readonly #backend: Backend;
  readonly #clock: KvClock;
  readonly #onEnd: () => void;
  readonly #controller = checkedController(() => this.#check());
  #renewedAt: Moment;
  #isActive = false;
  #cancelDeadline = (): void => {};
  #cancelRenewal = (): void => {};
  #revoked: Promise<void> | undefined;

  /** `onEnd` is called when a revocation has ended, however it did. */
  constructor(backend: Backend, clock: KvClock, ttl: number, onEnd: () => void) {
    this.#backend = backend;
    this.#clock = clock;
    this.#renewedAt = now(clock);
    this.ttl = checkTtl(ttl);
    this.#onEnd = onEnd;
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  async start(options: CallOptions): Promise<void> {
    this.ttl = await grant(this.#backend, this.id, this.ttl, options);
    // The grant may have waited for a majority for longer than the TTL.
    if (msSince(this.#clock, this.#renewedAt) > this.#ttlMs / 3)
      this.#renewedAt = (await this.#keepAlive(options)) ?? this.#renewedAt;
    this.#isActive = !this.signal.aborted;
    if (this.#isActive) this.#schedule();
  }

  /** Stops the renewals, and fires the signal. */
  lose(why: string): void {
    this.#isActive = false;
    this.#cancelDeadline();
    this.#cancelRenewal();
    this.#controller.abort(
      new SynodError('lock_lost', `the lease ${this.id.toString(16)} ${why}`, { definite: false }),
    );
  }

  revoke(): Promise<void> {
    this.lose('was revoked');
    // After its TTL it has ended anyway.
    const options = { timeoutMs: Math.min(this.#ttlMs, 10_000), isIdempotent: true };
    return (this.#revoked ??= this.#backend
      .call('leaseRevoke', { ID: this.id }, options)
      .then(
        () => {},
        (error: unknown) => {
          if (!hasCode(error, 'unknown_lease')) throw error;
        },
      )
      .finally(this.#onEnd));
  }

  get #ttlMs(): number {
    return this.ttl * 1000;
  }

  /** Returns the time that is left. */
  #check(): number {
    const leftMs = this.#ttlMs * trustedShare - msSince(this.#clock, this.#renewedAt);
    if (this.#isActive && leftMs <= 0)
      this.lose(`was not renewed within its TTL of ${this.ttl} s, and may have expired`);
    return leftMs;
  }

  #schedule(): void {
    const renewInMs = this.#ttlMs / 3 - msSince(this.#clock, this.#renewedAt);
    this.#cancelRenewal = after(this.#clock, renewInMs, () => void this.#renew());
    this.#watchDeadline();
  }

  readonly #watchDeadline = (): void => {
    this.#cancelDeadline();
    const leftMs = this.#check();
    if (this.#isActive) this.#cancelDeadline = after(this.#clock, leftMs, this.#watchDeadline);
  };

  async #renew(): Promise<void> {
    while (!this.signal.aborted) {
      try {
        // A short limit leaves time for other servers if this one hangs.
        const limits = { maxSilenceMs: this.#ttlMs / 6, timeoutMs: Math.min(this.#ttlMs, 10_000) };
        const sentAt = await this.#keepAlive({ ...limits, signal: this.signal });
        if (!sentAt || this.signal.aborted) return;
        this.#renewedAt = sentAt;
        return this.#schedule();
      } catch {
        await sleep(this.#clock, retryMs); // only the deadline ends the attempts
      }
    }
  }

  /** Resolves to when it was sent, unless the lease is gone. */
  async #keepAlive(options: BackendOptions): Promise<Moment | undefined> {
    const sentAt = now(this.#clock);
    const { TTL } = await this.#backend.call('leaseKeepAlive', { ID: this.id }, { ...options, isIdempotent: true });
    if (TTL > 0) return sentAt;
    this.lose('has expired or was revoked');
    return undefined;
  }
}
