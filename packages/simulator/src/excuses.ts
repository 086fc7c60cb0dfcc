// An excuse is a check that a run leaves out because of its faults. Without a ceiling, a system that does nothing could
// pass by being excused every time.
import type { Coverage } from './coverage.js';
import type { Ceiling, PlanOptions, System } from './system.js';

/** A run counts an excuse among its answers, under a name that begins like this. */
const prefix = 'excused: ';

/** In fewer seeds, chance decides the ratios. */
const seedsToJudge = 100;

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
    const allowed = Math.floor(ceiling.atMost * baseOf(ceiling, coverage));
    if (appliesCeilings && count > allowed) complaints.push(`"${reason}" ${count} times, of at most ${allowed}`);
  }
  return complaints;
}

function baseOf({ per }: Ceiling, { seeds, operations, answers }: Coverage): number {
  if (per === 'seed') return seeds;
  if (per === 'operation') return operations;
  return per.reduce((sum, answer) => sum + (answers[answer] ?? 0), 0);
}
