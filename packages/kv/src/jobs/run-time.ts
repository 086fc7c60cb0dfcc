// Decides which of two runs is newer. Workers and `synod kv jobs --check` use the same rule, so that running an old
// tick late neither hides the failure of the latest tick nor counts as a recent success.
import { tickInId } from './schedule/ticks.js';

interface TimedRun {
  readonly id?: string | undefined;
  readonly queuedAt: number;
}

/** An ISO 8601 time with a zone. Without a zone, hosts in different zones would order the runs differently. */
const isoTime = /^\d{4}-\d\d-\d\d[T ]\d\d:\d\d(?::\d\d(?:\.\d+)?)?(?:Z|[+-]\d\d:?\d\d)$/i;

/**
 * The time that an id names, for ordering runs. Other schedulers spell their ticks in many ways, such as
 * `2027-01-01T06:00:00Z`. The scheduler itself uses `tickInId`, because only its own spelling is the run of its tick.
 */
export function timeInId(id: string | undefined): number | undefined {
  if (id === undefined || !isoTime.test(id)) return tickInId(id);
  // oxlint-disable-next-line no-restricted-globals -- it reads no clock
  const time = Date.parse(id);
  return Number.isNaN(time) ? undefined : time;
}

/** The time at which a run was queued, or the scheduled time (tick) that its id names, if that is earlier. */
export function timeOfRun({ id, queuedAt }: TimedRun): number {
  return Math.min(timeInId(id) ?? Infinity, queuedAt);
}

/**
 * Whether `run` replaces `last` as the newest run. If the time of `last` is in the future, it comes from a wrong clock,
 * and any run replaces it.
 */
export function supersedes(run: TimedRun, last: TimedRun, now: number): boolean {
  return timeOfRun(run) >= timeOfRun(last) || timeOfRun(last) > now;
}
