// The clock of `scheduleJob`. It only queues runs, which the job's workers then attempt like any other.
//
// Every caller of `scheduleJob` has a scheduler, and none of them leads. At its start and at each *tick* (a time that
// matches the cron pattern) it reads the stored schedule, and makes any write conditional on what it has read. So of
// all workers, one queues the run and advances the schedule, and the others find that done.
//
// A tick is *live* for a worker that was running at its time, and is less than a minute late. Any other tick that
// nobody has dealt with is *missed*, whether the cause was a deploy, a sleep of the machine or an outage of the store.
import { randomUUID } from 'node:crypto';
import type { CallOptions } from '@synod/replica';
import type { Kv, Operation } from '../../protocol/api.js';
import { sleepUnless } from '../../common/signals.js';
import type { Definition, Schedule } from '../definition.js';
import type { JobWorker } from '../queue/job-worker.js';
import type { RecordStore } from '../record-store.js';
import { liveMs, newDrop, reportTimeOf, unqueuedRangesOf, type Drop } from './drops.js';
import { StoredSchedule, withDrop, withLateTick, withReport, type ScheduleRecord } from './stored-schedule.js';
import { idOfTick, type TickRange } from './ticks.js';

const timing = {
  /**
   * Timers stand still while the machine sleeps, and ignore a clock that is set. So the scheduler reads the time of day
   * at least this often.
   */
  longestSleepMs: 60_000,
  afterRefusalMs: 5_000,
  /** Clocks that differ by less are not worth a warning. */
  clockToleranceMs: 5_000,
};

interface SchedulerParts {
  readonly kv: Kv;
  readonly store: RecordStore;
  readonly job: Pick<Definition<unknown>, 'keys' | 'keep'>;
  readonly schedule: Schedule;
  readonly worker: Pick<JobWorker<unknown>, 'queue' | 'warnings'>;
  /** Fires when the client has closed, or the job's own signal has fired. */
  readonly stopped: AbortSignal;
}

/**
 * The phases of a scheduler, in order.
 *
 * - `recording`: the scheduler has yet to see its own pattern in the store. Only in this phase does it replace another
 *   pattern, or the old and the new workers of a deploy would overwrite each other at every tick.
 * - `catchingUp`: it has yet to deal with the ticks from before its start.
 * - `ticking`: it asks the store only when a tick, or a warning about dropped ticks, is due.
 */
type Phase = 'recording' | 'catchingUp' | 'ticking';

interface Claim {
  /**
   * Identifies this worker and the dropped range. If the stored `dropped.by` equals it, this worker has won the right
   * to warn.
   */
  readonly by: string;
  readonly unqueued: readonly TickRange[];
  readonly reason: Drop['reason'];
}

export class Scheduler {
  readonly #parts: SchedulerParts;
  readonly #name: string;
  #phase: Phase = 'recording';
  /** This scheduler has dealt with its own ticks up to this time. At first, that is the time of its start. */
  #position: number;
  /**
   * The oldest range of dropped ticks that awaits its warning (`drops.ts`), in the schedule as this worker has last
   * seen it. The worker wakes when that warning is due.
   */
  #unreported: Drop | undefined;
  /**
   * The warning about dropped ticks that this worker has tried to reserve for itself (`#claimWarning`). The worker
   * warns once the stored `dropped.by` shows that it has won.
   */
  #claim: Claim | undefined;

  constructor(parts: SchedulerParts) {
    this.#parts = parts;
    this.#name = parts.store.holder ?? randomUUID();
    this.#position = parts.store.now;
  }

