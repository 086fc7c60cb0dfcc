import { Violation, type Coverage, type Schedule } from '@synod/simulator';

/** The result of a task: the coverage of its clean seeds, and its first violation or error. */
export type SeedReport =
  | { readonly kind: 'done'; readonly coverage: Coverage }
  | { readonly kind: 'violated'; readonly coverage: Coverage; readonly violation: FoundViolation }
  | { readonly kind: 'failed'; readonly message: string };

/** What a thread sends when it has found a violation, and begins to shrink its schedule. The report follows. */
export interface ShrinkNotice {
  readonly kind: 'shrinking';
  readonly seed: number;
  readonly what: string;
}

/** A violation as data. */
export interface FoundViolation {
  readonly seed: number;
  readonly what: string;
  /** Virtual ms from the start of the run. */
  readonly timeMs: number;
  /** The shortest schedule found that reproduces it. */
  readonly schedule: Schedule;
}

/** Turns what a seed has thrown into data that can pass between threads. `coverage` is that of the seeds before it. */
export function reportOfFailure(error: unknown, coverage: Coverage): SeedReport {
  if (!(error instanceof Violation)) return { kind: 'failed', message: (error as Error).message };
  const { seed, what, time: timeMs, schedule } = error;
  return { kind: 'violated', coverage, violation: { seed, what, timeMs, schedule: schedule! } };
}
