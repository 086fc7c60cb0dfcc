// The workers of `scheduleJob` in a simulated run, what happens to them, and the check that no tick vanishes.
import { invariant, type Random } from '@synod/kernel';
import { drawIndex, type SimulationControls, type Timed } from '@synod/simulator';
import { partsOf } from '../client/kv-client.js';
import { sleep } from '../common/clock.js';
import { hasCode, mayPass } from '../protocol/errors.js';
import type { ScheduleOptions } from '../jobs/api.js';
import { parseRecord } from '../jobs/attempts.js';
import { ClientJobs } from '../jobs/client-jobs.js';
import { pauseJob, resumeJob } from '../jobs/admin/commands.js';
import { keysOfJob } from '../protocol/job-keys.js';
import { parseSchedule, type ScheduleRecord } from '../jobs/schedule/stored-schedule.js';
import { idOfTick, tickInId, type TickRange } from '../jobs/schedule/ticks.js';
import type { Client, Workload } from './workload.js';

const job = 'scheduled';
const keys = keysOfJob(job);
const pattern = '*/10 * * * * *';
const everyMs = 10_000;
const workerCount = 2;
const firstDay = 1_800_000_000_000;
const troubles = ['cut', 'repeat', 'stall', 'reset', 'crash', 'crash', 'sleep', 'sleep'] as const;

export type ScheduleOperation =
  | { readonly type: 'schedule-start'; readonly options: ScheduleOptions; readonly hasWrongClocks: boolean }
  /** The operator pauses the job, and resumes it after `forMs`. */
  | { readonly type: 'schedule-pause'; readonly forMs: number }
  /**
   * A fault of the worker with the index `scheduler`, which is healed after `forMs`. A `wrong clock` offsets that
   * worker's wall clock by `ms`. A `sleep` instead moves the wall clocks of all workers ahead by `ms`, permanently.
   */
  | {
      readonly type: 'schedule-trouble';
      readonly scheduler: number;
      readonly trouble: (typeof troubles)[number] | 'wrong clock';
      readonly ms: number;
      readonly forMs: number;
    };

export const scheduleOperationTypes: readonly ScheduleOperation['type'][] = [
  'schedule-start',
  'schedule-trouble',
  'schedule-pause',
];

export function drawScheduleOperations(random: Random, untilMs: number): Timed<ScheduleOperation>[] {
  const oneOf = <const T>(items: readonly T[]): T => items[drawIndex(random, items.length)]!;
  const hasWrongClocks = random() < 0.4;
  const options = { missed: oneOf(['once', 'once', 'skip']), overlap: oneOf(['wait', 'wait', 'skip']), keep: 2 };
  const operations: Timed<ScheduleOperation>[] = [{ at: 0, type: 'schedule-start', options, hasWrongClocks }];
  for (let count = 0; count < 6; count++) {
    const trouble = hasWrongClocks && count < 2 ? 'wrong clock' : oneOf(troubles);
    const errorMs = oneOf([-1, 1]) * oneOf([3_000, 25_000, 86_400_000]);
    const sleepMs = oneOf([7_000, 75_000, 3_600_000]);
    const ms = trouble === 'wrong clock' ? errorMs : sleepMs;
    const scheduler = drawIndex(random, workerCount);
    operations.push({
      at: untilMs * random(),
      type: 'schedule-trouble',
      scheduler,
      trouble,
      ms,
      forMs: 20_000 * random(),
    });
  }
  // Pause only if all clocks are right. Workers with wrong clocks disagree on which ticks fall into a pause.
  if (!hasWrongClocks && random() < 0.6) {
    operations.push({ at: untilMs * random(), type: 'schedule-pause', forMs: 30_000 * random() });
  }
  if (!hasWrongClocks && random() < 0.5) {
    // Raise `keep`, because a worker does not queue a dropped tick that is older than that. With 35 seconds, the run's
    // record still expires before the warning about dropped ticks is due.
    options.keep = 35;
    operations.push(...startBesideLateWorker((untilMs / 2) * random()));
  }
  return operations;
}

/** One worker is cut off for some ticks. The other restarts meanwhile, and drops ticks that the first will still queue. */
function startBesideLateWorker(at: number): Timed<ScheduleOperation>[] {
  const type = 'schedule-trouble';
  return [
    { at, type, scheduler: 0, trouble: 'cut', ms: 0, forMs: 4_000 },
    { at, type, scheduler: 1, trouble: 'crash', ms: 0, forMs: 500 },
    { at: at + 1, type, scheduler: 0, trouble: 'sleep', ms: 21_000, forMs: 4_000 },
  ];
}

