import { performance } from 'node:perf_hooks';

let blockedMs = 0;

/** Measures how long this thread waits for disks, as opposed to running code. All values are milliseconds. */
export const diskTime = {
  /** A write or a sync has blocked the event loop. */
  addBlocked(ms: number): void {
    blockedMs += ms;
  },
  /** How long the writes and syncs of journals (`SyncedFile`) have blocked the event loop so far. */
  blocked: (): number => blockedMs,
  /**
   * A clock that advances only while the thread is idle, or blocked by a journal's write or sync. Timing a write with
   * it leaves out the thread's other work.
   */
  waited: (): number => blockedMs + performance.nodeTiming.idleTime,
};
