import type { CallOptions } from '@synod/replica';
import type { Key, LeaseOptions, Registration, Value } from '../api.js';
import { EventType } from '../protocol.js';
import type { ClientContext } from './cleanups.js';
import { RenewedLease } from './lease.js';
import { keysOf, putOf, revisionOf } from './requests.js';
import { untilEvent } from './scans.js';
import { follow, sleepUnless } from './signals.js';

const retryMs = 200;

/** Puts a key under a lease, and again under a new one whenever that is lost or the key is deleted. */
export async function register(
  context: ClientContext,
  key: Key,
  value: Value,
  options: LeaseOptions,
): Promise<Registration> {
  const { backend, clock, cleanups, closing } = context;
  const request = putOf(key, value, undefined);
  const put = async (limits: CallOptions): Promise<{ lease: RenewedLease; revision: number }> => {
    const lease = new RenewedLease(context, options.ttl);
    try {
      await lease.start(limits);
      const response = await backend.call('put', { ...request, lease: lease.id }, { ...limits, isIdempotent: true });
      return { lease, revision: revisionOf(response) };
    } catch (error) {
      await cleanups.briefly(lease.revoke());
      throw error;
    }
  };
  let current = await put({ signal: options.signal, timeoutMs: options.timeoutMs });
  const ended = new AbortController();
  const unfollow = follow(ended, closing, options.signal);
  const untilGone = async (): Promise<void> => {
    const gone = new AbortController();
    const undo = follow(gone, ended.signal, current.lease.signal);
    const watching = untilEvent(
      backend,
      keysOf(key),
      current.revision,
      gone.signal,
      ({ type }) => type === EventType.DELETE,
    );
    // A client that may not read the key has only its lease to go by.
    const isLost = new Promise((resolve) => follow({ abort: resolve }, gone.signal));
    await watching.catch(() => isLost).finally(undo);
  };
  const kept = (async () => {
    for (await untilGone(); !ended.signal.aborted;) {
      const next = await put({ signal: ended.signal }).catch(() => sleepUnless(clock, retryMs, ended.signal));
      if (!next) continue;
      // Only now, because the old lease may still hold the key.
      void current.lease.revoke();
      current = next;
      await untilGone();
    }
    unfollow();
    await cleanups.briefly(current.lease.revoke());
  })();
  const close = (): Promise<void> => {
    ended.abort();
    return kept;
  };
  return { close, [Symbol.asyncDispose]: close };
}
