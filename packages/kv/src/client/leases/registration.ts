import type { CallOptions } from '@synod/replica';
import type { Condition, Key, LeaseOptions, Registration, Value } from '../../protocol/api.js';
import { hasCode, isTransient } from '../../protocol/errors.js';
import { EventType, type Event, type KeyValue } from '../../protocol/protocol.js';
import type { ClientContext } from '../context.js';
import { RenewedLease } from './lease.js';
import { OwnValue } from './own-value.js';
import { bytesOf, keysOf, keyValuesOf, putOf, rangeOf, revisionOf, txnOf } from '../../protocol/requests.js';
import { untilEvents } from '../../protocol/scans.js';
import { follow, sleepUnless, waitWithin } from '../../common/signals.js';

const retryMs = 200;

/**
 * Puts a key under a lease, and keeps it there until the signal fires, or the registration or the client closes. A key
 * that somebody has put under another lease is left alone.
 */
export async function register(
  context: ClientContext,
  key: Key,
  value: Value,
  { ttl, signal, timeoutMs }: LeaseOptions,
): Promise<Registration> {
  const registered = new RegisteredKey(context, key, value, ttl);
  await registered.start({ signal, timeoutMs });
  const ended = new AbortController();
  const unfollow = follow(ended, context.closing, signal);
  const kept = registered.keepUntil(ended.signal).finally(unfollow);
  const close = (): Promise<void> => {
    ended.abort();
    return kept;
  };
  return { close, [Symbol.asyncDispose]: close };
}

/** Follows a key, and puts it back under its lease when it is deleted, is written without a lease, or the lease is lost. */
class RegisteredKey {
  readonly #context: ClientContext;
  readonly #key: Buffer;
  readonly #ttl: number | undefined;
  readonly #own: OwnValue;
  /** The value for the next put. It follows other clients' writes too, unless they have taken the key over. */
  #value: Buffer;
  #lease: RenewedLease;
  /**
   * Earlier leases that this client has given up as lost. The key may still be attached to one, so they are revoked
   * once it has moved to another lease, or when the registration ends.
   */
  readonly #lostLeases: RenewedLease[] = [];
  /** The key as it was at `#revision`, unless it was missing. */
  #stored: Pick<KeyValue, 'lease' | 'modRevision'> | undefined;
  #revision = 0;
  /** The lease that the key had when it was last seen to exist. */
  #lastLease = 0n;
  /**
   * Whether somebody else has put the key under another lease. The registration then leaves the key alone until it is
   * deleted, or is under one of the registration's leases again.
   */
  #isTakenOver = false;

  constructor(context: ClientContext, key: Key, value: Value, ttl: number | undefined) {
    this.#context = context;
    this.#key = keysOf(key).key;
    this.#value = bytesOf(value);
    this.#own = new OwnValue(this.#key, this.#value, (id) => this.#isOwnLease(id));
    this.#ttl = ttl;
    this.#lease = new RenewedLease(context, ttl);
  }

  async start(limits: CallOptions): Promise<void> {
    const endWait = this.#beginWait();
    try {
      await this.#lease.start(limits);
      await this.#put(limits);
    } catch (error) {
      await this.#context.cleanups.briefly(this.#lease.revoke());
      throw error;
    } finally {
      endWait();
    }
  }

  async keepUntil(ended: AbortSignal): Promise<void> {
    const endWait = this.#beginWait();
    const forgetOwnValue = this.#context.ownValues.add(this.#own);
    while (!ended.aborted) {
      if (!this.#needsPut) await this.#watch(ended);
      await this.#repair(ended);
    }
    forgetOwnValue();
    endWait();
    await this.#context.cleanups.briefly(this.#remove());
  }

  #beginWait(): () => void {
    return this.#context.waits.begin('the registration of', this.#key);
  }

