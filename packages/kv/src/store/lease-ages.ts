// Adds the time that `age` commands report to the leases.
//
// Each such command concerns every lease, and the log gets one a minute or more, even while nobody writes. A replay therefore
// collects them and visits each lease once. Otherwise a start would take the number of leases times the age of the log.
import type { Lease } from './lease.js';

/** So much time has passed since the command with the index `since`. */
export interface Interval {
  readonly since: number;
  readonly ms: number;
}

/**
 * Adds to each lease the intervals that began after its renewal. The one in which it was renewed is skipped, because the time
 * of the renewal is unknown. `intervals` are in the order of the log.
 */
export function addAges(leases: Iterable<Lease>, intervals: readonly Interval[]): void {
  let totalMs = 0;
  const msBefore = [0];
  for (const { ms } of intervals) {
    totalMs += ms;
    msBefore.push(totalMs);
  }
  for (const lease of leases) lease.ageMs! += totalMs - msBefore[countBegunBy(intervals, lease.renewal)]!;
}

/** How many of the intervals began at or before an index. */
function countBegunBy(intervals: readonly Interval[], index: number): number {
  let low = 0;
  let high = intervals.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (intervals[middle]!.since <= index) low = middle + 1;
    else high = middle;
  }
  return low;
}
