import type { Storage, Time } from '@synod/kernel';
import { Episode, type EpisodeClock, type EpisodeOptions } from '@synod/kernel/internal/episode';
import { backgroundClock, nextBeat } from '@synod/kernel/internal/system-clock';
import { diskTime } from '@synod/storage/internal/disk-time';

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

export interface SlowdownClocks {
  readonly clock: EpisodeClock;
  readonly disk: Pick<typeof diskTime, 'blocked' | 'waited'>;
}

/**
 * Logs a slow disk and a blocked event loop. The two are measured separately, so that one is not reported as the other.
 */
export class Slowdowns {
  readonly #clocks: SlowdownClocks;
  readonly #slowDisk: Episode;
  readonly #blockedLoop: Episode;
  readonly #diskStalls = new Stalls(leastStallMs.disk);
  readonly #loopStalls = new Stalls(leastStallMs.loop);
  #writesInFlight = 0;
  /**
   * When a write last ended, or began with no other pending. Read from `diskTime.waited`, a clock that stands still
   * while the thread runs other code.
   */
  #writingSince = 0;
  #cancelTick = (): void => {};

  constructor(report: EpisodeOptions['report'], clocks: SlowdownClocks = { clock: backgroundClock, disk: diskTime }) {
    const { clock } = clocks;
    this.#clocks = clocks;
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
      this.#judgeLoop(lateMs);
      this.#judgeOpenWrite();
    });
  }

  /**
   * How long writes have been pending without one finishing. Each finished write resets this, so a long series of
   * writes, such as a snapshot, does not look like a stall. Time in which the thread ran other code does not count.
   */
  get writeWaitMs(): number {
    return this.#writesInFlight === 0 ? 0 : this.#clocks.disk.waited() - this.#writingSince;
  }

  close(): void {
    this.#cancelTick();
    this.#slowDisk.close();
    this.#blockedLoop.close();
  }

  #writeBegan(): void {
    if (this.#writesInFlight === 0) this.#writingSince = this.#clocks.disk.waited();
    this.#writesInFlight++;
  }

  #writeEnded(): void {
    const { clock, disk } = this.#clocks;
    const waited = disk.waited();
    const tookMs = waited - this.#writingSince;
    this.#writesInFlight--;
    this.#writingSince = waited;
    if (this.#diskStalls.add(tookMs, clock.now())) this.#noteSlowDisk(`a write took ${Math.round(tookMs)} ms`);
  }

  #judgeOpenWrite(): void {
    const waitedMs = this.writeWaitMs;
    if (waitedMs >= loggedFromMs) this.#noteSlowDisk(`a write has been waiting for ${Math.round(waitedMs)} ms`);
  }

  #noteSlowDisk(finding: string): void {
    const advice = 'Check what else uses the disk, or move the data directory to a faster one';
    this.#slowDisk.note(`the disk is slow: ${finding}, and requests wait for it. ${advice}`, 'slow');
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
