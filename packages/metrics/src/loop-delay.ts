import { createHistogram } from 'node:perf_hooks';
import { realTime } from '@synod/kernel/internal/real-time';

const RESOLUTION_MS = 10;
const WINDOW_MS = 15_000;

/** How late the event loop runs timers. */
export interface DelayGauge {
  /** The delay that was not exceeded for 99 % of the recent time, in milliseconds. */
  readonly p99Ms: number;
  /** The delays of more than 10 ms since the start. */
  readonly stalls?: { readonly count: number; readonly totalMs: number };
  close(): void;
}

/**
 * The event loop's own delay over the last 15 to 30 seconds: two windows overlap, and the older one is read.
 *
 * A delay counts once for each tick that it kept from running. Node's `monitorEventLoopDelay` counts it once, so that the
 * ticks of one quiet second hide a stall of any length from its 99th percentile.
 */
export function monitorLoopDelay(): DelayGauge {
  const windows = [0, 1].map(() => createHistogram({ figures: 2 }));
  const stalls = { count: 0, totalMs: 0 };
  let sampledAt = realTime.now();
  let rotatedAt = sampledAt;

  function sample(): void {
    const now = realTime.now();
    const delayMs = Math.max(0, now - sampledAt - RESOLUTION_MS);
    sampledAt = now;
    if (now - rotatedAt >= WINDOW_MS) {
      rotatedAt = now;
      windows.reverse()[1]!.reset();
    }
    const microseconds = Math.max(1, Math.round(delayMs * 1000));
    const ticks = 1 + Math.round(Math.min(delayMs, WINDOW_MS) / RESOLUTION_MS);
    for (const window of windows) for (let i = 0; i < ticks; i++) window.record(microseconds);
    if (delayMs <= RESOLUTION_MS) return;
    stalls.count++;
    stalls.totalMs += delayMs;
  }

  let timer: NodeJS.Timeout | undefined = realTime.setInterval(sample, RESOLUTION_MS).unref();
  return {
    get p99Ms() {
      // A request that has waited through a stall may be served before the timer runs.
      if (timer && realTime.now() - sampledAt > 2 * RESOLUTION_MS) sample();
      return windows[0]!.percentile(99) / 1000;
    },
    stalls,
    close() {
      realTime.clearInterval(timer);
      timer = undefined;
    },
  };
}
