import { createRequire } from 'node:module';
import { availableParallelism } from 'node:os';
import { Worker } from 'node:worker_threads';
import { SynodError } from '@synod/kernel';
import { addCoverage, noCoverage, type Coverage, type PlanOptions } from '@synod/simulator';
import type { ShrinkNotice } from './seed-report.js';
import type { FoundViolation, SeedReport, SeedTask } from './seed-worker.js';

/** The compiled worker, even when the parent runs from source, because threads load plain JavaScript. */
const workerFile = createRequire(import.meta.url).resolve('@synod/lab/seed-worker');

const seedsPerTask = 10;

type Finished = Exclude<SeedReport, { kind: 'failed' }>;

export interface SeedRange {
  readonly from: number;
  readonly to: number;
}

export interface SeedsResult {
  readonly coverage: Coverage;
  /** The violation with the lowest seed among those found. */
  readonly violation: FoundViolation | undefined;
}

interface Observer {
  readonly interrupted: Promise<never>;
  readonly progress: (coverage: Coverage) => void;
  readonly shrinking: (notice: ShrinkNotice) => void;
}

/**
 * Runs seeds on all cores. After the first violation it finishes the tasks in flight, and reports the lowest violating
 * seed. Rejects if a run did too little to be meaningful, or if `interrupted` rejects.
 */
export async function simulateSeeds(
  system: string,
  { from, to }: SeedRange,
  options: PlanOptions,
  { interrupted, progress, shrinking }: Observer,
): Promise<SeedsResult> {
  const coverage = noCoverage();
  const violations: FoundViolation[] = [];
  let next = from;
  const nextTask = (): SeedTask | undefined => {
    if (next > to || violations.length > 0) return undefined;
    const first = next;
    next = Math.min(next + seedsPerTask, to + 1);
    return { system, from: first, to: next - 1, options };
  };
  const take = (report: Finished): void => {
    if (report.kind === 'violated') violations.push(report.violation);
    addCoverage(coverage, report.coverage);
    progress(coverage);
  };
  const count = Math.min(availableParallelism(), Math.ceil((to - from + 1) / seedsPerTask));
  const workers = Array.from({ length: count }, () => new Worker(workerFile));
  try {
    const work = Promise.all(workers.map((worker) => workOff(worker, nextTask, take, shrinking)));
    await Promise.race([interrupted, work]);
  } finally {
    await Promise.all(workers.map((worker) => worker.terminate()));
  }
  return { coverage, violation: violations.sort((a, b) => a.seed - b.seed)[0] };
}

/** Gives one thread task after task. Resolves when there is none left. */
function workOff(
  worker: Worker,
  nextTask: () => SeedTask | undefined,
  take: (report: Finished) => void,
  shrinking: Observer['shrinking'],
): Promise<void> {
  return new Promise((resolve, reject) => {
    const give = (): void => {
      const task = nextTask();
      if (task) worker.postMessage(task);
      else resolve();
    };
    worker.on('error', reject);
    worker.on('message', (report: SeedReport | ShrinkNotice) => {
      if (report.kind === 'shrinking') return shrinking(report);
      if (report.kind === 'failed') return reject(new SynodError('internal', report.message));
      take(report);
      give();
    });
    give();
  });
}
