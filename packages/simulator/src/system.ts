import type { NodeId } from '@synod/kernel';
import type { Fault, FaultKind } from './fault.js';
import type { Schedule } from './schedule.js';
import type { Probe, SimulationControls } from './simulation.js';

/**
 * A system under test: how to generate a schedule from a seed, and how to run one. The package's README has a complete
 * implementation.
 *
 * @typeParam O - An operation of the workload, as plain JSON data.
 *
 * @example Replay one seed of an existing system.
 * ```ts
 * import { ledgerSystem } from '@synod/ledger/simulation';
 * import { execute } from '@synod/simulator';
 *
 * const schedule = ledgerSystem.plan(42, { nodes: 3, faults: ['crash', 'partition'] });
 * console.log(execute(ledgerSystem, schedule).answers);
 * ```
 */
export interface System<O = unknown> {
  /** Identifies the system in schedules. */
  readonly name: string;
  /** The faults under which it keeps its guarantees, in any combination that {@link RunningSystem.allows} permits. */
  readonly survives: readonly FaultKind[];
  /** The `type` of every operation. */
  readonly operations: readonly string[];
  /** The `type` of every message between nodes. */
  readonly messages: readonly string[];
  /** Every way an operation can end, as counted in {@link RunningSystem.answers}. */
  readonly answers: readonly string[];
  /** @internal How often each excuse may be used, by its reason. */
  readonly ceilings?: Readonly<Record<string, Ceiling>>;
  /** Its code awaits promises, but no real timer or IO. Run it with `simulateSeedAsync`, and step with `Tape.of`. */
  readonly isAsync?: boolean;
  /** Summarises a message in a few words. */
  subjectOf(message: unknown): string;
  /** Generates the schedule for a seed. */
  plan(seed: number, options?: PlanOptions): Schedule<O>;
  /** Builds and starts the system. Returns once all nodes are ready. */
  start(schedule: Schedule<O>, probe?: Probe): RunningSystem<O>;
}

/** @internal How often a range of seeds may use one excuse. */
export interface Ceiling {
  /** The greatest ratio of its count to that of `per`, in a long range. A short range gets a margin for chance. */
  readonly atMost: number;
  /** The seeds, the operations, or the sum of these answers. */
  readonly per: 'seed' | 'operation' | readonly string[];
  /** If only one seed in so many causes most of the excuses, a short range needs a wider margin. Default 1. */
  readonly oneSeedIn?: number;
}

/** Options for generating a schedule. */
export interface PlanOptions {
  /** The number of nodes. By default the seed selects 3, 4 or 5. */
  readonly nodes?: number;
  /** The kinds of faults to draw from. Default: all that the system survives. */
  readonly faults?: readonly FaultKind[];
  /** How long operations and faults continue, in virtual ms. Default 30,000. */
  readonly forMs?: number;
}

/** A system during a run. It throws as soon as one of its guarantees is violated. */
export interface RunningSystem<O = unknown> {
  readonly simulation: SimulationControls;
  /** The number of finished operations, by how they ended. */
  readonly answers: Readonly<Record<string, number>>;
  /** Whether this fault may happen now. */
  allows(fault: Fault): boolean;
  /** Starts a client operation. Returns false if it could not, because its node is down. */
  operate(operation: O): boolean;
  /**
   * Called after the last fault has ended. Runs until the system is idle, then checks the final state.
   * A system with `isAsync` returns a promise instead, and the simulation runs until that settles.
   */
  settle(): unknown;
  /** Describes the contents of a node's disk in readable lines. */
  describe(node: NodeId): readonly string[];
}
