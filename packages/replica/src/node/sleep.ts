import type { Clock } from '@synod/kernel';

/** Resolves when `ms` milliseconds have passed on the clock. */
export function sleep(clock: Clock, ms: number): Promise<void> {
  return new Promise((resolve) => clock.at(clock.now() + ms, resolve));
}
