import { parentPort } from 'node:worker_threads';
import { noCoverage, simulateSeedAsync, type PlanOptions } from '@synod/simulator';
import { reportOfFailure, type SeedReport } from './seed-report.js';
import { systemNamed } from './systems.js';

export type { FoundViolation, SeedReport } from './seed-report.js';

/** Some seeds, for one thread. */
export interface SeedTask {
  readonly system: string;
  readonly from: number;
  readonly to: number;
  readonly options: PlanOptions;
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
