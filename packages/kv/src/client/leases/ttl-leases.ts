import type { Random } from '@synod/kernel';
import type { CallOptions } from '@synod/replica';
import type { PutOptions } from '../../api.js';
import { every } from '../../clock.js';
import { ignoring } from '../../errors.js';
import { isTtlLease, newLeaseId, type KeyValue } from '../../protocol.js';
import { emptiedLimits } from '../../store/emptied-leases.js';
import type { ClientContext } from '../context.js';
import { checkTtl } from './lease.js';
import { invalid, rangeOf, type Keys } from '../requests.js';
import { scan } from '../scans.js';

/** After a delete, only the leases of this many keys are revoked. The rest expire. */
const maxSweptKeys = 10_000n;
/** Beyond this number, the oldest leases are revoked early. A client that closes has time for about so many. */
const maxLeftLeases = 1_024;
const checkEveryMs = 5_000;

/**
 * The leases behind the option `ttl`, one for each write. Synod ends such a lease some time after its last key. On etcd and
 * on release 0.2.0, the client that replaces or deletes the key revokes it as late, or when it closes.
 */
export class TtlLeases {
  readonly #context: ClientContext;
  readonly #random: Random | undefined;
  /** A client that has never used `ttl` does not pay for the search. */
  #isUsed = false;
  /** The leases that have lost a key, and when, oldest first. */
  readonly #left = new Map<bigint, number>();
  #stopChecks: (() => void) | undefined;

  constructor(context: ClientContext, random: Random | undefined) {
    this.#context = context;
    this.#random = random;
  }

  /** Grants a lease and runs `write` with it. The lease is revoked if the write certainly did not happen. */
  async with<T>(
    options: PutOptions,
    write: (lease: bigint) => Promise<T>,
    hasWritten: (result: T, lease: bigint) => boolean,
  ): Promise<T> {
    const { ttl, lease } = options;
    if (lease !== undefined) throw invalid('ttl', 'not be combined with lease', ttl);
    const { cleanups } = this.#context;
    const seconds = checkTtl(ttl!);
    this.#isUsed = true;
    const ID = await this.#grantInTime(seconds, options);
    const result = await write(ID).catch(async (error: { readonly definite?: boolean }) => {
      if (error.definite) await cleanups.briefly(cleanups.revoke(ID));
      throw error;
    });
    if (!hasWritten(result, ID)) await cleanups.briefly(cleanups.revoke(ID));
    return result;
  }

  async #grantInTime(seconds: number, limits: CallOptions): Promise<bigint> {
    const { clock, cleanups } = this.#context;
    const askedAt = clock.now();
    const ID = await this.#grant(seconds, limits);
    if (clock.now() - askedAt <= (seconds * 1000) / 2) return ID;
    // A server that is catching up answers long after the lease has begun, which may then end before the write arrives.
    void cleanups.revoke(ID);
    return this.#grant(seconds, limits);
  }

  async #grant(seconds: number, { signal, timeoutMs }: CallOptions): Promise<bigint> {
    const { backend } = this.#context;
    const options = { signal, timeoutMs, isIdempotent: true };
    for (;;) {
      const ID = newLeaseId(this.#random, true);
      const request = { ID, TTL: BigInt(seconds) };
      // An id that exists belongs to a repeat of this grant, or by rare chance to another key.
      const granted = await backend.call('leaseGrant', request, options).catch(ignoring('exists'));
      if (granted) return ID;
    }
  }

  /** A write at this revision has replaced or deleted the keys. */
  sweepBefore(keys: Keys, revision: number): void {
    const { backend, cleanups } = this.#context;
    if (!this.#isUsed || backend.endsTtlLeases?.()) return;
    const request = rangeOf(keys, { revision: BigInt(revision - 1), keysOnly: true, limit: maxSweptKeys });
    void cleanups.run(async (options) => this.sweep((await scan(backend, request, options)).kvs));
  }

  /** A write has replaced or deleted these keys. */
  sweep(kvs: readonly KeyValue[]): void {
    const { backend, clock, closing } = this.#context;
    const ids = kvs.map(({ lease }) => lease).filter(isTtlLease);
    if (ids.length === 0 || backend.endsTtlLeases?.()) return;
    for (const id of ids) {
      this.#left.delete(id); // moves it to the end
      this.#left.set(id, clock.now());
    }
    this.#stopChecks ??= this.#startChecks();
    if (closing.aborted || this.#left.size > maxLeftLeases) this.#revokeDue();
  }

  /** Returns the function that stops them. */
  #startChecks(): () => void {
    const { clock, closing } = this.#context;
    const stopTimer = every(clock, checkEveryMs, this.#revokeDue, { background: true });
    closing.addEventListener('abort', this.#revokeDue);
    return () => {
      stopTimer();
      closing.removeEventListener('abort', this.#revokeDue);
    };
  }

  readonly #revokeDue = (): void => {
    const { clock, cleanups, closing } = this.#context;
    for (const [id, leftAt] of this.#left) {
      const isDue = closing.aborted || this.#left.size > maxLeftLeases || clock.now() - leftAt >= emptiedLimits.ms;
      if (!isDue) return;
      this.#left.delete(id);
      void cleanups.run((options) => this.#revokeIfEmpty(id, options));
    }
    this.#stopChecks?.();
    this.#stopChecks = undefined;
  };

  async #revokeIfEmpty(ID: bigint, options: CallOptions): Promise<void> {
    const { backend, cleanups } = this.#context;
    const { keys, grantedTTL } = await backend.call('leaseTimeToLive', { ID, keys: true }, options);
    if (grantedTTL > 0n && keys.length === 0) void cleanups.revoke(ID);
  }
}
