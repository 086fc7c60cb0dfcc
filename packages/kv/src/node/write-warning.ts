// Why a store refuses writes although its server is ready. It stays ready, so that deletes and imports still reach it.
import type { KvMachine } from '../store/kv-machine.js';

/** Roughly what the lease and the key of a lock take. */
const lockBytes = 512;
/** Below this share of the quota, a refusal shows that one write was too large, and not that the store is full. */
const nearlyFullShare = 0.8;

/** See `KvNode`. */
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

/** It judges by this server's present quota, because a refusal in the log may date from a smaller one. */
function isFull({ machine, quotaBytes }: Store): boolean {
  const roomBytes = quotaBytes - machine.bytes;
  if (roomBytes < lockBytes) return true;
  const refusal = machine.lastQuotaRefusal;
  if (refusal === undefined) return false;
  const isNearlyFull = machine.bytes >= nearlyFullShare * quotaBytes;
  return isNearlyFull && refusal.cost > roomBytes;
}
