import { createHistogram, performance } from 'node:perf_hooks';
import { realTime } from '@synod/kernel/internal/real-time';
import { nextBeat, pollInBackground } from '@synod/kernel/internal/system-clock';

const RESOLUTION_MS = 10;
const WINDOW_MS = 15_000;
/** An event loop is idle if it has waited for this share of the time. */
const idle = { share: 0.85, afterMs: 1_000, periodMs: 100 };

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
 *
 * An idle process is sampled more rarely, because the samples would be most of its work. The first stall after that may
 * be measured up to 100 ms too short.
 */
export function monitorLoopDelay(): DelayGauge {
  return new LoopDelay();
}

class LoopDelay implements DelayGauge {
  readonly stalls = { count: 0, totalMs: 0 };
  readonly #windows = [0, 1].map(() => createHistogram({ figures: 2 }));
  #rotatedAt = realTime.now();
  #periodMs = RESOLUTION_MS;
  #dueAt = this.#rotatedAt + RESOLUTION_MS;
  /** When the use of the event loop was last judged, and how long that had been idle by then. */
  #judged = { at: this.#rotatedAt, idleMs: performance.nodeTiming.idleTime };
  #stopSamples: (() => void) | undefined = this.#startSamples();

  get p99Ms(): number {
    // A request that has waited through a stall may be served before the timer runs.
    if (this.#stopSamples && realTime.now() - this.#dueAt > RESOLUTION_MS) this.#sample();
    return this.#windows[0]!.percentile(99) / 1000;
  }

  close(): void {
    this.#stopSamples?.();
    this.#stopSamples = undefined;
  }

  #startSamples(): () => void {
    if (this.#periodMs === idle.periodMs) return pollInBackground(idle.periodMs, () => this.#sample());
    const timer = realTime.setInterval(() => this.#sample(), RESOLUTION_MS).unref();
    return () => realTime.clearInterval(timer);
  }

  #sample(): void {
    const now = realTime.now();
    const delayMs = Math.max(0, now - this.#dueAt);
    if (now - this.#rotatedAt >= WINDOW_MS) {
      this.#rotatedAt = now;
      this.#windows.reverse()[1]!.reset();
    }
    const microseconds = Math.max(1, Math.round(delayMs * 1000));
    const ticks = Math.round((this.#periodMs + Math.min(delayMs, WINDOW_MS)) / RESOLUTION_MS);
    for (const window of this.#windows) for (let i = 0; i < ticks; i++) window.record(microseconds);
    if (delayMs > RESOLUTION_MS) {
      this.stalls.count++;
      this.stalls.totalMs += delayMs;
    }
    this.#choosePeriod(now);
    this.#dueAt = this.#periodMs === idle.periodMs ? nextBeat(now, idle.periodMs) : now + RESOLUTION_MS;
  }

  /** It takes a whole second to count as idle, and one period to count as busy again. */
  #choosePeriod(now: number): void {
    const elapsedMs = now - this.#judged.at;
    if (this.#periodMs === RESOLUTION_MS && elapsedMs < idle.afterMs) return;
    const idleMs = performance.nodeTiming.idleTime;
    const isIdle = idleMs - this.#judged.idleMs >= idle.share * elapsedMs;
    this.#judged = { at: now, idleMs };
    const periodMs = isIdle ? idle.periodMs : RESOLUTION_MS;
    if (periodMs === this.#periodMs) return;
    this.#periodMs = periodMs;
    this.#stopSamples?.();
    this.#stopSamples = this.#startSamples();
  }
}
