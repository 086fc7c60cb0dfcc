// Which of two runs is the newer one. Workers and `synod kv jobs --check` use the same rule, so that making up an older night
// neither hides the failure of the latest night nor counts as a recent success.
import { tickInId } from './schedule/ticks.js';

interface TimedRun {
  readonly id?: string | undefined;
  readonly queuedAt: number;
}

/** A run's time is its tick, or when it was queued if that is earlier or its id is no tick. */
export function timeOfRun({ id, queuedAt }: TimedRun): number {
  return Math.min(tickInId(id) ?? Infinity, queuedAt);
}

/** Whether `run` takes the place of `last` as the newest. A time in the future comes from a wrong clock, and keeps no place. */
export function supersedes(run: TimedRun, last: TimedRun, now: number): boolean {
  return timeOfRun(run) >= timeOfRun(last) || timeOfRun(last) > now;
}