export class ScheduleWorkers {
  readonly clients: Client[] = [];
  readonly operators: Client[] = [];
  readonly #simulation: SimulationControls;
  readonly #workload: Workload;
  readonly #connect: (index: number) => Client;
  readonly #clockErrorsMs = new Map<number, number>();
  readonly #ranTicks = new Set<string>();
  readonly #warnedRanges: TickRange[] = [];
  #options: ScheduleOptions = {};
  #hasWrongClocks = false;
  /**
   * The periods in which the job may have been paused, by the true clock: from the first try of `pause` until `resume`
   * has succeeded.
   */
  readonly #pauses: { readonly from: number; until: number }[] = [];
  /** The periods in which the job was certainly paused: from the success of `pause` until the first try of `resume`. */
  readonly #certainPauses: { readonly from: number; readonly until: number }[] = [];
  #starts = 0;
  #sleptMs = 0;
  /** The first tick after all faults and any pause have ended, and all workers are back. Its run must end. */
  #healedTick: number | undefined;

  constructor(simulation: SimulationControls, workload: Workload, connect: (index: number) => Client) {
    this.#simulation = simulation;
    this.#workload = workload;
    this.#connect = connect;
  }

  /** Names the events that the simulation must still wait for after the faults have ended. */
  get unfinished(): string[] {
    if (this.#isPaused) return ['the pause'];
    if (this.#healedTick === undefined) return [];
    const id = idOfTick(this.#healedTick);
    const hasEnded = this.#workload.truth.changes.some(({ key }) => key === keys.ended + id);
    if (!hasEnded) return [`the tick ${id}`];
    const record = parseSchedule(this.#workload.truth.keys.get(keys.schedule)!.value)!;
    return record.unreported && !this.#hasWrongClocks ? ['the warning about dropped ticks'] : [];
  }

  operate(operation: ScheduleOperation): void {
    if (operation.type === 'schedule-start') {
      // With right clocks, no tick runs twice even if its record expires at once. With wrong clocks only the record
      // prevents that, so it is kept.
      const keep = operation.hasWrongClocks ? Infinity : (operation.options.keep ?? 2);
      this.#hasWrongClocks = operation.hasWrongClocks;
      this.#options = { ...operation.options, keep, ttl: 2, attempts: Infinity, pauseMs: 0, timeZone: 'UTC' };
      for (let index = 0; index < workerCount; index++) this.#start(index);
      return;
    }
    if (operation.type === 'schedule-pause') return void this.#pause(operation.forMs);
    const { scheduler: index, trouble, ms, forMs } = operation;
    const process = this.clients[index]?.process;
    if (!process) return;
    if (trouble === 'sleep') this.#sleptMs += ms;
    else if (trouble === 'wrong clock') this.#clockErrorsMs.set(index, ms);
    else process[trouble](forMs / 4);
    this.#simulation.after(forMs, () => {
      if (this.#healedTick === undefined) this.#healWorker(index);
    });
  }

  heal(): void {
    if (this.clients.length === 0) return;
    for (const index of this.clients.keys()) this.#healWorker(index);
    this.#healedTick = tickAfter(this.#rightTime);
  }

  /**
   * Checks that every tick since the schedule was recorded is queued once, is recorded as dropped, or has fallen into a
   * pause.
   */
  checkTicks(): void {
    if (this.#healedTick === undefined) return;
    const { changes } = this.#workload.truth;
    const records = changes.filter(({ key }) => key === keys.schedule).map(({ value }) => parseSchedule(value)!);
    const queued = this.#queuedTicks();
    for (let tick = tickAfter(records[0]!.lastTick); tick <= this.#healedTick; tick += everyMs) {
      const id = idOfTick(tick);
      if (queued.has(id)) this.#workload.count('tick queued');
      else if (isDropped(tick, records)) this.#workload.count('tick dropped');
      else if (this.#isInPause(tick)) this.#workload.count('tick paused');
      else invariant(false, () => `the tick ${id} is run or reported`);
    }
    this.#checkPauses();
    if (!this.#hasWrongClocks) this.#checkWarnings(queued);
    if (this.#options.missed === 'skip') return;
    for (const { last, reason } of records.flatMap(({ unreported = [] }) => unreported)) {
      // The tick after a dropped range must have been caught up, unless a pause has dropped the range: a paused job
      // queues nothing.
      if (reason !== 'pause') invariant(queued.has(idOfTick(last + everyMs)), 'the latest missed tick runs');
    }
  }

  /** Checks that no warning names a tick that a scheduler has queued, or one that an earlier warning has named. */
  #checkWarnings(queued: ReadonlySet<string>): void {
    const named = new Set<number>();
    for (const { first, last } of this.#warnedRanges) {
      for (let tick = first; tick <= last; tick += everyMs) {
        invariant(!queued.has(idOfTick(tick)), () => `no warning names the queued tick ${idOfTick(tick)}`);
        invariant(!named.has(tick), () => `only one warning names the tick ${idOfTick(tick)}`);
        named.add(tick);
      }
    }
  }

  readonly #warn = (kind: string, message: string): void => {
    if (kind !== 'job-missed') return;
    const [, first, last = first] = /missed ticks? (?:from )?(\S+Z)(?: to (\S+Z))?/.exec(message)!;
    this.#warnedRanges.push({ first: tickInId(first)!, last: tickInId(last)! });
  };

  /**
   * Checks that no tick is queued and no attempt starts while the job is paused, and that no paused tick is queued
   * afterwards.
   */
  #checkPauses(): void {
    let isPaused = false;
    const attempts = new Map<string, number>();
    for (const { key, value, version } of this.#workload.truth.changes) {
      if (key === keys.paused) isPaused = version > 0;
      if (!key.startsWith(keys.open) || version === 0) continue;
      const count = parseRecord(value).attempts.at(-1)?.number ?? 0;
      invariant(!isPaused || count === attempts.get(key), () => `${key} is neither queued nor started in a pause`);
      attempts.set(key, count);
      const tick = tickInId(key.slice(keys.open.length))!;
      const isOfPause = this.#certainPauses.some(({ from, until }) => from < tick && tick < until);
      invariant(!isOfPause, () => `${key} is not caught up after its pause`);
    }
  }

  async #pause(forMs: number): Promise<void> {
    if (this.#starts === 0 || this.#isPaused) return;
    const operator = this.#connect(0);
    this.operators.push(operator);
    const { clock } = partsOf(operator.kv).context;
    const wall = (): number => Math.round(this.#rightTime);
    const pause = { from: wall(), until: Infinity };
    this.#pauses.push(pause);
    // An operator repeats a command until it succeeds. `pause` does not know the job before a worker has recorded it.
    const repeat = async (command: typeof pauseJob | typeof resumeJob): Promise<void> => {
      for (;;) {
        try {
          await command(operator.kv, job, wall);
          return;
        } catch (error) {
          const isExpected = mayPass(error) || hasCode(error, 'unknown_key');
          this.#workload.check(() => invariant(isExpected, `a command fails with: ${String(error)}`));
          await sleep(clock, 500);
        }
      }
    };
    await repeat(pauseJob);
    const from = wall();
    await sleep(clock, forMs);
    this.#certainPauses.push({ from, until: wall() });
    await repeat(resumeJob);
    pause.until = wall();
    if (this.#healedTick !== undefined) this.#healedTick = tickAfter(this.#rightTime);
  }

  get #isPaused(): boolean {
    return this.#pauses.at(-1)?.until === Infinity;
  }

  #isInPause(tick: number): boolean {
    return this.#pauses.some(({ from, until }) => from <= tick && tick <= until);
  }

  #queuedTicks(): Set<string> {
    const queued = new Set<string>();
    for (const { key, value, version } of this.#workload.truth.changes) {
      const prefix = [keys.open, keys.ended].find((each) => key.startsWith(each));
      if (prefix === undefined || version !== 1) continue;
      const id = key.slice(prefix.length);
      if (parseRecord(value).end?.state === 'done') {
        invariant(this.#ranTicks.has(id), () => `the tick ${id} is done only if its task has run`);
        continue;
      }
      invariant(!queued.has(id), () => `the tick ${id} is queued once`);
      queued.add(id);
    }
    return queued;
  }

  get #rightTime(): number {
    return firstDay + this.#sleptMs + this.#simulation.now;
  }

  #healWorker(index: number): void {
    const { process } = this.clients[index]!;
    this.#clockErrorsMs.delete(index);
    if (process.isAlive) process.heal();
    else this.#start(index);
  }

  #start(index: number): void {
    const client = this.#connect(index);
    client.process.wall = () => this.#rightTime + (this.#clockErrorsMs.get(index) ?? 0);
    this.#starts++;
    const parts = partsOf(client.kv);
    const context = { ...parts.context, warn: this.#warn };
    const jobs = new ClientJobs(client.kv, { ...parts, context }, `s${this.#starts}`);
    jobs.scheduleJob(job, pattern, ({ id }) => this.#ranTicks.add(id), this.#options);
    this.clients[index] = client;
  }
}

function tickAfter(time: number): number {
  return (Math.floor(Math.round(time) / everyMs) + 1) * everyMs;
}

function isDropped(tick: number, records: readonly ScheduleRecord[]): boolean {
  return records.some(({ dropped }) => dropped !== undefined && dropped.first <= tick && tick <= dropped.last);
}
