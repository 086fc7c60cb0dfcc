import type { NodeId, Time } from '@synod/kernel';
import { executing } from './execute.js';
import type { Flight } from './network.js';
import type { Schedule } from './schedule.js';
import type { SimulationControls } from './simulation.js';
import { atOnce, inTurns, type Steps } from './steps.js';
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

/** What one whole run leaves. */
interface Recording extends Pick<Tape<unknown>, 'trace' | 'violation'> {
  /** For each frame: the run's event count, and the number of trace lines that belong to the frame. */
  readonly marks: readonly { readonly events: number; readonly lines: number }[];
}

/** Thrown to end a run at the frame that is wanted. */
class Reached extends Error {}

/**
 * Steps through a run frame by frame, in either direction. It stores no states: because runs are deterministic, it
 * replays the schedule up to the requested frame.
 */
export class Tape<O> {
  readonly #system: System<O>;
  readonly #schedule: Schedule<O>;
  readonly #marks: Recording['marks'];
  /** The whole trace of the run. */
  readonly trace: readonly TraceEvent[];
  /** The numbers of the frames in which an operation, an answer or a fault begins or ends. */
  readonly landmarks: readonly number[];
  /** The violation that ended the run, if any. */
  readonly violation: Violation | undefined;

  /** As the constructor, for any system, also one with `isAsync`. */
  static async of<O>(system: System<O>, schedule: Schedule<O>): Promise<Tape<O>> {
    return new Tape(system, schedule, await inTurns(recording(system, schedule)));
  }

  /** @internal */
  constructor(system: System<O>, schedule: Schedule<O>, recorded: Recording);
  constructor(system: System<O>, schedule: Schedule<O>);
  constructor(system: System<O>, schedule: Schedule<O>, recorded = atOnce(recording(system, schedule))) {
    this.#system = system;
    this.#schedule = schedule;
    this.#marks = recorded.marks;
    this.trace = recorded.trace;
    this.violation = recorded.violation;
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
    return atOnce(this.#seeking(wanted));
  }

  /** As `frame`, for any system. */
  seek(wanted: number): Promise<Frame> {
    return inTurns(this.#seeking(wanted));
  }

  *#seeking(wanted: number): Steps<Frame> {
    const number = Math.min(Math.max(1, wanted), this.length);
    const { events, lines } = this.#marks[number - 1]!;
    let frame: Frame | undefined;
    yield* watching(this.#system, this.#schedule, (simulation, { system }) => {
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
}

function* recording<O>(system: System<O>, schedule: Schedule<O>): Steps<Recording> {
  const marks: Recording['marks'][number][] = [];
  let last: SimulationControls | undefined;
  let seen: number | undefined;
  const violation = yield* watching(system, schedule, (simulation, { linesBefore }) => {
    last = simulation;
    const { total } = simulation.trace;
    seen ??= linesBefore;
    if (total === seen) return;
    marks.push({ events: simulation.events, lines: total - seen });
    seen = total;
  });
  return { marks, trace: last?.trace.events ?? [], violation };
}

/** Runs a schedule, and calls `look` after each event from the moment at which the system is ready. */
function* watching<O>(
  system: System<O>,
  schedule: Schedule<O>,
  look: (simulation: SimulationControls, started: Started<O>) => void,
): Steps<Violation | undefined> {
  let running: Started<O> | undefined;
  const start: System<O>['start'] = (...given) => {
    const started = system.start(...given);
    running = { system: started, linesBefore: started.simulation.trace.total };
    return started;
  };
  try {
    yield* executing({ ...system, start }, schedule, {
      traceLimit: Number.MAX_SAFE_INTEGER,
      afterEvent: (simulation) => {
        if (running) look(simulation, running);
      },
    });
    return undefined;
  } catch (error) {
    if (!(error instanceof Violation)) throw error;
    return error.cause instanceof Reached ? undefined : error;
  }
}

function stateOf(node: NodeId, simulation: SimulationControls, system: RunningSystem): NodeState {
  const state = !simulation.isUp(node) ? 'down' : simulation.isPaused(node) ? 'paused' : 'up';
  return { node, state, disk: system.describe(node) };
}
