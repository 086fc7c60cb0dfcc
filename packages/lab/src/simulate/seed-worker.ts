import { parentPort } from 'node:worker_threads';
import {
  noCoverage,
  simulateSeedAsync,
  type PlanOptions,
  type SimulateOptions,
  type Violation,
} from '@synod/simulator';
import { reportOfFailure, type SeedReport, type ShrinkNotice } from './seed-report.js';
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

function announceShrinking({ seed, what }: Violation): void {
  const notice: ShrinkNotice = { kind: 'shrinking', seed, what };
  parentPort?.postMessage(notice);
}

async function serve(task: SeedTask): Promise<void> {
  const options: SimulateOptions = { ...task.options, onShrink: announceShrinking };
  const report = await runSeeds({ ...task, options });
  parentPort?.postMessage(report);
}

parentPort?.on('message', (task: SeedTask) => void serve(task));
