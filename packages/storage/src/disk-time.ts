import { performance } from 'node:perf_hooks';

let blockedMs = 0;

/** Tells the time that this thread waits for disks from the time that it works. All values are milliseconds. */
export const diskTime = {
  /** A write or a sync has blocked the event loop. */
  addBlocked(ms: number): void {
    blockedMs += ms;
  },
  /** How long writes and syncs have blocked the event loop so far. */
  blocked: (): number => blockedMs,
  /** A clock that stands still while the thread runs other code. What a write takes on it is the disk's doing. */
  waited: (): number => blockedMs + performance.nodeTiming.idleTime,
};
