import { Violation, type Coverage } from '@synod/simulator';
import type { SeedReport } from './seed-worker.js';

/** Turns what a seed has thrown into data that can pass between threads. `coverage` is that of the seeds before it. */
export function reportOfFailure(error: unknown, coverage: Coverage): SeedReport {
  if (!(error instanceof Violation)) return { kind: 'failed', message: (error as Error).message };
  const { seed, what, time: timeMs, schedule } = error;
  return { kind: 'violated', coverage, violation: { seed, what, timeMs, schedule: schedule! } };
}
