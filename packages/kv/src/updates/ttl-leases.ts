import type { Random } from '@synod/kernel';
import type { CallOptions } from '@synod/replica';
import type { PutOptions, Transaction } from '../protocol/api.js';
import { every, type KvClock } from '../common/clock.js';
import { hasCode, ignoring } from '../protocol/errors.js';
import { endsWithKey } from '../protocol/key-leases.js';
import { newLeaseId, type Backend, type KeyValue, type pb } from '../protocol/protocol.js';
import { emptiedLimits } from '../store/emptied-leases.js';
import type { Cleanups } from '../protocol/cleanups.js';
import { checkTtl, invalid, rangeOf, type Keys } from '../protocol/requests.js';
import { scan } from '../protocol/scans.js';

/** `sweepBefore` reads at most this many keys. The leases of any further ones are left to expire. */
const maxSweptKeys = 10_000n;
/**
 * The most leases that may wait to be revoked. Beyond this number the oldest are revoked early, because a closing
 * client has time to revoke only about this many.
 */
const maxLeftLeases = 1_024;
const checkEveryMs = 5_000;

/** The dependencies of `TtlLeases`, supplied by a client, or by a server that carries out increments. */
interface Context {
  readonly backend: Backend;
  readonly clock: KvClock;
  readonly cleanups: Cleanups;
  readonly closing: AbortSignal;
}

export interface WantedLease<T> {
  readonly seconds: number;
  /** Whether the write with this result has put a key under the lease. */
  readonly hasWritten: (result: T, lease: bigint) => boolean;
}

/** Validates and returns the `ttl` option of a write, which must be set. Throws `SynodError` `invalid_argument`. */
export function secondsOf({ ttl, lease }: Pick<PutOptions, 'ttl' | 'lease'>): number {
  if (lease !== undefined) throw invalid('ttl', 'not be combined with lease', ttl);
  return checkTtl(ttl!);
}

/**
 * Lists the leases that a transaction needs, one for each put with a `ttl`, together with the put in `request` that is
 * to use it.
 */
export function leasesWantedBy(
  transaction: Transaction,
  request: pb.TxnRequest,
): (WantedLease<pb.TxnResponse> & { readonly put: pb.PutRequest })[] {
  const branches = [
    { operations: transaction.then, steps: request.success, isThen: true },
    { operations: transaction.else, steps: request.failure, isThen: false },
  ];
  return branches.flatMap(({ operations, steps, isThen }) =>
    (operations ?? []).flatMap((operation, i) => {
      if (!('put' in operation) || operation.ttl === undefined) return [];
      const hasWritten = ({ succeeded }: pb.TxnResponse): boolean => succeeded === isThen;
      return [{ seconds: secondsOf(operation), hasWritten, put: steps[i]!.request!.value as pb.PutRequest }];
    }),
  );
}

/**
 * The leases behind the option `ttl`, one for each write. A Synod server ends such a lease by itself after it has lost
 * its last key (see store/emptied-leases.ts). On etcd and on release 0.2.0, the client that replaces or deletes the key
 * revokes the lease about a minute later, or when it closes. A lease that the client does not learn of, or fails to
 * revoke, expires with its TTL.
 */
export class TtlLeases {
  readonly #context: Context;
  readonly #random: Random | undefined;
  /**
   * Whether this client has ever written with a `ttl`. If not, `sweepBefore` skips its extra read for leases to revoke.
   */
  #isUsed = false;
  /**
   * The leases whose key was replaced or deleted, each with the time of that write, oldest first. They wait here to be
   * revoked.
   */
  readonly #left = new Map<bigint, number>();
  #stopChecks: (() => void) | undefined;

  constructor(context: Context, random: Random | undefined) {
    this.#context = context;
    this.#random = random;
  }

  /** Grants a lease and runs `write` with it. The lease is revoked if the write certainly did not happen. */
  async with<T>(
    options: PutOptions,
    write: (lease: bigint) => Promise<T>,
    hasWritten: (result: T, lease: bigint) => boolean,
  ): Promise<T> {
    const wanted = { seconds: secondsOf(options), hasWritten };
    return this.withEach([wanted], options, ([lease]) => write(lease!));
  }

