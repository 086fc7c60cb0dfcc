// Draws the calls and faults for the workers of `defineJob` in a simulation.
import type { Random } from '@synod/kernel';
import { drawIndex, type Timed } from '@synod/simulator';
import type { JobOptions } from '../jobs/api.js';
import { recordTtl } from './operations.js';

export const jobWorkers = 3;
/** The worker whose jobs have a `signal` (see `RunPlan.stopsCaller`). */
export const stoppableWorker = 0;

/** The two jobs that every worker defines. One name is a prefix of the other, to test that their keys stay apart. */
export const jobDefinitions = {
  ticks: { ttl: 2, attempts: 3, pauseMs: 200, limitMs: 4_000, overlap: 'wait', keep: recordTtl },
  'ticks/skipped': { ttl: 3, attempts: 2, pauseMs: 200, limitMs: 4_000, overlap: 'skip', keep: Infinity },
} as const satisfies Record<string, JobOptions>;

export type JobName = keyof typeof jobDefinitions;

/**
 * The behaviour of the task in one attempt. `isPermanentError` holds for the error of `is hopeless`. `is slow` exceeds
 * `limitMs`, and then throws such an error too, unless it is blind. `blocks` stalls its process for longer than the
 * TTL. `locks` does the last part of its work under a lock of its own, and goes on without it if that is refused.
 */
export type Behaviour = 'returns' | 'throws' | 'is hopeless' | 'crashes' | 'is slow' | 'blocks' | 'locks';

/** How the task of one run behaves. */
export interface RunPlan {
  readonly job: JobName;
  readonly run: string;
  /** The behaviour of each of the first attempts. In later attempts, the task just returns. */
  readonly behaviours: readonly Behaviour[];
  readonly holdMs: number;
  /** The task reads neither its signal nor its token. */
  readonly isBlind: boolean;
  /**
   * The caller fires its worker's signal as soon as it has the result. Its client lives on, so a lock that the worker
   * keeps would never expire.
   */
  readonly stopsCaller?: boolean;
}

const troubles = ['cut', 'delay', 'repeat', 'stall', 'reset', 'crash', 'close', 'close'] as const;
const behaviours: readonly Behaviour[] = ['throws', 'is hopeless', 'crashes', 'is slow', 'blocks', 'locks', 'locks'];

export type JobOperation = { readonly worker: number } & (
  | ({ readonly type: 'job-run' } & RunPlan)
  /** The command `synod kv jobs retry`, which is sent from a separate client. */
  | ({ readonly type: 'job-retry' } & Pick<RunPlan, 'job' | 'run'>)
  /**
   * A fault of a worker. It heals after `forMs`, or a new process starts then. For `close`, `ms` is the grace period.
   */
  | {
      readonly type: 'job-trouble';
      readonly trouble: (typeof troubles)[number];
      readonly ms: number;
      readonly forMs: number;
    }
);

export const jobOperationTypes: readonly JobOperation['type'][] = ['job-run', 'job-retry', 'job-trouble'];

/** Draws a series of three runs for each of `moments`, together with retries and faults of the workers. */
export function drawJobOperations(random: Random, moments: readonly number[]): Timed<JobOperation>[] {
  const oneOf = <const T>(items: readonly T[]): T => items[drawIndex(random, items.length)]!;
  const worker = (): number => drawIndex(random, jobWorkers);
  const operations: Timed<JobOperation>[] = [];
  for (const [series, start] of moments.entries()) {
    const job = oneOf(['ticks', 'ticks', 'ticks/skipped']);
    const everyMs = oneOf([50, 1_000]);
    for (let tick = 0; tick < 3; tick++) {
      const at = start + tick * everyMs;
      const run = `${series}/${tick}`;
      const plan: RunPlan = {
        job,
        run,
        behaviours: Array.from({ length: oneOf([0, 0, 0, 1, 1, 3]) }, () => oneOf(behaviours)),
        holdMs: oneOf([0, 300, 2_000]) * random(),
        isBlind: random() < 0.3,
      };
      for (let callers = oneOf([1, 3]); callers > 0; callers--)
        operations.push({ at: at + 20 * random(), type: 'job-run', worker: worker(), ...plan });
      if (random() < 0.2) operations.push({ at: at + 8_000 * random(), type: 'job-retry', worker: 0, job, run });
    }
    for (let count = oneOf([0, 1, 2, 3]); count > 0; count--) {
      const ms = 10 ** (1.5 + 2 * random()); // about 30 ms to 3 s
      const forMs = 10 ** (2 + 2 * random()); // about 100 ms to 10 s
      const at = start + 3_000 * random();
      operations.push({ at, type: 'job-trouble', worker: worker(), trouble: oneOf(troubles), ms, forMs });
    }
  }
  return operations;
}

/**
 * Draws a backlog of short runs at the time `at`, whose worker stops after one of them, and may meet a fault before
 * that. Its messages take different times, so that it often holds the job's lock ahead while it waits for its watch
 * (see jobs/queue/job-lock.ts).
 */
export function drawBacklog(random: Random, at: number): Timed<JobOperation>[] {
  const worker = stoppableWorker;
  const count = 9;
  // A worker gets the next run's lock together with the end of a run only if it has a spare lease. It has one from
  // about the fifth run of a backlog on, so the simulation stops it no earlier.
  const stopsAfter = 4 + drawIndex(random, 4);
  const operations: Timed<JobOperation>[] = [
    { at, type: 'job-trouble', worker, trouble: 'delay', ms: 15, forMs: 3_000 },
  ];
  for (let index = 0; index < count; index++) {
    const plan: RunPlan = { job: 'ticks', run: `backlog/${index}`, behaviours: [], holdMs: 0, isBlind: false };
    operations.push({ at, type: 'job-run', worker, ...plan, stopsCaller: index === stopsAfter });
  }
  if (random() < 0.5) {
    const trouble = troubles[drawIndex(random, troubles.length)]!;
    operations.push({ at: at + 1_000 * random(), type: 'job-trouble', worker, trouble, ms: 100, forMs: 1_000 });
  }
  return operations;
}
