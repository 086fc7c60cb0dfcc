// How far a server compacts by itself.
import type { KvMachine } from '../store/kv-machine.js';
import { Revisions } from '../store/revisions.js';

/** Whether the history takes more than half of the room that the current keys and the leases leave. */
export function isHistoryTooLarge(machine: KvMachine, quotaBytes: number): boolean {
  const { store } = machine.state;
  return store.bytes - store.liveBytes > allowedHistoryBytes(machine, quotaBytes);
}

/** The revision to compact at, or undefined if no compaction is due. */
export function dueCompaction(machine: KvMachine, quotaBytes: number, keepRevisions: number): number | undefined {
  const { store } = machine.state;
  const stored = store.revision - Math.max(store.compacted, 0);
  const isTooLong = stored > keepRevisions * 1.1;
  if (!isTooLong && !isHistoryTooLarge(machine, quotaBytes)) return undefined;
  const allowedBytes = allowedHistoryBytes(machine, quotaBytes);
  let kept = Math.min(stored, keepRevisions);
  // One halving frees little if the large values are among the last ones.
  while (kept > 0 && Revisions.historyBytesAfter(store, store.revision - kept) > allowedBytes) {
    kept = Math.floor(kept / 2);
  }
  return store.revision - kept;
}

function allowedHistoryBytes(machine: KvMachine, quotaBytes: number): number {
  const { store } = machine.state;
  const historyBytes = store.bytes - store.liveBytes;
  const currentBytes = machine.bytes - historyBytes;
  return Math.max(0, quotaBytes - currentBytes) / 2;
}
