import { after } from '../../common/clock.js';
import type { Grant, GrantContext } from './grant.js';
import { follow } from '../../common/signals.js';

const limits = {
  /** A spare lease is not renewed. It is revoked after this share of its TTL, or after `ms` if that is shorter. */
  shareOfTtl: 1 / 2,
  ms: 5_000,
  /**
   * The most spare leases to keep for each TTL. More locks than this, released at once, are a burst and no steady
   * demand.
   */
  leases: 1_024,
  /**
   * How long to wait for a revocation. A spare lease blocks nobody, so an outage must not hold up `close` or the end of
   * the process for its sake.
   */
  revocationMs: 500,
};

interface SpareContext extends GrantContext {
  /** Fires when the client begins to close. */
  readonly draining: AbortSignal;
}

/** The spare leases of one TTL. The release of a lock creates the stock, and `#sweep` drops it when it is unused. */
interface Stock {
  /** The unused leases, oldest first. The newest is used first, so that surplus ones age and are revoked. */
  readonly grants: Grant[];
  requested: number;
  releasedAt: number;
  cancelSweep: () => void;
}

/**
 * Leases that are granted ahead, together with the release of a lock, so that the next lock does not wait for a grant.
 * Each is handed out once. A client that locks rarely has none.
 */
export class SpareLeases {
  readonly #context: SpareContext;
  /** The spare leases, by the TTL that was asked for. */
  readonly #stocks = new Map<number, Stock>();

  constructor(context: SpareContext) {
    this.#context = context;
    follow({ abort: () => this.discard() }, context.draining);
  }

  /** Whether a lock that begins now follows a release so closely that a spare lease would serve it. */
  isInDemand(ttl: number): boolean {
    return this.#stocks.has(ttl);
  }

  take(ttl: number): Grant | undefined {
    return this.#stocks.get(ttl)?.grants.pop();
  }

  /**
   * Called when a holder releases its lock. Returns whether to ask for a spare lease with that release.
   *
   * @param wasInDemand - What `isInDemand` said when that lock began.
   */
  released(ttl: number, wasInDemand: boolean): boolean {
    if (this.#context.draining.aborted) return false;
    const stock = this.#stocks.get(ttl) ?? this.#open(ttl);
    stock.releasedAt = this.#context.clock.now();
    return wasInDemand && stock.grants.length + stock.requested < limits.leases;
  }

  /** Keeps the lease that has just been asked for, if it is granted and still wanted then. */
  expect(ttl: number, granted: Promise<Grant | undefined>): void {
    const stock = this.#stocks.get(ttl);
    const endHold = this.#context.cleanups.hold();
    const settle = (grant: Grant | undefined): void => {
      const isWanted = stock !== undefined && this.#stocks.get(ttl) === stock;
      if (grant && isWanted) stock.grants.push(grant);
      else if (grant) void this.#revoke(grant.id);
      if (stock) stock.requested--;
      endHold();
    };
    if (stock) stock.requested++;
    // After a failure, the next lock asks for its own lease, and reports what is wrong.
    granted.then(settle, () => settle(undefined));
  }

  /** Revokes all spare leases. */
  discard(): void {
    for (const { grants, cancelSweep } of this.#stocks.values()) {
      cancelSweep();
      for (const { id } of grants) void this.#revoke(id);
    }
    this.#stocks.clear();
  }

  #open(ttl: number): Stock {
    const stock: Stock = { grants: [], requested: 0, releasedAt: this.#context.clock.now(), cancelSweep: () => {} };
    this.#stocks.set(ttl, stock);
    this.#sweep(ttl, stock);
    return stock;
  }

  async #revoke(ID: bigint): Promise<void> {
    const endHold = this.#context.cleanups.hold();
    // Cancel by a signal, because an expired `timeoutMs` would make the client fail over from a server that is only far
    // away.
    const cancellation = new AbortController();
    const cancelTimer = after(this.#context.clock, limits.revocationMs, () => cancellation.abort());
    try {
      await this.#context.backend.call('leaseRevoke', { ID }, { signal: cancellation.signal, isIdempotent: true });
    } catch {
      // The failure is harmless: the lease has already ended, or will expire.
    } finally {
      cancelTimer();
      endHold();
    }
  }

  /** Revokes the leases that are too old, and runs again when the next one is. */
  #sweep(ttl: number, stock: Stock): void {
    const { grants, releasedAt } = stock;
    const tooOld = this.#context.clock.now() - Math.min(ttl * 1000 * limits.shareOfTtl, limits.ms);
    while (grants[0] && grants[0].sentAt.monotonic <= tooOld) void this.#revoke(grants.shift()!.id);
    const leftMs = (grants[0]?.sentAt.monotonic ?? releasedAt) - tooOld;
    if (leftMs <= 0) this.#stocks.delete(ttl);
    else stock.cancelSweep = after(this.#context.clock, leftMs, () => this.#sweep(ttl, stock), { background: true });
  }
}
