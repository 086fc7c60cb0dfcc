import { endOf, type Instant, type Operation } from './operation.js';
import type { ValueGroup } from './value-groups.js';

/**
 * When a value must have been in the register, judging by some of its operations: after the first of them ended and
 * until the last of them began (Gibbons and Korach 1997: a *forward* zone; if nothing ended before all had begun, a
 * *backward* one, which can be squeezed to an instant between `lastStart` and `firstEnd`).
 */
export interface Zone {
  readonly value: ValueGroup['value'];
  readonly firstEnd: Instant;
  readonly lastStart: Instant;
  readonly operations: readonly Operation[];
}

/** The zone of operations on one value. What an initial value's write would be ended before everything. */
export function makeZone(value: ValueGroup['value'], operations: readonly Operation[], initial: boolean): Zone {
  let firstEnd: Instant = initial ? -Infinity : Infinity;
  let lastStart: Instant = -Infinity;
  for (const operation of operations) {
    if (endOf(operation) < firstEnd) firstEnd = endOf(operation);
    if (operation.start > lastStart) lastStart = operation.start;
  }
  return { value, firstEnd, lastStart, operations };
}

/**
 * Finds a zone of `left` and one of `right`, of different values, each of which would have to stand before the other;
 * in n log n.
 *
 * With unique writes, a history is linearizable exactly if no read ends before its write begins and no two zones of
 * whole values conflict so. A must stand before B if an operation of A precedes one of B: A.firstEnd < B.lastStart.
 * (Gibbons and Korach: forward zones do not overlap, and no backward zone lies inside a forward one; that is the same.)
 *
 * Pairs are enough, longer circles need not be looked for. Let A → B → C → … → A be one, A the value of least firstEnd.
 * Then A.firstEnd is below each lastStart in the circle, so A → Z too for the last value Z, and Z → A closes a pair.
 *
 * "Strictly inside" matters, equal times must not conflict: write 1 over [0,2], write 2 over [2,4] and a read of 1 over
 * [4,5] is linearizable as write 2, write 1, read 1, since 2 did not begin after 1 ended, nor the read after 2 ended.
 */
export function findConflict(left: readonly Zone[], right: readonly Zone[]): [Zone, Zone] | undefined {
  const sorted = right.toSorted((a, b) => (a.lastStart < b.lastStart ? -1 : a.lastStart > b.lastStart ? 1 : 0));
  const earliest = earliestOfSuffixes(sorted);
  for (const zone of left) {
    // Of all zones that this one must precede, the one that ended first is the likeliest to precede this one.
    const best = earliest[firstStartedAfter(sorted, zone.firstEnd)];
    const candidate = best?.first.value === zone.value ? best.second : best?.first;
    if (candidate && candidate.firstEnd < zone.lastStart) return [zone, candidate];
  }
  return undefined;
}

/**
 * The zone with the least `firstEnd`, and the least among those of other values, because a value cannot conflict with
 * itself.
 */
interface Earliest {
  readonly first: Zone;
  readonly second: Zone | undefined;
}

/** The last suffix is empty. */
function earliestOfSuffixes(zones: readonly Zone[]): (Earliest | undefined)[] {
  const suffixes = new Array<Earliest | undefined>(zones.length + 1).fill(undefined);
  for (let i = zones.length - 1; i >= 0; i--) suffixes[i] = withZone(suffixes[i + 1], zones[i]!);
  return suffixes;
}

function withZone(best: Earliest | undefined, zone: Zone): Earliest {
  if (!best) return { first: zone, second: undefined };
  const { first, second } = best;
  if (zone.firstEnd < first.firstEnd) return { first: zone, second: zone.value === first.value ? second : first };
  if (zone.value === first.value || (second && zone.firstEnd >= second.firstEnd)) return best;
  return { first, second: zone };
}

/** The first index from which on `lastStart`, by which they are sorted, is after `time`. */
function firstStartedAfter(zones: readonly Zone[], time: Instant): number {
  let low = 0;
  let high = zones.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (zones[middle]!.lastStart > time) high = middle;
    else low = middle + 1;
  }
  return low;
}
