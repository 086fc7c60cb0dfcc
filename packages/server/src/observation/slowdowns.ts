import type { Storage, Time } from '@synod/kernel';
import { Episode, type EpisodeClock, type EpisodeOptions } from '@synod/kernel/internal/episode';
import { backgroundClock, nextBeat } from '@synod/kernel/internal/system-clock';
import { diskTime, type WriteWaits } from '@synod/storage/internal/disk-time';

const tickMs = 100;
/**
 * The shortest delay that counts as a stall. The event loop's bound is higher, because a busy turn may take longer than
 * a healthy disk's write.
 */
const leastStallMs = { disk: 100, loop: 250 };
/**
 * A warning is logged once a series of stalls adds up to this time. A gap of `forgetMs` without a stall starts a new
 * series.
 */
const loggedFromMs = 500;
const forgetMs = 5_000;
/**
 * A write needs a few turns of the event loop, each of which may see one tick. From this many ticks on, a pending write
 * counts as waiting even if the store has measured no wait, so that no stall stays unreported.
 */
const graceTicks = 5;

export interface SlowdownClocks {
  readonly clock: EpisodeClock;
  readonly disk: typeof diskTime;
}

/** A time that writes have waited, and the part of it that was spent on work in Node's thread pool. */
export type WriteWait = Pick<WriteWaits, 'totalMs' | 'poolMs'>;

export const noWait: WriteWait = { totalMs: 0, poolMs: 0 };

/** Whether a wait may be the fault of a full thread pool, and not of the disk. */
export function mayBeThePool({ totalMs, poolMs }: WriteWait): boolean {
  return poolMs > totalMs / 2;
}

/**
 * Logs a slow disk and a blocked event loop. The two are measured separately, so that one is not reported as the other.
 */
export class Slowdowns {
  readonly #clocks: SlowdownClocks;
  readonly #waits: WriteWait;
  readonly #slowDisk: Episode;
  readonly #blockedLoop: Episode;
  readonly #diskStalls = new Stalls(leastStallMs.disk);
  readonly #loopStalls = new Stalls(leastStallMs.loop);
  #writesInFlight = 0;
  /** The values of `#waits` when a write last ended, or began with no other pending. */
  #waitsBefore = noWait;
  /** The ticks since then. */
  #ticks = 0;
  #cancelTick = (): void => {};

  /** `waits` are the running totals of the store that is given to `watched`. */
  constructor(
    report: EpisodeOptions['report'],
    waits: WriteWait,
    clocks: SlowdownClocks = { clock: backgroundClock, disk: diskTime },
  ) {
    const { clock } = clocks;
    this.#clocks = clocks;
    this.#waits = waits;
    const diskEnd = { kind: 'disk-recovered', message: 'no write is slow any more' };
    this.#slowDisk = new Episode({ kind: 'disk-slow', end: diskEnd, report, clock });
    const loopEnd = { kind: 'event-loop-recovered', message: 'the event loop is no longer blocked' };
    this.#blockedLoop = new Episode({ kind: 'event-loop-blocked', end: loopEnd, report, clock });
  }

  /** The same storage, with its writes timed. */
  watched(storage: Storage): Storage {
    return {
      opening: storage.opening,
      get lastNumber() {
        return storage.lastNumber;
      },
      write: (batch, done) => {
        this.#writeBegan();
        storage.write(batch, (error) => {
          this.#writeEnded();
          done(error);
        });
      },
      get: (key) => storage.get(key),
      scan: (range) => storage.scan(range),
      close: () => storage.close(),
    };
  }

  /** Starts a periodic check for a blocked event loop, and for a write that takes too long to finish. */
  start(): void {
    const { clock, disk } = this.#clocks;
    const dueAt = nextBeat(clock.now(), tickMs);
    const blockedBefore = disk.blocked();
    this.#cancelTick = clock.at(dueAt, () => {
      const blockedByDiskMs = disk.blocked() - blockedBefore;
      const lateMs = clock.now() - dueAt - blockedByDiskMs;
      this.start();
      this.#ticks++;
      this.#judgeLoop(lateMs);
      this.#judgeOpenWrite();
    });
  }

  /**
   * How long writes have been pending without one finishing. Each finished write resets this, so a long series of
   * writes, such as a snapshot, does not look like a stall. The time that a finished write waits for the event loop
   * does not count.
   */
  get writeWait(): WriteWait {
    if (this.#writesInFlight === 0) return noWait;
    const { totalMs, poolMs } = this.#waits;
    const overdueMs = (this.#ticks - graceTicks) * tickMs;
    return {
      totalMs: Math.max(totalMs - this.#waitsBefore.totalMs, overdueMs),
      poolMs: poolMs - this.#waitsBefore.poolMs,
    };
  }

  close(): void {
    this.#cancelTick();
    this.#slowDisk.close();
    this.#blockedLoop.close();
  }

  #writeBegan(): void {
    if (this.#writesInFlight === 0) this.#resetWait();
    this.#writesInFlight++;
  }

  #writeEnded(): void {
    const wait = this.writeWait;
    this.#writesInFlight--;
    this.#resetWait();
    if (this.#diskStalls.add(wait.totalMs, this.#clocks.clock.now())) this.#noteSlowDisk('a write took', wait);
  }

  #resetWait(): void {
    const { totalMs, poolMs } = this.#waits;
    this.#waitsBefore = { totalMs, poolMs };
    this.#ticks = 0;
  }

  #judgeOpenWrite(): void {
    const wait = this.writeWait;
    if (wait.totalMs >= loggedFromMs) this.#noteSlowDisk('a write has been waiting for', wait);
  }

  #noteSlowDisk(what: string, wait: WriteWait): void {
    const finding = `${what} ${Math.round(wait.totalMs)} ms, and requests wait for it`;
    if (mayBeThePool(wait)) {
      const advice = 'Run fewer hashes, file calls and the like at once, raise UV_THREADPOOL_SIZE, or check the disk';
      this.#slowDisk.note(`the disk is slow, or Node's thread pool is full: ${finding}. ${advice}`, 'slow or full');
    } else {
      const advice = 'Check what else uses the disk, or move the data directory to a faster one';
      this.#slowDisk.note(`the disk is slow: ${finding}. ${advice}`, 'slow');
    }
  }

  #judgeLoop(lateMs: number): void {
    if (!this.#loopStalls.add(lateMs, this.#clocks.clock.now())) return;
    const finding = `the event loop was blocked for ${Math.round(lateMs)} ms, and requests and heartbeats waited`;
    const advice = 'Look for long synchronous work, garbage collection, a lack of CPU or a pause of the process';
    this.#blockedLoop.note(`${finding}. ${advice}`, 'blocked');
  }
}

/** Adds up a series of stalls. */
class Stalls {
  readonly #leastMs: number;
  #totalMs = 0;
  #endedAt: Time = -Infinity;

  constructor(leastMs: number) {
    this.#leastMs = leastMs;
  }

  /**
   * Records a delay of `ms` that has just ended. Returns whether it is a stall, and brings its series to `loggedFromMs`
   * or more.
   */
  add(ms: number, now: Time): boolean {
    if (ms < this.#leastMs) return false;
    const pauseMs = now - ms - this.#endedAt;
    if (pauseMs >= forgetMs) this.#totalMs = 0;
    this.#totalMs += ms;
    this.#endedAt = now;
    return this.#totalMs >= loggedFromMs;
  }
}
