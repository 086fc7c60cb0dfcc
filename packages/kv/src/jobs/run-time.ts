// Decides which of two runs is newer. Workers and `synod kv jobs --check` use the same rule, so that running an old
// tick late neither hides the failure of the latest tick nor counts as a recent success.
import { tickInId } from './schedule/ticks.js';

interface TimedRun {
  readonly id?: string | undefined;
  readonly queuedAt: number;
}

/** The time at which a run was queued, or the scheduled time (tick) that its id names, if that is earlier. */
export function timeOfRun({ id, queuedAt }: TimedRun): number {
  return Math.min(tickInId(id) ?? Infinity, queuedAt);
}

/**
 * Whether `run` replaces `last` as the newest run. If the time of `last` is in the future, it comes from a wrong clock,
 * and any run replaces it.
 */
export function supersedes(run: TimedRun, last: TimedRun, now: number): boolean {
  return timeOfRun(run) >= timeOfRun(last) || timeOfRun(last) > now;
}
