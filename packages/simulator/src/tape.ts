import type { NodeId, Time } from '@synod/kernel';
import { execute } from './execute.js';
import type { Flight } from './network.js';
import type { Schedule } from './schedule.js';
import type { SimulationControls } from './simulation.js';
import type { RunningSystem, System } from './system.js';
import type { TraceEvent, TraceKind } from './trace.js';
import { Violation } from './violation.js';

/** The state of a run after one traced event. */
export interface Frame {
  /** The frame number, starting at 1. */
  readonly number: number;
  readonly time: Time;
  /** The event's lines in the trace. */
  readonly lines: readonly string[];
  readonly nodes: readonly NodeState[];
  /** The messages in flight, in the order in which they were sent. */
  readonly inFlight: readonly Flight[];
}

export interface NodeState {
  readonly node: NodeId;
  readonly state: 'up' | 'paused' | 'down';
  /** What its disk holds. */
  readonly disk: readonly string[];
}

/** A system that is ready, and how many lines its start left in the trace. */
interface Started<O> {
  readonly system: RunningSystem<O>;
  readonly linesBefore: number;
}

const landmarkKinds: ReadonlySet<TraceKind> = new Set([
  'invoke',
  'answer',
  'fault',
  'fault-end',
  'crash',
  'restart',
  'fatal',
] as const);

/** Thrown to end a run at the frame that is wanted. */
class Reached extends Error {}

/**
 * Steps through a run frame by frame, in either direction. It stores no states: because runs are deterministic, it
 * replays the schedule up to the requested frame.
 */
export class Tape<O> {
  readonly #system: System<O>;
  readonly #schedule: Schedule<O>;
  /** Of each frame: how many events the run had had, and which lines of the trace are its own. */
  readonly #marks: { readonly events: number; readonly lines: number }[] = [];
  /** The whole trace of the run. */
  readonly trace: readonly TraceEvent[];
  /** The numbers of the frames in which an operation, an answer or a fault begins or ends. */
  readonly landmarks: readonly number[];
  /** The violation that ended the run, if any. */
  readonly violation: Violation | undefined;

  constructor(system: System<O>, schedule: Schedule<O>) {
    this.#system = system;
    this.#schedule = schedule;
    let last: SimulationControls | undefined;
    let seen: number | undefined;
    this.violation = this.#run((simulation, { linesBefore }) => {
      last = simulation;
      const { total } = simulation.trace;
      seen ??= linesBefore;
      if (total === seen) return;
      this.#marks.push({ events: simulation.events, lines: total - seen });
      seen = total;
    });
    this.trace = last?.trace.events ?? [];
    let end = this.trace.length - this.#marks.reduce((sum, { lines }) => sum + lines, 0);
    this.landmarks = this.#marks.flatMap(({ lines }, i) => {
      const own = this.trace.slice(end, (end += lines));
      return own.some(({ kind }) => landmarkKinds.has(kind)) ? [i + 1] : [];
    });
  }

  /** How many frames there are. */
  get length(): number {
    return this.#marks.length;
  }

  /** Returns the frame with this number, clamped to the range from 1 to `length`. */
  frame(wanted: number): Frame {
    const number = Math.min(Math.max(1, wanted), this.length);
    const { events, lines } = this.#marks[number - 1]!;
    let frame: Frame | undefined;
    this.#run((simulation, { system }) => {
      if (simulation.events < events) return;
      frame = {
        number,
        time: simulation.now,
        lines: simulation.trace.tail(lines).split('\n'),
        nodes: simulation.nodes.map((node) => stateOf(node, simulation, system)),
        inFlight: simulation.inFlight,
      };
      throw new Reached();
    });
    return frame!;
  }

  /** Runs it again; looks from the moment on at which the system takes part. */
  #run(look: (simulation: SimulationControls, started: Started<O>) => void): Violation | undefined {
    let running: Started<O> | undefined;
    const system: System<O> = {
      ...this.#system,
      start: (schedule, probe) => {
        const started = this.#system.start(schedule, probe);
        running = { system: started, linesBefore: started.simulation.trace.total };
        return started;
      },
    };
    try {
      execute(system, this.#schedule, {
        traceLimit: Number.MAX_SAFE_INTEGER,
        afterEvent: (simulation) => running && look(simulation, running),
      });
      return undefined;
    } catch (error) {
      if (!(error instanceof Violation)) throw error;
      return error.cause instanceof Reached ? undefined : error;
    }
  }
}

function stateOf(node: NodeId, simulation: SimulationControls, system: RunningSystem): NodeState {
  const state = !simulation.isUp(node) ? 'down' : simulation.isPaused(node) ? 'paused' : 'up';
  return { node, state, disk: system.describe(node) };
}
