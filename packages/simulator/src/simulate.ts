import { cover, least, missing, noCoverage, shortfall, type Coverage, type Least } from './coverage.js';
import { overusedExcuses } from './excuses.js';
import { executing } from './execute.js';
import { shrinking } from './shrink.js';
import { atOnce, inTurns, type Steps } from './steps.js';
import type { PlanOptions, System } from './system.js';
import { Violation } from './violation.js';

/** Options of {@link simulate} and {@link simulateSeed}. */
export interface SimulateOptions extends PlanOptions {
  /** The minimum that each run must do. Default: 30,000 virtual ms, 200 operations and 5 faults. */
  readonly least?: Partial<Least>;
  /** @internal Called before the schedule of a violation is shrunk, which can take minutes. */
  readonly onShrink?: (violation: Violation) => void;
}

interface SeedRange {
  /** The first seed. */
  readonly from: number;
  /** The last seed, inclusive. */
  readonly to: number;
  /**
   * Requires every fault, crash point, message type and answer to occur in at least one run. Default true; turn it off
   * for a small range.
   */
  readonly complete?: boolean;
}

/**
 * Runs a system under the random faults and operations of each seed in a range.
 *
 * @param system - The system under test.
 * @returns What occurred in all runs together.
 * @throws {@link Violation} for the first run that fails, with the shortest schedule found for it.
 * @throws Error if a run did less than `least`, if a fault, crash point, message type or answer never occurred, or if
 *   the runs left out too many checks because of their faults.
 *
 * @example
 * ```ts
 * import { ledgerSystem } from '@synod/ledger/simulation';
 * import { simulate } from '@synod/simulator';
 *
 * const coverage = simulate(ledgerSystem, { from: 1, to: 3, complete: false });
 * console.log(coverage);
 * ```
 */
export function simulate<O>(
  system: System<O>,
  { from, to, complete = true, ...options }: SimulateOptions & SeedRange,
): Coverage {
  const coverage = noCoverage();
  for (let seed = from; seed <= to; seed++) simulateSeed(system, seed, options, coverage);
  const left = complete ? missing(coverage, system, options.faults) : [];
  if (left.length > 0) throw new Error(`not covered by seeds ${from} to ${to}: ${left.join(', ')}`);
  const overused = overusedExcuses(coverage, system, options);
  if (overused.length > 0) throw new Error(`seeds ${from} to ${to} are excused too often: ${overused.join(', ')}`);
  return coverage;
}

/**
 * Runs one seed and adds what occurred to `coverage`.
 *
 * @throws {@link Violation} with the shortest schedule found, or an Error if the run did less than `least`.
 */
export function simulateSeed<O>(system: System<O>, seed: number, options: SimulateOptions, coverage: Coverage): void {
  atOnce(simulating(system, seed, options, coverage));
}

/** As {@link simulateSeed}, for any system, also one with `isAsync`. */
export function simulateSeedAsync<O>(
  system: System<O>,
  seed: number,
  options: SimulateOptions,
  coverage: Coverage,
): Promise<void> {
  return inTurns(simulating(system, seed, options, coverage));
}

function* simulating<O>(
  system: System<O>,
  seed: number,
  { least: wanted, onShrink, ...options }: SimulateOptions,
  coverage: Coverage,
): Steps<void> {
  try {
    const evidence = yield* executing(system, system.plan(seed, options), { traceLimit: 500 });
    const complaint = shortfall(evidence, options, { ...least, ...wanted });
    if (complaint) throw new Error(`seed ${seed} has too little coverage: ${complaint}`);
    cover(coverage, evidence);
  } catch (error) {
    if (!(error instanceof Violation)) throw error;
    onShrink?.(error);
    const shrunk = yield* shrinking(system, error);
    throw shrunk.violation;
  }
}
