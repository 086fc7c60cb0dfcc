// Builds the warning for a store that refuses writes because it is full or being imported. The warning does not make
// the server unready, so that deletes can reach a full store. During an import, however, the client port fails its
// health checks (see `whyClosed` in server/availability.ts).
import type { KvMachine } from '../store/kv-machine.js';

/** The approximate size of a lock's lease and key. A store with less room than this counts as full. */
const lockBytes = 512;
/** Below this share of the quota, a refusal shows that one write was too large, and not that the store is full. */
const nearlyFullShare = 0.8;

/** The properties of `KvNode` from which the warning is derived. */
interface Store {
  readonly machine: KvMachine;
  readonly quotaBytes: number;
  readonly heapAdvice: string | undefined;
  readonly isImporting: boolean;
}

export function writeWarning(store: Store): string | undefined {
  if (store.isImporting) {
    return 'an import is unfinished, so the store refuses requests: wait for `synod kv import`, or run it again';
  }
  if (!isFull(store)) return undefined;
  const size = `${store.machine.bytes} bytes of its quota of ${store.quotaBytes}`;
  const advice = store.heapAdvice ?? 'delete keys and compact, or raise the quota on all servers';
  return `the store is full (${size}), and refuses the puts, leases and locks that do not fit: ${advice}`;
}

/**
 * Whether the store has no room for a lock, or is nearly full and still has none for the last refused write. This uses
 * the server's current quota, because the refusal may have happened under a smaller one.
 */
function isFull({ machine, quotaBytes }: Store): boolean {
  const roomBytes = quotaBytes - machine.bytes;
  if (roomBytes < lockBytes) return true;
  const refusal = machine.lastQuotaRefusal;
  if (refusal === undefined) return false;
  const isNearlyFull = machine.bytes >= nearlyFullShare * quotaBytes;
  return isNearlyFull && refusal.cost > roomBytes;
}
