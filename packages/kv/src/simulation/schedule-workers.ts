// The workers of `scheduleJob` in a simulated run, what happens to them, and the check that no tick vanishes.
import { invariant, type Random } from '@synod/kernel';
import { drawIndex, type SimulationControls, type Timed } from '@synod/simulator';
import { partsOf } from '../client/kv-client.js';
import type { ScheduleOptions } from '../jobs/api.js';
import { parseRecord } from '../jobs/attempts.js';
import { ClientJobs } from '../jobs/client-jobs.js';
import { keysOfJob } from '../jobs/keys.js';
import { parseSchedule, type ScheduleRecord } from '../jobs/schedule/stored-schedule.js';
import { idOfTick } from '../jobs/schedule/ticks.js';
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
  /** It ends after `forMs`. A `sleep` of all machines moves every wall clock by `ms`, and a `wrong clock` only one. */
  | {
      readonly type: 'schedule-trouble';
      readonly scheduler: number;
      readonly trouble: (typeof troubles)[number] | 'wrong clock';
      readonly ms: number;
      readonly forMs: number;
    };

export const scheduleOperationTypes: readonly ScheduleOperation['type'][] = ['schedule-start', 'schedule-trouble'];

export function drawScheduleOperations(random: Random, untilMs: number): Timed<ScheduleOperation>[] {
  const oneOf = <const T>(items: readonly T[]): T => items[drawIndex(random, items.length)]!;
  const hasWrongClocks = random() < 0.4;
  const options = { missed: oneOf(['once', 'once', 'skip']), overlap: oneOf(['wait', 'wait', 'skip']) };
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
  return operations;
}

export class ScheduleWorkers {
  readonly clients: Client[] = [];
  readonly #simulation: SimulationControls;
  readonly #workload: Workload;
  readonly #connect: (index: number) => Client;
  readonly #clockErrorsMs = new Map<number, number>();
  readonly #ranTicks = new Set<string>();
  #options: ScheduleOptions = {};
  #starts = 0;
  #sleptMs = 0;
  /** The first tick after all faults have ended and all workers are back, for which nothing is an excuse. */
  #healedTick: number | undefined;

  constructor(simulation: SimulationControls, workload: Workload, connect: (index: number) => Client) {
    this.#simulation = simulation;
    this.#workload = workload;
    this.#connect = connect;
  }

  /** What has yet to happen after healing. */
  get unfinished(): string[] {
    if (this.#healedTick === undefined) return [];
    const id = idOfTick(this.#healedTick);
    const hasEnded = this.#workload.truth.changes.some(({ key }) => key === keys.ended + id);
    return hasEnded ? [] : [`the tick ${id}`];
  }

  operate(operation: ScheduleOperation): void {
    if (operation.type === 'schedule-start') {
      // With right clocks, no tick runs twice even if its record expires at once.
      const keep = operation.hasWrongClocks ? Infinity : 2;
      this.#options = { ...operation.options, keep, ttl: 2, attempts: Infinity, pauseMs: 0, timeZone: 'UTC' };
      for (let index = 0; index < workerCount; index++) this.#start(index);
      return;
    }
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

  /** Every tick since the schedule was recorded is queued once, or is recorded as dropped. */
  checkTicks(): void {
    if (this.#healedTick === undefined) return;
    const { changes } = this.#workload.truth;
    const records = changes.filter(({ key }) => key === keys.schedule).map(({ value }) => parseSchedule(value)!);
    const queued = this.#queuedTicks();
    for (let tick = tickAfter(records[0]!.lastTick); tick <= this.#healedTick; tick += everyMs) {
      const id = idOfTick(tick);
      invariant(queued.has(id) || isDropped(tick, records), () => `the tick ${id} is run or reported`);
      this.#workload.count(queued.has(id) ? 'tick queued' : 'tick dropped');
    }
    if (this.#options.missed === 'skip') return;
    for (const { dropped } of records) {
      const isCaughtUp = !dropped || queued.has(idOfTick(dropped.last + everyMs));
      invariant(isCaughtUp, 'the latest missed tick runs');
    }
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
    const jobs = new ClientJobs(client.kv, partsOf(client.kv), `s${this.#starts}`);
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
