// The released entry point `@synod/cli/seed-worker`.
import '@synod/lab/seed-worker';
import { reportOfFailure, systemNamed, type SeedReport, type SeedTask } from '@synod/lab/internal/simulate';
import { noCoverage, simulateSeed } from '@synod/simulator';

export type { FoundViolation, SeedReport, SeedTask } from '@synod/lab/internal/simulate';

/**
 * Runs the seeds in order, and stops at the first failure. It is synchronous, as it was released. For an asynchronous
 * system, such as `kv`, use `runSeeds` of `@synod/lab/seed-worker`.
 */
export function runSeeds({ system: name, from, to, options }: SeedTask): SeedReport {
  const coverage = noCoverage();
  const system = systemNamed(name);
  try {
    for (let seed = from; seed <= to; seed++) simulateSeed(system, seed, options, coverage);
    return { kind: 'done', coverage };
  } catch (error) {
    return reportOfFailure(error, coverage);
  }
}
