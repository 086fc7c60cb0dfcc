import { invariant } from '@synod/kernel';
import type { FullKv } from '../protocol/api.js';
import { ignoring } from '../protocol/errors.js';
import { longTtl } from './operations.js';
import type { Truth } from './truth.js';

/**
 * Calls and checks several methods of the client that have no simulated operation of their own. Nobody else may use the
 * keys below `name`.
 */
export async function makeOtherCalls(kv: FullKv, name: string, truth: Truth): Promise<void> {
  const lease = await kv.lease({ ttl: longTtl });
  // The key is that of a contender for the lock `name`.
  const key = `${name}/${lease.id.toString(16)}`;
  const revision = await kv.put(key, '', { lease });
  const [listed, holder, times, leases, current] = await Promise.all([
    kv.list(`${name}/`, { keysOnly: true }),
    kv.holder(name),
    kv.timeToLive(lease),
    kv.leases(),
    kv.revision(),
  ]);
  invariant(listed.length === 1 && listed[0]!.lease === lease.id, 'a list of keys shows their leases');
  invariant(holder?.key === key, 'the only contender is the holder');
  invariant(times?.ttl === longTtl && leases.includes(lease.id), 'a lease that was granted exists');
  invariant(current >= revision, 'the revision includes a completed write');

  const broken = await kv.breakLock(name);
  invariant(broken.length === 1 && !truth.keys.has(key), 'a broken lock loses its key');
  await lease.revoke();
  // The leader or another client may compact first.
  await kv.compact(Math.max(truth.compacted + 1, 1)).catch(ignoring('compacted'));
}
