import { parentPort } from 'node:worker_threads';
import { noCoverage, simulateSeedAsync, type Coverage, type PlanOptions, type Schedule } from '@synod/simulator';
import { reportOfFailure } from './seed-failure.js';
import { systemNamed } from './systems.js';

/** Some seeds, for one thread. */
export interface SeedTask {
  readonly system: string;
  readonly from: number;
  readonly to: number;
  readonly options: PlanOptions;
}

/** The result of a task: the coverage of its clean seeds, and its first violation or error. */
export type SeedReport =
  | { readonly kind: 'done'; readonly coverage: Coverage }
  | { readonly kind: 'violated'; readonly coverage: Coverage; readonly violation: FoundViolation }
  | { readonly kind: 'failed'; readonly message: string };

/** A violation as data. */
export interface FoundViolation {
  readonly seed: number;
  readonly what: string;
  /** Virtual ms from the start of the run. */
  readonly timeMs: number;
  /** The shortest schedule found that reproduces it. */
  readonly schedule: Schedule;
}

/** Runs the seeds in order, and stops at the first failure. */
export async function runSeeds({ system: name, from, to, options }: SeedTask): Promise<SeedReport> {
  const coverage = noCoverage();
  const system = systemNamed(name);
  try {
    for (let seed = from; seed <= to; seed++) await simulateSeedAsync(system, seed, options, coverage);
    return { kind: 'done', coverage };
  } catch (error) {
    return reportOfFailure(error, coverage);
  }
}

parentPort?.on('message', (task: SeedTask) => void runSeeds(task).then((report) => parentPort?.postMessage(report)));
