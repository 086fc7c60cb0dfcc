// What the store knows about the ticks of a job. Its workers and `synod kv jobs` judge by the same rules.
import type { CallOptions } from '@synod/replica';
import type { Condition, Entry, Kv } from '../../api.js';
import { parseRecord } from '../attempts.js';
import type { JobKeys } from '../keys.js';
import { idOfTick, tickInId, Ticks } from './ticks.js';

/** The ticks from `first` to `last`, in Unix milliseconds. */
export interface TickRange {
  readonly first: number;
  readonly last: number;
}

/** This is stored as JSON, so later releases may only add fields. */
export interface ScheduleRecord {
  readonly pattern: string;
  readonly timeZone: string;
  /** Every tick up to this time was queued or dropped. Before the first tick, it is the start of the first worker. */
  readonly lastTick: number;
  /** The latest ticks that were dropped. `by` tells a worker that this was its own write, even if the answer was lost. */
  readonly dropped?: (TickRange & { readonly by: string }) | undefined;
}

/** A job's schedule and its last outcome, at one revision. */
export class StoredSchedule {
  /** Undefined if the job has none, or somebody has overwritten it. */
  readonly record: ScheduleRecord | undefined;
  /** They hold while both keys are as they were read. */
  readonly isUnchanged: readonly Condition[];
  readonly #kv: Kv;
  readonly #keys: JobKeys;
  readonly #limits: CallOptions;
  readonly #lastRun: { readonly id?: string | undefined; readonly queuedAt: number } | undefined;

  /** `limits` also apply to each later read. */
  static async read(kv: Kv, keys: JobKeys, limits: CallOptions): Promise<StoredSchedule> {
    const { results } = await kv.transaction({ then: [{ get: keys.schedule }, { get: keys.last }] }, limits);
    const [schedule, last] = results.map(([entry]) => entry);
    return new StoredSchedule(kv, keys, limits, { schedule, last });
  }

  private constructor(
    kv: Kv,
    keys: JobKeys,
    limits: CallOptions,
    { schedule, last }: Record<'schedule' | 'last', Entry | undefined>,
  ) {
    this.record = schedule && parseSchedule(schedule.value);
    this.isUnchanged = [
      { key: keys.schedule, modRevision: schedule?.modRevision ?? 0 },
      { key: keys.last, modRevision: last?.modRevision ?? 0 },
    ];
    this.#kv = kv;
    this.#keys = keys;
    this.#limits = limits;
    this.#lastRun = last && parseRecord(last.value);
  }

  /** Undefined also if this runtime does not know the stored pattern or zone. */
  ticks(): Ticks | undefined {
    try {
      return this.record && new Ticks(this.record.pattern, this.record.timeZone);
    } catch {
      return undefined;
    }
  }

  /**
   * The time up to which ticks have been dealt with; `-Infinity` if nothing tells. The last outcome counts too, because a
   * caller of `run`, such as a worker of 0.6.0, does not advance the schedule. A time in the future is from a wrong clock.
   */
  settledUntil(now: number): number {
    const times = [this.record?.lastTick, tickInId(this.#lastRun?.id)].filter((time) => time !== undefined);
    return Math.max(...times.filter((time) => time <= now));
  }

  /** Whether a tick that has no record may have run all the same, because a record would have expired by now. */
  mayHaveRun(tick: number, keepMs: number, now: number): boolean {
    if (now - tick < keepMs) return false;
    if (tick <= this.settledUntil(now)) return true;
    // A run with another kind of id may have displaced this tick as the last outcome.
    const last = this.#lastRun;
    return last !== undefined && tickInId(last.id) === undefined && tick <= last.queuedAt && last.queuedAt <= now;
  }

  async hasRun(tick: number): Promise<boolean> {
    const gets = [this.#keys.open, this.#keys.ended].map((prefix) => ({ get: prefix + idOfTick(tick) }));
    const { results } = await this.#kv.transaction({ then: gets }, this.#limits);
    return results.some((entries) => entries.length > 0);
  }

  /** The ticks after one time and up to another, from the first that has no run. Undefined if there is none. */
  async unqueued(ticks: Ticks, after: number, until: number): Promise<TickRange | undefined> {
    if (after === -Infinity) return undefined;
    for (let first = ticks.after(after); first <= until; first = ticks.after(first)) {
      if (!(await this.hasRun(first))) return { first, last: ticks.lastUntil(until, first) };
    }
    return undefined;
  }
}

export function parseSchedule(value: string): ScheduleRecord | undefined {
  try {
    const record = JSON.parse(value) as ScheduleRecord;
    const { pattern, timeZone, lastTick, dropped } = record;
    const times = dropped ? [lastTick, dropped.first, dropped.last] : [lastTick];
    if (typeof pattern === 'string' && typeof timeZone === 'string' && times.every(isTime)) return record;
  } catch {
    // It is no JSON, or has another shape.
  }
  return undefined;
}

function isTime(time: unknown): boolean {
  // oxlint-disable-next-line no-restricted-globals -- it reads no clock
  return typeof time === 'number' && !Number.isNaN(new Date(time).getTime());
}
