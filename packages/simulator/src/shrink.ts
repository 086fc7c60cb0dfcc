import { findingViolation } from './execute.js';
import type { Schedule } from './schedule.js';
import { atOnce, type Steps } from './steps.js';
import type { System } from './system.js';
import type { Violation } from './violation.js';

/** The result of {@link shrink}. */
export interface Shrunk {
  /** The violation of the shortest schedule found, with that schedule attached. */
  readonly violation: Violation;
  /** How many runs were made. */
  readonly runs: number;
}

/**
 * Looks for a shorter schedule that leads to a violation like this one, by leaving out faults and operations: delta
 * debugging, Zeller and Hildebrandt, *Simplifying and Isolating Failure-Inducing Input*, 2002. Of what is left no single
 * item can be left out, unless the bound of runs came first.
 */
export function shrink<O>(system: System<O>, violation: Violation, { runs }: { readonly runs?: number } = {}): Shrunk {
  return atOnce(shrinking(system, violation, runs));
}

export function* shrinking<O>(system: System<O>, violation: Violation, mostRuns = 500): Steps<Shrunk> {
  let shortest = violation;
  let runs = 0;
  function* isViolated(schedule: Schedule<O>): Steps<boolean> {
    if (runs >= mostRuns) return false;
    runs++;
    const found = yield* findingViolation(system, schedule);
    if (!found?.isLike(violation)) return false;
    shortest = found;
    return true;
  }
  const current = (): Schedule<O> => shortest.schedule as Schedule<O>;
  for (let before = Infinity; sizeOf(current()) < before;) {
    before = sizeOf(current());
    yield* isViolated(upTo(shortest.time, current()));
    yield* minimise(current().faults, (faults) => isViolated({ ...current(), faults }));
    yield* minimise(current().operations, (operations) => isViolated({ ...current(), operations }));
  }
  return { violation: shortest, runs };
}

/** Leaves out parts of a list as long as `holds` says yes: halves, quarters, …, single items. */
export function* minimise<T>(items: readonly T[], holds: (items: readonly T[]) => Steps<boolean>): Steps<void> {
  let left = items;
  for (let size = left.length; size >= 1; size = Math.floor(size / 2)) {
    for (let from = 0; from < left.length;) {
      const shorter = [...left.slice(0, from), ...left.slice(from + size)];
      if (yield* holds(shorter)) left = shorter;
      else from += size;
    }
  }
}

/** Nothing after the violation can have led to it. */
function upTo<O>(time: number, schedule: Schedule<O>): Schedule<O> {
  const isBefore = ({ at }: { readonly at: number }): boolean => at <= time;
  return {
    ...schedule,
    forMs: Math.min(schedule.forMs, Math.ceil(time)),
    faults: schedule.faults.filter(isBefore),
    operations: schedule.operations.filter(isBefore),
  };
}

function sizeOf({ faults, operations }: Schedule): number {
  return faults.length + operations.length;
}