  /** Like `with`, for a write that needs several leases. Revokes those that the write has not used. */
  async withEach<T>(
    wanted: readonly WantedLease<T>[],
    limits: CallOptions,
    write: (leases: readonly bigint[]) => Promise<T>,
  ): Promise<T> {
    this.#isUsed = true;
    const grants = await Promise.allSettled(wanted.map(({ seconds }) => this.#grantInTime(seconds, limits)));
    const leases = grants.flatMap((grant) => (grant.status === 'fulfilled' ? [grant.value] : []));
    const failed = grants.find((grant) => grant.status === 'rejected');
    if (failed) {
      // Do not await the revocations. The client sends writes in order, and they are queued behind this write, so that
      // would stall.
      void this.#revoke(leases);
      throw failed.reason;
    }
    const result = await write(leases).catch(async (error: { readonly definite?: boolean }) => {
      if (error.definite) await this.#revoke(leases);
      throw error;
    });
    await this.#revoke(leases.filter((lease, i) => !wanted[i]!.hasWritten(result, lease)));
    return result;
  }

  /**
   * Like `with`, but sends the write right behind the grant, so that a Synod server commits both together. It is only
   * for the record of an ended run, whose write may be repeated.
   *
   * The write cannot check whose lease it gets. So the id has all its random bits, and lacks the mark of `isTtlLease`.
   * The server recognizes the lease by the record's key instead (see `endsWithKey`).
   */
  async withPipelinedGrant<T>(
    options: PutOptions,
    write: (lease: bigint) => Promise<T>,
    hasWritten: (result: T, lease: bigint) => boolean,
  ): Promise<T> {
    const ID = newLeaseId(this.#random);
    const granted = this.#grantUnlessTaken(ID, secondsOf(options), options);
    const [grant, firstTry] = await Promise.allSettled([granted, write(ID)]);
    // No error leads to a revocation, because a delayed copy of the write may still put the record under the lease.
    const writeAgainAfter = (error: unknown): Promise<T> => {
      if (!hasCode(error, 'unknown_lease')) throw error;
      if (grant.status === 'rejected') throw grant.reason;
      // The write has overtaken the grant.
      return write(ID);
    };
    const result = firstTry.status === 'fulfilled' ? firstTry.value : await writeAgainAfter(firstTry.reason);
    if (!hasWritten(result, ID)) await this.#revoke([ID]);
    return result;
  }

  async #revoke(leases: readonly bigint[]): Promise<void> {
    const { cleanups } = this.#context;
    if (leases.length > 0) await cleanups.briefly(Promise.all(leases.map((lease) => cleanups.revoke(lease))));
  }

  async #grantInTime(seconds: number, limits: CallOptions): Promise<bigint> {
    const { clock, cleanups } = this.#context;
    const askedAt = clock.now();
    const ID = await this.#grant(seconds, limits);
    if (clock.now() - askedAt <= (seconds * 1000) / 2) return ID;
    // The grant has taken more than half of the TTL, as on a server that is catching up. The lease could expire before
    // the write arrives, so replace it.
    void cleanups.revoke(ID);
    return this.#grant(seconds, limits);
  }

  async #grant(seconds: number, limits: CallOptions): Promise<bigint> {
    for (;;) {
      const ID = newLeaseId(this.#random, true);
      // If the id is taken, try another. It may have been taken by a retry of this grant, but also, by rare chance, for
      // another key.
      const granted = await this.#grantUnlessTaken(ID, seconds, limits);
      if (granted) return ID;
    }
  }

  /** Resolves to undefined if a lease with this id exists. */
  #grantUnlessTaken(
    ID: bigint,
    seconds: number,
    { signal, timeoutMs }: CallOptions,
  ): Promise<pb.LeaseGrantResponse | void> {
    const request = { ID, TTL: BigInt(seconds) };
    const options = { signal, timeoutMs, isIdempotent: true };
    return this.#context.backend.call('leaseGrant', request, options).catch(ignoring('exists'));
  }

  /**
   * Reads the keys as they were before the write at `revision` replaced or deleted them, and passes them to `sweep`.
   */
  sweepBefore(keys: Keys, revision: number): void {
    const { backend, cleanups } = this.#context;
    if (!this.#isUsed || backend.endsTtlLeases?.()) return;
    const request = rangeOf(keys, { revision: BigInt(revision - 1), keysOnly: true, limit: maxSweptKeys });
    void cleanups.run(async (options) => this.sweep((await scan(backend, request, options)).kvs));
  }

  /**
   * Schedules the revocation of the leases that end with these replaced or deleted keys, unless the server ends such
   * leases by itself.
   */
  sweep(kvs: readonly KeyValue[]): void {
    const { backend, clock, closing } = this.#context;
    const ids = kvs.filter(({ lease, key }) => endsWithKey(lease, key)).map(({ lease }) => lease);
    if (ids.length === 0 || backend.endsTtlLeases?.()) return;
    for (const id of ids) {
      this.#left.delete(id); // moves it to the end
      this.#left.set(id, clock.now());
    }
    this.#stopChecks ??= this.#startChecks();
    if (closing.aborted || this.#left.size > maxLeftLeases) this.#revokeDue();
  }

  /** Revokes due leases periodically, and when the client closes. Returns the function that stops both. */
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
