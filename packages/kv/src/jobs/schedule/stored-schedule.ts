// Reads a job's stored schedule, and decides which ticks were handled or missed. Workers and `synod kv jobs` share
// these rules.
import type { CallOptions } from '@synod/replica';
import type { Condition, Entry, Kv } from '../../protocol/api.js';
import { parseRecord } from '../attempts.js';
import type { JobKeys } from '../../protocol/job-keys.js';
import { parsePause, type Pause } from '../pause.js';
import { covers, isDrop, liveMs, type Drop } from './drops.js';
import { idOfTick, isTime, tickInId, Ticks, type TickRange } from './ticks.js';

/** A tick may stay unqueued for so long, as during a deploy, before it is overdue. */
export const graceMs = 120_000;

/** The value of a job's schedule key. It is stored as JSON, so later releases may only add fields. */
export interface ScheduleRecord {
  readonly pattern: string;
  readonly timeZone: string;
  /**
   * The ticks (scheduled times) up to this time count as handled, unless it is in the future. A new or changed schedule
   * begins with the start time of the worker that records it.
   */
  readonly lastTick: number;
  /**
   * The latest ticks that were dropped. `by` names the worker that has last won the right to warn of dropped ticks, so
   * that it learns of that even if the answer to its write was lost. `by` is `nobody yet` until a worker wins, and
   * `resume` if that command has reported the ticks.
   */
  readonly dropped?: (TickRange & { readonly by: string }) | undefined;
  /** The drops of which no worker has warned yet, oldest first. */
  readonly unreported?: readonly Drop[] | undefined;
  /**
   * When this pattern was recorded, if that was during a pause. The pattern's earlier ticks are not reported as skipped
   * by the pause.
   */
  readonly changedAt?: number | undefined;
}

/** A job's schedule, its pause and its last outcome (the newest done or failed run), at one revision. */
export class StoredSchedule {
  /** The stored schedule. Undefined if the job has none, or the value is malformed. */
  readonly record: ScheduleRecord | undefined;
  readonly pause: Pause | undefined;
  /** Conditions that hold as long as the schedule, the last outcome and the pause are as they were read. */
  readonly isUnchanged: readonly Condition[];
  readonly #kv: Kv;
  readonly #keys: JobKeys;
  readonly #limits: CallOptions;
  readonly #lastRun: { readonly id?: string | undefined; readonly queuedAt: number } | undefined;

  /** Reads the three keys in one transaction. `limits` also apply to the reads that the returned object makes later. */
  static async read(kv: Kv, keys: JobKeys, limits: CallOptions): Promise<StoredSchedule> {
    const gets = [keys.schedule, keys.last, keys.paused].map((get) => ({ get }));
    const { results } = await kv.transaction({ then: gets }, limits);
    const [schedule, last, paused] = results.map(([entry]) => entry);
    return new StoredSchedule(kv, keys, limits, { schedule, last, paused });
  }

  private constructor(
    kv: Kv,
    keys: JobKeys,
    limits: CallOptions,
    { schedule, last, paused }: Record<'schedule' | 'last' | 'paused', Entry | undefined>,
  ) {
    this.record = schedule && parseSchedule(schedule.value);
    this.pause = paused && parsePause(paused.value);
    this.isUnchanged = [
      { key: keys.schedule, modRevision: schedule?.modRevision ?? 0 },
      { key: keys.last, modRevision: last?.modRevision ?? 0 },
      { key: keys.paused, modRevision: paused?.modRevision ?? 0 },
    ];
    this.#kv = kv;
    this.#keys = keys;
    this.#limits = limits;
    this.#lastRun = last && parseRecord(last.value);
  }

  /** The id of the last outcome. */
  get lastId(): string | undefined {
    return this.#lastRun?.id;
  }

  /**
   * Returns the ticks of the stored pattern. Undefined if there is no schedule, or this runtime does not know its
   * pattern or zone.
   */
  ticks(): Ticks | undefined {
    return this.record && Ticks.ifValid(this.record.pattern, this.record.timeZone);
  }

  /** Returns the time up to which all ticks count as handled, or `-Infinity` if the store has no evidence of that. */
  settledUntil(now: number): number {
    const known = this.#knownUntil(now);
    const ticks = known === -Infinity && this.#isFarAhead(now) ? this.ticks() : undefined;
    const isAheadByTicks = ticks !== undefined && ticks.after(now) < this.record!.lastTick;
    if (!isAheadByTicks) return known;
    // A fast clock has moved every stored time into the future. Settle only the ticks before the latest one that could
    // be overdue, so that the caller looks for that tick's run. Otherwise no tick would ever count as missed.
    const first = ticks.after(0);
    const until = now - graceMs;
    return first <= until ? ticks.lastUntil(until, first) - 1 : known;
  }

  /**
   * The time up to which ticks are known to have been dealt with. The last outcome counts too, because a caller of `run`, such
   * as a worker of 0.6.0, does not advance the schedule. A time in the future is from a wrong clock.
   */
  #knownUntil(now: number): number {
    const times = [this.record?.lastTick, tickInId(this.#lastRun?.id)].filter((time) => time !== undefined);
    return Math.max(this.#beforeLeap(now), ...times.filter((time) => time <= now));
  }

  /**
   * Returns where the schedule stood before a wrong clock moved it into the future, or `-Infinity` if that is unknown
   * or has not happened. A worker whose clock leaps ahead drops the ticks in between, so the first dropped tick marks
   * that point.
   */
  #beforeLeap(now: number): number {
    const dropped = this.record?.dropped;
    const ticks = dropped && this.#isFarAhead(now) ? this.ticks() : undefined;
    if (!dropped || !ticks) return -Infinity;
    const isByLeap = dropped.last > now || ticks.after(dropped.last) >= this.record.lastTick;
    const isFromRightTime = dropped.first <= ticks.after(now);
    return isByLeap && isFromRightTime ? Math.min(dropped.first - 1, now) : -Infinity;
  }

  #isFarAhead(now: number): boolean {
    return this.record !== undefined && this.record.lastTick > now + liveMs;
  }

