// Renews a lease, and fires its signal before the store can expire it. Locks rely on this to tell a holder to stop
// before the next holder can start. The client counts the TTL from when it sent a renewal, and a server from when it
// applied that renewal, which is later. So their clocks need not agree, and must only run at about the same speed.
import { SynodError } from '@synod/kernel';
import { recognizeAcrossCopies } from '@synod/kernel/internal/copies';
import type { CallOptions } from '@synod/replica';
import type { Lease } from '../../protocol/api.js';
import { after, deliver, type KvClock } from '../../common/clock.js';
import { hasCode } from '../../protocol/errors.js';
import type { BackendOptions } from '../../protocol/protocol.js';
import type { ClientContext } from '../context.js';
import { msSince, now, requestGrant, type Grant, type Moment } from './grant.js';
import { ownLeases } from '../../common/own-leases.js';
import { checkTtl } from '../../protocol/requests.js';
import { follow, LazyController } from '../../common/signals.js';

/** The holder gives up after this share of the TTL. The rest covers clocks that differ in speed, and late timers. */
const trustedShare = 0.9;
/**
 * A renewal takes several turns of the event loop, so a busy process must send it earlier. A timer first fires `from`
 * after a renewal, and then at intervals of `every`. If it fires more than `late` behind schedule, the next renewal is
 * sent at once. The three values are shares of the TTL.
 */
const busyCheck = { from: 1 / 7, every: 1 / 20, late: 1 / 40 };
/**
 * A spare lease (one granted in advance) is renewed at its first use, unless less than this share of its TTL has
 * passed.
 */
const freshShare = 1 / 100;
const retryMs = 50;
export const defaultTtl = 10;
/** The longest delay to give a timer. Node fires a timer at once if its delay overflows a signed 32-bit integer. */
const maxTimerMs = 2 ** 31 - 2;

function whyStopped(closing: AbortSignal): string {
  const hasServerEnded = hasCode(closing.reason, 'unavailable');
  return hasServerEnded ? (closing.reason as Error).message : 'the client has closed';
}

/** A part of the client that has a lease of its own. */
interface LeaseOwner {
  /**
   * Called when the lease is lost or falls into doubt, even if nobody has read its lazy `signal`. Called again if a
   * lease in doubt is then lost.
   */
  readonly lost: () => void;
  /** One attempt to end the lease in the store, together with whatever else the owner has left there. */
  readonly revoke: (options: BackendOptions) => Promise<void>;
}

/**
 * The states of a lease, as its client sees them.
 *
 * - `starting`: the lease is not granted yet, or its grant is so old that it must be renewed before its first use.
 * - `active`: it is renewed, and its holder may rely on it.
 * - `inDoubt`: its deadline has passed, so its signal has fired. It is still renewed, in case the store has kept it.
 * - `lost`: its signal has fired, and it is no longer renewed.
 */
type LeaseState = 'starting' | 'active' | 'inDoubt' | 'lost';

/**
 * A lease that renews itself. Its deadline counts from the moment at which the last successful renewal was sent, which
 * is before any server began to count.
 */
export class RenewedLease implements Lease {
  static {
    recognizeAcrossCopies(this, 'RenewedLease');
  }

  /** The id that the store has given the lease, or 0 until it is granted. */
  id = 0n;
  ttl: number;
  /** Whether the lease has ever missed its deadline. A later renewal does not reset this. */
  hasTimedOut = false;
  /**
   * If true, the lease becomes `inDoubt` at its deadline instead of `lost`: its signal fires, but renewals go on. If
   * the store still has the lease, that keeps others out while the holder is at work.
   */
  renewsInDoubt = false;
  readonly #context: ClientContext;
  readonly #clock: KvClock;
  readonly #controller = new LazyController(() => this.#check());
  readonly #undo: (() => void)[];
  #renewedAt: Moment;
  #state: LeaseState = 'starting';
  #cancelDeadline = (): void => {};
  #cancelRenewal = (): void => {};
  #revoked: Promise<void> | undefined;
  readonly #owner: LeaseOwner | undefined;

