// Decides when a server compacts the history automatically, and up to which revision.
import type { KvMachine } from '../store/kv-machine.js';
import { Revisions } from '../store/revisions.js';
import { mostBacklogRoom } from './backlog-room.js';
import type { Quota } from './quota.js';

type Sizes = Pick<Quota, 'bytes' | 'preferredBytes'>;

/** The size of the current keys and the leases, which no compaction frees. */
export function currentBytesOf(machine: KvMachine): number {
  const { store } = machine.state;
  const historyBytes = store.bytes - store.liveBytes;
  return machine.bytes - historyBytes;
}

/** Whether the history (old values and deletions) exceeds the size that `allowedHistoryBytes` allows. */
export function isHistoryTooLarge(machine: KvMachine, quota: Sizes): boolean {
  const { store } = machine.state;
  return store.bytes - store.liveBytes > allowedHistoryBytes(machine, quota);
}

/** The revision to compact at, or undefined if no compaction is due. */
export function dueCompaction(machine: KvMachine, quota: Sizes, keepRevisions: number): number | undefined {
  const { store } = machine.state;
  const stored = store.revision - Math.max(store.compacted, 0);
  const isTooLong = stored > keepRevisions * 1.1;
  if (!isTooLong && !isHistoryTooLarge(machine, quota)) return undefined;
  const allowedBytes = allowedHistoryBytes(machine, quota);
  let kept = Math.min(stored, keepRevisions);
  // Halve the number of kept revisions until their history fits. That takes several rounds if the large values are
  // recent.
  while (kept > 0 && Revisions.historyBytesAfter(store, store.revision - kept) > allowedBytes) {
    kept = Math.floor(kept / 2);
  }
  return store.revision - kept;
}

function allowedHistoryBytes(machine: KvMachine, quota: Sizes): number {
  const currentBytes = currentBytesOf(machine);
  const roomBytes = quota.bytes - currentBytes;
  // The current keys and leases alone exceed this server's quota, so no compaction can give it room. Compacting would
  // only take the history away from the servers with a larger quota.
  if (roomBytes + mostBacklogRoom(quota.bytes) <= 0) return Infinity;
  const usualBytes = (quota.preferredBytes - currentBytes) / 2;
  // Allow some history even if the current keys alone exceed the preferred size. Otherwise each write would cause a
  // compaction, which cancels the watches that lag.
  const leastBytes = roomBytes / 8;
  return Math.max(usualBytes, leastBytes, 0);
}