  get #needsPut(): boolean {
    return !this.#isTakenOver && this.#stored?.lease !== this.#lease.id;
  }

  /** Returns when the key needs a put, the lease is lost, `ended` fires, or the watch may have missed events. */
  async #watch(ended: AbortSignal): Promise<void> {
    const over = new AbortController();
    const unfollow = follow(over, ended, this.#lease.signal);
    const onEvent = ({ type, kv }: Event): boolean => {
      const revision = Number(kv!.modRevision);
      if (revision > this.#revision) this.#saw(type === EventType.PUT ? kv : undefined, revision);
      return this.#needsPut;
    };
    try {
      await untilEvents(this.#context.backend, keysOf(this.#key), this.#revision, over.signal, (events) =>
        events.some(onEvent),
      );
    } catch {
      // The watch has failed, as it does for a client that may not read the key. Wait until the lease or the
      // registration ends.
      await new Promise((resolve) => follow({ abort: resolve }, over.signal));
    } finally {
      unfollow();
    }
  }

  /**
   * Replaces a lost lease, and puts the key back if needed, or else reads it. Retries until that succeeds or the signal
   * fires.
   */
  async #repair(signal: AbortSignal): Promise<void> {
    const { clock, waits } = this.#context;
    while (!signal.aborted) {
      try {
        if (this.#lease.signal.aborted) await this.#replaceLease(signal);
        if (!this.#stored) await this.#dropDeletedValue(signal);
        if (this.#needsPut) await this.#putIfUnchanged(signal);
        else await this.#read(signal);
        if (!this.#needsPut) for (const lease of this.#lostLeases.splice(0)) void lease.revoke();
        return;
      } catch (error) {
        if (hasCode(error, 'unknown_lease')) {
          this.#lease.lose('has expired or was revoked');
          continue;
        }
        if (!isTransient(error) && !signal.aborted)
          waits.warn(`the registered key ${this.#key.toString()} cannot be put again: ${(error as Error).message}`);
        await sleepUnless(clock, retryMs, signal);
      }
    }
  }

  async #replaceLease(signal: AbortSignal): Promise<void> {
    const lease = new RenewedLease(this.#context, this.#ttl);
    try {
      await lease.start({ signal });
    } catch (error) {
      void lease.revoke();
      throw error;
    }
    this.#lostLeases.push(this.#lease);
    this.#lease = lease;
  }

  /**
   * Chooses the value with which a missing key is put back. A value that another client wrote is kept if the key has
   * vanished with its lease, as in an outage. After an explicit delete, this client's own last value returns.
   */
  async #dropDeletedValue(signal: AbortSignal): Promise<void> {
    await waitWithin(this.#context.clock, this.#own.settled, { signal });
    const keepsOverride = this.#own.isOverridden && (await this.#hasEndedWithLease(signal));
    if (keepsOverride) return;
    this.#value = this.#own.value;
    this.#own.restored();
  }

  async #hasEndedWithLease(signal: AbortSignal): Promise<boolean> {
    const ID = this.#lastLease;
    if (!this.#isOwnLease(ID)) return false;
    const { grantedTTL } = await this.#context.backend.call('leaseTimeToLive', { ID, keys: false }, { signal });
    return grantedTTL <= 0n;
  }

  async #read(signal: AbortSignal): Promise<void> {
    const response = await this.#context.backend.call('range', rangeOf(keysOf(this.#key)), { signal });
    this.#saw(response.kvs[0], revisionOf(response));
  }

  async #put(limits: CallOptions): Promise<void> {
    const request = putOf(this.#key, this.#value, this.#lease);
    const response = await this.#context.backend.call('put', request, { ...limits, isIdempotent: true });
    this.#revision = revisionOf(response);
    this.#stored = { lease: request.lease, modRevision: BigInt(this.#revision) };
    this.#lastLease = request.lease;
  }

  /**
   * Puts the key under the current lease, unless it has changed since it was last seen. So the put overwrites neither a
   * newer value nor a key that another client has taken over. That check needs the right to read the key.
   */
  async #putIfUnchanged(signal: AbortSignal): Promise<void> {
    const key = this.#key;
    const request = txnOf({
      if: [{ key, modRevision: Number(this.#stored?.modRevision ?? 0) }],
      then: [{ put: key, value: this.#value, lease: this.#lease }, { get: key }],
      else: [{ get: key }],
    });
    try {
      const response = await this.#context.backend.call('txn', request, { signal, isIdempotent: true });
      this.#saw(keyValuesOf(response.responses.at(-1)!)[0], revisionOf(response));
    } catch (error) {
      if (!hasCode(error, 'permission_denied')) throw error;
      // A client that may not read the key may not compare it either, so it puts the key unconditionally.
      await this.#put({ signal });
    }
  }

  #saw(kv: KeyValue | undefined, revision: number): void {
    this.#stored = kv;
    this.#revision = revision;
    if (!kv) this.#isTakenOver = false;
    else if (kv.lease !== 0n) this.#isTakenOver = !this.#isOwnLease(kv.lease);
    if (!kv) return;
    this.#lastLease = kv.lease;
    if (this.#isTakenOver || this.#value.equals(kv.value)) return;
    this.#value = Buffer.from(kv.value);
    this.#own.changed(Number(kv.modRevision));
  }

  #isOwnLease(id: bigint): boolean {
    return id !== 0n && this.#leases.some((lease) => lease.id === id);
  }

  get #leases(): RenewedLease[] {
    return [this.#lease, ...this.#lostLeases];
  }

  /**
   * Revokes the leases. Also deletes the key if a plain `put` has detached it from its lease, and it is not attached
   * again yet.
   */
  #remove(): Promise<unknown> {
    const { backend, cleanups } = this.#context;
    const revoked = Promise.allSettled(this.#leases.map((lease) => lease.revoke()));
    if (this.#isTakenOver) return revoked;
    const key = this.#key;
    // A late request must not delete a key that somebody has created since.
    const isSameKey: Condition = { key, op: '<', createRevision: this.#revision + 1 };
    const request = txnOf({ if: [isSameKey, { key, lease: 0n }], then: [{ delete: key }] });
    return cleanups.run(async (options) => {
      await revoked;
      await backend.call('txn', request, options);
    });
  }
}
