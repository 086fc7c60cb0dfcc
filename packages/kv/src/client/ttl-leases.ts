import type { Random } from '@synod/kernel';
import type { CallOptions } from '@synod/replica';
import type { PutOptions } from '../api.js';
import { ignoring } from '../errors.js';
import { isTtlLease, newLeaseId, type KeyValue } from '../protocol.js';
import type { ClientContext } from './cleanups.js';
import { checkTtl } from './lease.js';
import { invalid, rangeOf, type Keys } from './requests.js';
import { scan } from './scans.js';

/** After a delete, only the leases of this many keys are revoked. The rest expire. */
const maxSweptKeys = 10_000n;

/**
 * The leases behind the option `ttl`, one for each write. Synod ends such a lease with its last key. On etcd and on
 * earlier releases, the client that replaces or deletes the key revokes it.
 */
export class TtlLeases {
  readonly #context: ClientContext;
  readonly #random: Random | undefined;
  /** A client that has never used `ttl` does not pay for the search. */
  #isUsed = false;

  constructor(context: ClientContext, random: Random | undefined) {
    this.#context = context;
    this.#random = random;
  }

  /** Grants a lease and runs `write` with it. The lease is revoked if the write certainly did not happen. */
  async with<T>(
    options: PutOptions,
    write: (lease: bigint) => Promise<T>,
    hasWritten: (result: T) => boolean,
  ): Promise<T> {
    const { ttl, lease, signal, timeoutMs } = options;
    if (lease !== undefined) throw invalid('ttl', 'not be combined with lease', ttl);
    const { backend, cleanups } = this.#context;
    const TTL = BigInt(checkTtl(ttl!));
    this.#isUsed = true;
    let ID = 0n;
    // An id that exists belongs to a repeat of this grant, or by rare chance to another key.
    for (let granted: unknown; !granted;) {
      ID = newLeaseId(this.#random, true);
      granted = await backend
        .call('leaseGrant', { ID, TTL }, { signal, timeoutMs, isIdempotent: true })
        .catch(ignoring('exists'));
    }
    const result = await write(ID).catch(async (error: { readonly definite?: boolean }) => {
      if (error.definite) await cleanups.briefly(cleanups.revoke(ID));
      throw error;
    });
    if (!hasWritten(result)) await cleanups.briefly(cleanups.revoke(ID));
    return result;
  }

  /** A write at this revision has replaced or deleted the keys. */
  sweepBefore(keys: Keys, revision: number): void {
    const { backend, cleanups } = this.#context;
    if (!this.#isUsed || backend.endsTtlLeases?.()) return;
    const request = rangeOf(keys, { revision: BigInt(revision - 1), keysOnly: true, limit: maxSweptKeys });
    void cleanups.run(async (options) => this.#revokeEmpty((await scan(backend, request, options)).kvs, options));
  }

  /** A transaction has replaced or deleted these keys. */
  sweep(kvs: readonly KeyValue[]): void {
    const { backend, cleanups } = this.#context;
    if (!kvs.some(({ lease }) => isTtlLease(lease)) || backend.endsTtlLeases?.()) return;
    void cleanups.run((options) => this.#revokeEmpty(kvs, options));
  }

  async #revokeEmpty(kvs: readonly KeyValue[], options: CallOptions): Promise<void> {
    const { backend, cleanups } = this.#context;
    for (const ID of new Set(kvs.map(({ lease }) => lease).filter(isTtlLease))) {
      const { keys, grantedTTL } = await backend.call('leaseTimeToLive', { ID, keys: true }, options);
      if (grantedTTL <= 0n) return; // the server ends them itself
      if (keys.length === 0) void cleanups.revoke(ID);
    }
  }
}
