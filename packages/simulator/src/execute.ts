import { scheduleFaults } from './run-under-faults.js';
import type { Counts } from './recorder.js';
import type { Schedule } from './schedule.js';
import type { Probe, SimulationControls } from './simulation.js';
import { atOnce, type Steps } from './steps.js';
import type { System } from './system.js';
import { Violation } from './violation.js';

/** What happened in a run. */
export interface Evidence {
  readonly seed: number;
  /** Virtual ms from the start of the nodes to rest. */
  readonly simulatedMs: number;
  readonly events: number;
  /** Operations that were begun. */
  readonly operations: number;
  readonly answers: Readonly<Record<string, number>>;
  readonly counts: Counts;
}

/**
 * Runs a schedule: starts the system, runs the operations under the faults, then lets it heal and settle. The same
 * schedule gives the same run, byte for byte.
 *
 * @throws {@link Violation}, with the schedule attached.
 */
export function execute<O>(system: System<O>, schedule: Schedule<O>, probe?: Probe): Evidence {
  return atOnce(executing(system, schedule, probe));
}

/** Runs a schedule and returns the violation it leads to, if it does. */
export function violationOf<O>(system: System<O>, schedule: Schedule<O>): Violation | undefined {
  return atOnce(findingViolation(system, schedule));
}

export function* executing<O>(system: System<O>, schedule: Schedule<O>, probe?: Probe): Steps<Evidence> {
  const running = system.start(schedule, probe);
  const { simulation } = running;
  let operations = 0;
  try {
    for (const operation of schedule.operations) {
      simulation.after(operation.at, () => {
        if (running.operate(operation)) operations++;
      });
    }
    const endFaults = scheduleFaults(simulation, schedule.faults, (fault) => running.allows(fault));
    if (system.isAsync)
      yield* until(simulation, new Promise<void>((resolve) => simulation.after(schedule.forMs, resolve)));
    else simulation.run({ for: schedule.forMs });
    endFaults();
    const settled = running.settle();
    if (system.isAsync) yield* until(simulation, Promise.resolve(settled));
  } catch (error) {
    const violation = error instanceof Violation ? error : simulation.violation((error as Error).message, error);
    throw violation.in(schedule);
  }
  const { now, events, counts } = simulation;
  return { seed: schedule.seed, simulatedMs: now, events, operations, answers: running.answers, counts };
}

export function* findingViolation<O>(system: System<O>, schedule: Schedule<O>): Steps<Violation | undefined> {
  try {
    yield* executing(system, schedule);
    return undefined;
  } catch (error) {
    if (error instanceof Violation) return error;
    throw error;
  }
}

/** Runs one event at a time until the promise has settled, and throws what it rejects with. */
function* until(simulation: SimulationControls, promise: Promise<unknown>): Steps<void> {
  let isSettled = false;
  promise.then(
    () => (isSettled = true),
    (error: Error) => simulation.violation(error.message, error),
  );
  do {
    const { events } = simulation;
    simulation.runUntil(() => simulation.events > events, { within: Infinity });
    yield;
  } while (!isSettled);
  simulation.run({ for: 0 }); // throws a violation that the last turn has found
}
