// Runs are written once, as generators, for systems that are synchronous and for those that await promises.
import { nextTick } from 'node:process';
import { invariant } from '@synod/kernel';

/** Work that yields wherever the promises of the system under test must get their turn. */
export type Steps<T> = Generator<undefined, T, undefined>;

export function atOnce<T>(steps: Steps<T>): T {
  const step = steps.next();
  invariant(step.done, 'a system that awaits promises is run by `simulateSeedAsync` or `Tape.of`');
  return step.value;
}

/** A tick that a microtask asks for runs once no microtask is left, so the promises settle in a fixed order. */
export async function inTurns<T>(steps: Steps<T>): Promise<T> {
  await Promise.resolve();
  for (;;) {
    const step = steps.next();
    if (step.done) return step.value;
    await new Promise((resolve) => nextTick(resolve));
  }
}
