// An excuse is a check that a run leaves out because of its faults. Without a ceiling, a system that does nothing could
// pass by being excused every time.
import type { Coverage } from './coverage.js';
import type { Ceiling, PlanOptions, System } from './system.js';

/** A run counts an excuse among its answers, under a name that begins like this. */
const prefix = 'excused: ';

/** In fewer seeds, chance decides the ratios. */
const seedsToJudge = 100;

/** From this many seeds on, a ceiling applies without a margin for chance. */
const seedsWithoutMargin = 1000;

/** Counts one use of an excuse. `reason` is its key in `System.ceilings`. */
export function countExcuse(answers: Partial<Record<string, number>>, reason: string): void {
  const name = prefix + reason;
  answers[name] = (answers[name] ?? 0) + 1;
}

/** Describes each excuse that has no ceiling, or exceeds it. The ceilings hold for the schedules that a system plans by default. */
export function overusedExcuses(coverage: Coverage, system: System, options: PlanOptions = {}): string[] {
  const isDefaultPlan = options.nodes === undefined && options.faults === undefined && options.forMs === undefined;
  const appliesCeilings = isDefaultPlan && coverage.seeds >= seedsToJudge;
  const complaints: string[] = [];
  for (const [name, count] of Object.entries(coverage.answers)) {
    if (!name.startsWith(prefix)) continue;
    const reason = name.slice(prefix.length);
    const ceiling = system.ceilings?.[reason];
    if (!ceiling) {
      complaints.push(`"${reason}" has no ceiling`);
      continue;
    }
    const allowed = allowedBy(ceiling, coverage);
    if (appliesCeilings && count > allowed) complaints.push(`"${reason}" ${count} times, of at most ${allowed}`);
  }
  return complaints;
}

/**
 * How many excuses a ceiling allows. A short range gets a margin of three standard deviations, but never more excuses
 * than `seedsWithoutMargin` seeds would get.
 */
function allowedBy(ceiling: Ceiling, coverage: Coverage): number {
  const { seeds } = coverage;
  const share = ceiling.atMost * baseOf(ceiling, coverage);
  if (seeds >= seedsWithoutMargin || share === 0) return Math.floor(share);
  // One fault can excuse many calls of its run, so a range has at most one independent event for each seed.
  const independentEvents = Math.min(share, seeds / (ceiling.oneSeedIn ?? 1));
  const deviation = share / Math.sqrt(independentEvents);
  const shareOfLongRange = (share * seedsWithoutMargin) / seeds;
  return Math.floor(Math.min(share + 3 * deviation, shareOfLongRange));
}

function baseOf({ per }: Ceiling, { seeds, operations, answers }: Coverage): number {
  if (per === 'seed') return seeds;
  if (per === 'operation') return operations;
  return per.reduce((sum, answer) => sum + (answers[answer] ?? 0), 0);
}