  /**
   * Queues ticks until the job stops, and never rejects. It goes on during the grace period of `close`, so that a tick
   * in that period is queued for the next process.
   */
  async run(): Promise<void> {
    const { store, job, worker, stopped } = this.#parts;
    const { clock } = store.context;
    const retryLimits = { kind: 'the schedule', key: job.keys.schedule, signal: stopped };
    while (!stopped.aborted) {
      const turnBeganAt = clock.now();
      try {
        const dueInMs = this.#phase === 'ticking' ? this.#nextDueAt() - store.now : 0;
        if (dueInMs > 0) await sleepUnless(clock, Math.min(dueInMs, timing.longestSleepMs), stopped, clock.wallSet?.());
        else await store.throughOutages(retryLimits, (limits) => this.#step(limits));
      } catch (error) {
        if (stopped.aborted) return;
        worker.warnings.refused(error);
        await sleepUnless(clock, timing.afterRefusalMs, stopped);
      }
      // If the clock was set back during this iteration, move the position back to the iteration's start by the new
      // clock, so that the ticks since then are queued as usual.
      if (this.#position > store.now) this.#position = Math.round(store.now - (clock.now() - turnBeganAt));
    }
  }

  #nextDueAt(): number {
    const { store, schedule } = this.#parts;
    const reportAt = this.#unreported ? reportTimeOf(this.#unreported, store.now) : Infinity;
    return Math.min(schedule.ticks.after(this.#position), reportAt);
  }

  /**
   * Reads the stored schedule, and does the next thing that is due, with at most one successful write. If another
   * worker has written first, that write fails, and the next step reads again.
   */
  async #step(limits: CallOptions): Promise<void> {
    const { kv, store, job, schedule, worker } = this.#parts;
    const askedAt = store.now;
    const stored = await StoredSchedule.read(kv, job.keys, limits);
    const { now } = store;
    const own = this.#ownRecordIn(stored);
    this.#observe(stored.record);
    if (own && own.lastTick > now + timing.clockToleranceMs) worker.warnings.tickInFuture(own.lastTick, now);

    if (this.#phase === 'recording') {
      if (!own) return this.#record(stored, limits);
      this.#phase = 'catchingUp';
    }
    const drop = this.#unreported;
    if (drop && reportTimeOf(drop, now) <= now) return this.#claimWarning(stored, drop, limits);
    // The pause may have ended since it was read, so only the ticks up to `askedAt` are known to fall into it.
    if (stored.pause) return this.#passPause(stored, askedAt, limits);

    const liveAfter = Math.max(this.#position, now - liveMs);
    const missed = await stored.unqueued(schedule.ticks, this.#settledUntil(stored, now), Math.min(liveAfter, now));
    if (missed && own) return this.#catchUp(stored, own, missed, now, limits);
    if (missed) worker.warnings.dropped(missed, 'otherSchedule');
    this.#phase = 'ticking';
    this.#position = liveAfter;

    const tick = schedule.ticks.after(liveAfter);
    if (tick > now) return;
    const isDealtWith = await this.#queueLive(stored, tick, now, limits);
    if (isDealtWith) this.#position = tick;
  }

  /**
   * Returns the stored schedule if it has this worker's pattern and zone. Otherwise returns undefined, for example
   * after a later worker has recorded another pattern, or somebody has retired the job.
   */
  #ownRecordIn({ record }: StoredSchedule): ScheduleRecord | undefined {
    return record && this.#parts.schedule.ticks.equals(record) ? record : undefined;
  }

  /** The time after which ticks may have been missed. */
  #settledUntil(stored: StoredSchedule, now: number): number {
    const reachesBeforeStart = this.#phase === 'catchingUp' && this.#ownRecordIn(stored) !== undefined;
    const inStore = stored.settledUntil(now);
    // Once the catch-up is over, never go back behind this worker's own position. A restore makes the store forget
    // ticks that the worker has already handled.
    return reachesBeforeStart ? inStore : Math.max(inStore, this.#position);
  }

  /**
   * Stores this worker's pattern and zone. A new or changed schedule begins at this worker's start, and catches up
   * nothing from before.
   */
  async #record(stored: StoredSchedule, limits: CallOptions): Promise<void> {
    const { store, schedule, worker } = this.#parts;
    const { pattern, timeZone } = schedule.ticks;
    // If no schedule is stored, an external scheduler may have been calling `run`. Assume that it used the same
    // pattern.
    const formerTicks = stored.ticks() ?? schedule.ticks;
    const missed = await stored.missedUntil(formerTicks, this.#position, store.now);
    const changedAt = stored.pause ? this.#position : undefined;
    const begun = { pattern, timeZone, lastTick: this.#position, unreported: stored.record?.unreported, changedAt };
    const record = missed ? withDrop(begun, newDrop(missed, formerTicks, 'newSchedule')) : begun;
    if (!(await this.#write(stored, record, limits))) return;
    this.#phase = 'catchingUp';
    const isReadAnew = stored.record !== undefined && formerTicks.equals(schedule.earlierReading);
    if (isReadAnew && !formerTicks.equals(schedule.ticks)) worker.warnings.readAnew(formerTicks, schedule.ticks);
  }

  /** Moves past the ticks of a pause, so that they are not caught up even if somebody just deletes its key. */
  async #passPause(stored: StoredSchedule, until: number, limits: CallOptions): Promise<void> {
    const { ticks } = this.#parts.schedule;
    // Judge by the current time, and not by `until`. Another worker may have advanced the schedule past `until`, which
    // must not be mistaken for a wrong clock's time in the future.
    const { now } = this.#parts.store;
    const own = this.#ownRecordIn(stored);
    const isBehind = own !== undefined && ticks.after(Math.max(0, stored.settledUntil(now))) <= until;
    if (isBehind) {
      const missedBefore = await stored.missedUntil(ticks, until, now);
      const moved = { ...own, lastTick: until };
      const record = missedBefore ? withDrop(moved, newDrop(missedBefore, ticks, 'pause')) : moved;
      if (!(await this.#write(stored, record, limits))) return;
    }
    this.#phase = 'ticking';
    this.#position = until;
  }

  /**
   * Drops the missed ticks. The latest is not dropped if it has a run, and is queued instead if `missed` is `once` in
   * the job's options and that tick cannot have run yet.
   */
  async #catchUp(
    stored: StoredSchedule,
    own: ScheduleRecord,
    missed: TickRange,
    chosenAt: number,
    limits: CallOptions,
  ): Promise<void> {
    const { ticks, missed: policy } = this.#parts.schedule;
    const { first, last } = missed;
    const hasRun = await stored.hasRun(last);
    const runsLast = policy === 'once' && !hasRun && !this.#mayHaveRun(stored, last);
    const droppedUntil = runsLast || hasRun ? last - 1 : last;
    let record: ScheduleRecord = { ...own, lastTick: last };
    if (first <= droppedUntil) {
      const dropped = { first, last: ticks.lastUntil(droppedUntil, first) };
      record = withDrop(record, newDrop(dropped, ticks, policy));
    }
    if (runsLast) await this.#queue(stored, last, chosenAt, record, limits);
    else await this.#write(stored, record, limits);
  }

  /**
   * Queues a tick that has come due while this worker was running, unless it is already handled. Resolves to false if a
   * write was needed, and the store had changed since it was read.
   */
  async #queueLive(stored: StoredSchedule, tick: number, chosenAt: number, limits: CallOptions): Promise<boolean> {
    const own = this.#ownRecordIn(stored);
    // Trust the schedule if it has passed this tick. The tick may have no run because it fell into a pause that this
    // worker has slept through.
    if (own && stored.hasPassed(tick, this.#parts.store.now)) return true;
    const hasRun = await stored.hasRun(tick);
    const isNext = own !== undefined && own.lastTick < tick;
    if (hasRun || this.#mayHaveRun(stored, tick)) {
      return isNext ? this.#write(stored, { ...own, lastTick: tick }, limits) : true;
    }
    // A last tick in the future is replaced, or it would hide the ticks that are missed from now on.
    const advances = own !== undefined && (isNext || own.lastTick > this.#parts.store.now);
    const record = advances ? { ...own, lastTick: tick } : withLateTick(stored.record, tick);
    return this.#queue(stored, tick, chosenAt, record, limits);
  }

  /**
   * Whether the tick may have had a run whose record has expired. This reads the clock afresh, after the caller has
   * looked for the record, because the record may have expired just before that lookup.
   */
  #mayHaveRun(stored: StoredSchedule, tick: number): boolean {
    const { job, store } = this.#parts;
    return stored.mayHaveRun(tick, job.keep * 1_000, store.now);
  }

  /**
   * Queues the run or records it as skipped, and writes `record`, if given, in the same transaction. Resolves to whether
   * that is known to have happened.
   *
   * The run counts as queued at `chosenAt`, the time at which the step chose this tick. Every later tick was then live
   * or still to come, and `StoredSchedule.mayHaveRun` relies on that. The time of the write will not do: after a slow
   * request or a sleep of the machine, the next tick can be over `liveMs` old, and would be dropped as if it had run.
   */
  async #queue(
    stored: StoredSchedule,
    tick: number,
    chosenAt: number,
    record: ScheduleRecord | undefined,
    limits: CallOptions,
  ): Promise<boolean> {
    const together = { conditions: stored.isUnchanged, writes: record ? [this.#put(record)] : [], queuedAt: chosenAt };
    const hasWritten = await this.#parts.worker.queue(idOfTick(tick), together, limits);
    if (hasWritten && record) this.#observe(record);
    return hasWritten;
  }

  async #write(stored: StoredSchedule, record: ScheduleRecord, limits: CallOptions): Promise<boolean> {
    const writes = (): Operation[] => [this.#put(record)];
    const commit = { conditions: stored.isUnchanged, writes, keep: Infinity, reads: [] };
    const { hasWritten } = await this.#parts.store.tryCommit(commit, limits);
    if (hasWritten) this.#observe(record);
    return hasWritten;
  }

  #put(record: ScheduleRecord): Operation {
    return { put: this.#parts.job.keys.schedule, value: record };
  }

  /**
   * Tries to become the worker that warns of a range of dropped ticks, once they are too old for any worker to queue.
   * The write is conditional, so only one worker wins.
   */
  async #claimWarning(stored: StoredSchedule, drop: Drop, limits: CallOptions): Promise<void> {
    const unqueued = await unqueuedRangesOf(drop, (tick) => stored.hasRun(tick));
    const by = `${this.#name}/${drop.last}`;
    this.#claim = { by, unqueued, reason: drop.reason };
    await this.#write(stored, withReport(stored.record!, unqueued, by), limits);
  }

  /** Takes note of a record that this worker has read or written, and warns if the record shows its claim. */
  #observe(record: ScheduleRecord | undefined): void {
    this.#unreported = record?.unreported?.[0];
    const claim = this.#claim;
    if (!claim || record?.dropped?.by !== claim.by) return;
    this.#claim = undefined;
    for (const range of claim.unqueued) this.#parts.worker.warnings.dropped(range, claim.reason);
  }
}