  /**
   * Prepares a lease, which `start` or `adopt` then obtains. From here on, the client's `close` waits for its
   * revocation.
   */
  constructor(context: ClientContext, ttl = defaultTtl, owner?: LeaseOwner) {
    const { backend, clock, cleanups, closing } = context;
    closing.throwIfAborted();
    this.#context = context;
    this.#owner = owner;
    this.#clock = clock;
    this.#renewedAt = now(clock);
    this.ttl = checkTtl(ttl);
    const abort = (): void => this.lose(`is no longer renewed, because ${whyStopped(closing)}`);
    this.#undo = [cleanups.hold(), follow({ abort }, cleanups.stopped)];
    const unwatch = backend.onStoreGone?.(() =>
      this.lose('has ended, because its store was removed or replaced, or another host has opened it'),
    );
    if (unwatch) this.#undo.push(unwatch);
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  /** Whether the signal has fired. Reading this also checks the deadline, in case its timer is late. */
  get isLost(): boolean {
    return this.#controller.aborted;
  }

  get isInDoubt(): boolean {
    this.#check();
    return this.#state === 'inDoubt';
  }

  /** Whether the lease has missed a deadline, but a recent renewal shows that the store still has it. */
  get isRenewedAgain(): boolean {
    return this.isInDoubt && !this.#hasSpent(trustedShare);
  }

  async start({ signal, timeoutMs }: CallOptions): Promise<void> {
    const grant = await requestGrant(this.#context, this.ttl, { signal, timeoutMs });
    if (this.#revoked) void this.#context.cleanups.revoke(grant.id);
    this.#take(grant);
    // Renew first if the grant was slow. It may have waited for a majority for longer than the TTL.
    if (this.#hasSpent(1 / 3)) await this.#keepAlive({ signal, timeoutMs });
    this.#activate();
  }

  /** Takes a lease that was granted earlier. Unless it is fresh, its owner must renew it once, and call `renewed`. */
  adopt(grant: Grant): void {
    this.#take(grant);
    if (!this.#hasSpent(freshShare)) this.#activate();
  }

  /** Whether an adopted lease waits for its owner to renew it. */
  get needsRenewal(): boolean {
    return this.#state === 'starting';
  }

  /** Activates an adopted lease, after the renewal that its owner sent at `sentAt` has succeeded. */
  renewed(sentAt: Moment): void {
    this.#renewedAt = sentAt;
    this.#activate();
  }

  /** Stops the renewals, and fires the signal. */
  lose(why: string): void {
    if (this.#state === 'lost') return;
    this.#state = 'lost';
    this.#cancelDeadline();
    this.#cancelRenewal();
    this.#fireSignal(why);
  }

  #fireSignal(why: string): void {
    this.#controller.abort(
      () => new SynodError('lock_lost', `the lease ${this.id.toString(16)} ${why}`, { definite: false }),
    );
    this.#owner?.lost();
  }

  /**
   * Stops the renewals, and ends the lease in the store. After a transient error this rejects, and retries in the
   * background.
   */
  revoke(): Promise<void> {
    this.lose('was revoked');
    if (this.#revoked) return this.#revoked;
    const { cleanups } = this.#context;
    const timeoutMs = Math.min(this.#ttlMs, 10_000);
    if (this.id === 0n) this.#revoked = Promise.resolve();
    else if (this.#owner) this.#revoked = cleanups.run(this.#owner.revoke, timeoutMs);
    else this.#revoked = deliver(this.#clock, cleanups.revoke(this.id, timeoutMs));
    for (const undo of this.#undo) undo();
    const forget = (): void => void ownLeases.delete(this.id);
    this.#revoked.then(forget, forget);
    return this.#revoked;
  }

  #take(grant: Grant): void {
    this.id = grant.id;
    if (!this.#revoked) ownLeases.add(grant.id);
    this.ttl = grant.ttl;
    this.#renewedAt = grant.sentAt;
  }

  #hasSpent(shareOfTtl: number): boolean {
    return msSince(this.#clock, this.#renewedAt) > this.#ttlMs * shareOfTtl;
  }

  #activate(): void {
    if (this.#state === 'lost') return;
    this.#state = 'active';
    this.#renewIn(this.#aligned(this.#ttlMs / 3 - msSince(this.#clock, this.#renewedAt)));
    this.#watchDeadline();
  }

  get #ttlMs(): number {
    return this.ttl * 1000;
  }

  /** Times the lease out if its deadline has passed. Returns the milliseconds until that deadline. */
  #check(): number {
    const leftMs = this.#ttlMs * trustedShare - msSince(this.#clock, this.#renewedAt);
    if (this.#state === 'active' && leftMs <= 0) this.#timeOut();
    return leftMs;
  }

  #timeOut(): void {
    const why = `was not renewed within its TTL of ${this.ttl} s, and may have expired`;
    this.hasTimedOut = true;
    if (!this.renewsInDoubt) return this.lose(why);
    this.#state = 'inDoubt';
    this.#cancelDeadline();
    this.#fireSignal(why);
  }

  /**
   * Whether renewals should go on. This reads the clock first, so that a lease whose deadline has passed is not
   * revived.
   */
  get #isRenewed(): boolean {
    this.#check();
    return this.#state !== 'lost';
  }

  readonly #watchDeadline = (): void => {
    this.#cancelDeadline();
    const leftMs = this.#check();
    if (this.#state === 'active')
      this.#cancelDeadline = after(this.#clock, Math.min(leftMs, maxTimerMs), this.#watchDeadline);
  };

  /** Shortens a wait a little, so that renewals which are due at about the same time travel together. */
  #aligned(ms: number): number {
    return ms - ((this.#clock.now() + ms) % (this.#ttlMs / 30));
  }

  /** Renews after `ms`, or earlier if the process is busy. */
  #renewIn(ms: number): void {
    this.#cancelRenewal();
    const dueAt = this.#clock.now() + Math.min(ms, maxTimerMs);
    let cancelTimer: () => void;
    const checkAt = (time: number): void => {
      const startAt = this.#clock.now();
      const wakeAt = Math.max(startAt, Math.min(time, dueAt));
      cancelTimer = after(this.#clock, wakeAt - startAt, () => {
        const isBusy = this.#clock.now() - wakeAt > this.#ttlMs * busyCheck.late;
        if (isBusy || wakeAt >= dueAt) this.#renew();
        else checkAt(wakeAt + this.#ttlMs * busyCheck.every);
      });
    };
    checkAt(dueAt - this.#ttlMs * (1 / 3 - busyCheck.from));
    this.#cancelRenewal = () => cancelTimer();
  }

  /**
   * Sends a renewal. The next one is scheduled without waiting for the answer, and comes sooner if this one fails.
   * Renewals stop only when the lease is lost.
   */
  #renew(): void {
    if (!this.#isRenewed) return;
    this.#renewIn(this.#aligned(this.#ttlMs / 3));
    const next = this.#cancelRenewal;
    const signal = this.#state === 'inDoubt' ? undefined : this.signal;
    const limits = { maxSilenceMs: this.#ttlMs / 6, timeoutMs: this.#ttlMs, signal };
    this.#keepAlive(limits).catch(() => {
      if (this.#state !== 'lost' && this.#cancelRenewal === next) this.#renewIn(retryMs);
    });
  }

  async #keepAlive(options: BackendOptions): Promise<void> {
    const sentAt = now(this.#clock);
    const request = { ID: this.id };
    const { TTL } = await this.#context.backend.call('leaseKeepAlive', request, { ...options, isIdempotent: true });
    if (TTL <= 0) this.lose('has expired or was revoked');
    else if (this.#isRenewed && sentAt.monotonic > this.#renewedAt.monotonic) this.#renewedAt = sentAt;
  }
}
