// Shortens the steps that lead to a failure, for the searches whose steps have no times.
import { minimise } from '../src/shrink.js';
import { atOnce, type Steps } from '../src/steps.js';

/** A list of steps that ends in a failure. */
export interface Failure<Step> {
  readonly steps: readonly Step[];
  readonly reason: string;
}

/**
 * Leaves out steps for as long as a like failure remains.
 *
 * @param replay - Runs steps from the beginning. Its failure may leave out those that it did not take.
 */
export function shrinkSteps<Step, Found extends Failure<Step>>(
  failure: Found & Failure<Step>,
  replay: (steps: readonly Step[]) => Found | undefined,
): Found {
  let shortest: Found = failure;
  function* failsAlike(steps: readonly Step[]): Steps<boolean> {
    const found = replay(steps);
    if (!found || wordingOf(found) !== wordingOf(failure)) return false;
    shortest = found;
    return true;
  }
  let lengthBefore: number;
  do {
    lengthBefore = shortest.steps.length;
    atOnce(minimise(shortest.steps, failsAlike));
  } while (shortest.steps.length < lengthBefore);
  return shortest;
}

export function numbered(lines: readonly string[]): string {
  return lines.map((line, i) => `${String(i + 1).padStart(3)}. ${line}`).join('\n');
}

/** The first line without its numbers and the names of servers and disks, which change as steps are left out. */
function wordingOf({ reason }: Failure<unknown>): string {
  return reason.split('\n')[0]!.replaceAll(/\b[\da-f]{16}\b|\b[A-Z]\b|\d+/g, '#');
}