  /** Whether a tick without a stored run may have run all the same, and that run has expired after `keepMs`. */
  mayHaveRun(tick: number, keepMs: number, now: number): boolean {
    if (now - tick < keepMs) return false;
    const known = this.#knownUntil(now);
    if (tick <= known) return true;
    const isUnknowable = known === -Infinity && this.#isFarAhead(now) && now - tick >= liveMs;
    if (isUnknowable) return true;
    // The tick may have run and then been replaced as the last outcome by a run that was queued after it. Workers up to
    // 0.8.0 do that even with a run for an older tick.
    const last = this.#lastRun;
    if (last === undefined || last.queuedAt > now) return false;
    // If the last run belongs to a tick, allow a margin: a worker that is up to `liveMs` late queues its due ticks one
    // by one, so the previous tick may have been queued after this one's time. A scheduler's own `queuedAt` never
    // exceeds that margin (`Scheduler.#queue`).
    const marginMs = tickInId(last.id) === undefined ? 0 : liveMs;
    return tick <= last.queuedAt - marginMs;
  }

  /**
   * Whether the schedule has moved past a tick, and does not list it as dropped. Usually the tick was then queued, or
   * fell into a pause. Returns false if `lastTick` is in the future.
   */
  hasPassed(tick: number, now: number): boolean {
    const { lastTick = -Infinity, dropped, unreported = [] } = this.record ?? {};
    const drops = dropped ? [dropped, ...unreported] : unreported;
    const isDropped = drops.some((drop) => covers(drop, tick));
    return tick <= lastTick && lastTick <= now && !isDropped;
  }

  /** Returns the range of missed ticks up to `until`. Ticks during the current pause do not count as missed. */
  missedUntil(ticks: Ticks, until: number, now: number): Promise<TickRange | undefined> {
    return this.unqueued(ticks, this.settledUntil(now), Math.min(until, this.pause?.since ?? Infinity));
  }

  hasRun(tick: number): Promise<boolean> {
    return this.hasRunWithId(idOfTick(tick));
  }

  async hasRunWithId(id: string): Promise<boolean> {
    const gets = [this.#keys.open, this.#keys.ended].map((prefix) => ({ get: prefix + id }));
    const { results } = await this.#kv.transaction({ then: gets }, this.#limits);
    return results.some((entries) => entries.length > 0);
  }

  /**
   * The range of ticks later than `after` and up to `until`, from the first that has no run. Undefined if there is no
   * such tick, or `after` is `-Infinity`.
   */
  async unqueued(ticks: Ticks, after: number, until: number): Promise<TickRange | undefined> {
    if (after === -Infinity) return undefined;
    for (let first = ticks.after(after); first <= until; first = ticks.after(first)) {
      if (!(await this.hasRun(first))) return { first, last: ticks.lastUntil(until, first) };
    }
    return undefined;
  }
}

export function withDrop(record: ScheduleRecord, drop: Drop): ScheduleRecord {
  const dropped = { first: drop.first, last: drop.last, by: 'nobody yet' };
  return { ...record, dropped, unreported: [...(record.unreported ?? []), drop] };
}

/** Notes that a dropped tick is queued after all. Returns undefined if no unreported drop has that tick. */
export function withLateTick(record: ScheduleRecord | undefined, tick: number): ScheduleRecord | undefined {
  if (!record?.unreported?.some((drop) => covers(drop, tick))) return undefined;
  const noted = (drop: Drop): Drop => (covers(drop, tick) ? { ...drop, queued: [...drop.queued, tick] } : drop);
  return { ...record, unreported: record.unreported.map(noted) };
}

/**
 * Removes the oldest drop from `unreported`. `unqueued` are those of its ticks that nobody has queued, of which the
 * worker `by` will warn.
 */
export function withReport(record: ScheduleRecord, unqueued: readonly TickRange[], by: string): ScheduleRecord {
  const [drop, ...others] = record.unreported!;
  const hasLaterDrop = record.dropped !== undefined && record.dropped.last !== drop!.last;
  const latest = hasLaterDrop ? record.dropped : unqueued.at(-1);
  return { ...record, dropped: latest && { ...latest, by }, unreported: others.length > 0 ? others : undefined };
}

export function parseSchedule(value: string): ScheduleRecord | undefined {
  try {
    const record = JSON.parse(value) as ScheduleRecord;
    const { pattern, timeZone, lastTick, dropped, unreported = [], changedAt = 0 } = record;
    if (!unreported.every(isDrop) || !isTime(changedAt)) return undefined;
    const times = dropped ? [lastTick, dropped.first, dropped.last] : [lastTick];
    if (typeof pattern === 'string' && typeof timeZone === 'string' && times.every(isTime)) return record;
  } catch {
    // The value is not JSON, or does not have the shape of a schedule.
  }
  return undefined;
}
