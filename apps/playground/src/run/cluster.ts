import { SynodError } from '@synod/kernel';
import type { Machine, MachineDefinition, NodeId, Observer, Output, Protocol, Time } from '@synod/kernel';
import { nodesUpTo, Simulation } from '@synod/simulator';
import { Checks } from './checks.js';
import { Clients } from './clients.js';
import { corrected } from './corrections.js';
import { Faults } from './faults.js';
import { MessageLog } from './message-log.js';
import { Recording } from './recording.js';
import type { DiskView, Frame, Incident, ServerView } from './records.js';
import { withRulesOff } from './rules.js';
import { isInterference, isRequest, startTime, type Action, type Setup } from './script.js';
import type { Host, Process, System } from './system.js';
import { Tasks } from './tasks.js';
import { longestTravelMs } from './track.js';

/** Slow enough to see a write, and fast enough that no timeout of a protocol fires without a fault. */
const conditions = {
  // Without an order on each link, no two messages arrive at the same moment, and each is a step of its own.
  network: { delayMs: [10, longestTravelMs], reordering: 1, detectionMs: [5, 10] },
  disk: { writeMs: [2, 3] },
} as const;

const assertionsCheck = 'No server fails one of its own assertions';

/** The part of a cluster that does not depend on the protocol's types. */
export type AnyCluster = Omit<Cluster<Protocol>, 'simulation'>;

/** A system's servers in the simulator, and the recording of all that they do. */
export class Cluster<P extends Protocol> implements Host<P> {
  readonly setup: Setup;
  readonly servers: readonly NodeId[];
  readonly recording = new Recording();
  readonly checks = new Checks(() => this.now);
  readonly tasks = new Tasks(() => this.now);
  readonly clients: Clients;
  readonly simulation: Simulation<P>;
  readonly faults: Faults;
  readonly #system: System<P>;
  readonly #messages: MessageLog;
  readonly #processes = new Map<NodeId, Process<P>>();
  /** Each process has a clock of its own, which is `clockBehindMs` behind that of the run. */
  readonly #machines = new Map<NodeId, { readonly machine: Machine<P>; readonly clockBehindMs: number }>();
  readonly #disks = new Map<NodeId, DiskView>();
  /** The servers whose disks may have changed since the last frame. */
  readonly #written: Set<NodeId>;
  /** The output of each server's last step that has records, until they are durable. */
  readonly #writing = new Map<NodeId, Output<P>>();

  constructor(setup: Setup, createSystem: (host: Host<P>) => System<P>) {
    this.setup = setup;
    this.servers = nodesUpTo(setup.servers);
    this.#written = new Set(this.servers);
    const isSilent = (server: NodeId): boolean => this.faults.isSilent(server);
    this.clients = new Clients({ isSilent, note: (kind, server, label) => this.#note(kind, server, label) });
    this.#system = createSystem(this);
    this.checks.declare([assertionsCheck]);
    this.#messages = new MessageLog(this.recording, {
      now: () => this.now,
      controls: () => Simulation.flights(this.simulation),
      isSilent,
      isHeartbeat: (flight) => this.#system.isHeartbeat(flight),
      contentsOf: ({ from, message }) => this.#processes.get(from)!.narrator.contentsOf(message),
    });
    this.simulation = new Simulation<P>({
      ...conditions,
      seed: setup.seed,
      nodes: this.servers,
      probe: { traceLimit: 0 },
      wiretap: this.#messages,
      definition: (server, random, clock) => {
        const process = this.#system.start(server, random, clock);
        this.#processes.set(server, process);
        return observed(process.definition, (machine, now) => {
          const step = machine.step.bind(machine);
          machine.step = (input, time) => withRulesOff(setup.rulesOff ?? [], () => step(input, time));
          this.#machines.set(server, { machine, clockBehindMs: this.now - now });
        });
      },
      observer: (server) => this.#observer(server),
      // The page shows a violation, so the simulator need not throw one.
      expected: (error, server) => {
        this.#ended(server, error);
        return true;
      },
    });
    this.faults = new Faults(this.simulation, {
      note: (server, label) => this.#note('fault', server, label),
      onDown: (server) => this.#wentDown(server),
    });
    this.simulation.start();
    while (Simulation.step(this.simulation, startTime));
    this.record();
  }

  get now(): Time {
    return this.simulation.now;
  }

  get events(): number {
    return this.simulation.events;
  }

  note(label: string): void {
    this.#note('fault', undefined, label);
  }

  /** Runs the next event, if it is due by `limit`. Otherwise moves the time there, and returns false. */
  step(limit: Time): boolean {
    return Simulation.step(this.simulation, limit);
  }

  /** Throws `SynodError`, and changes nothing, if the action cannot be done now. */
  apply(action: Action): void {
    if (isInterference(action)) this.#messages.interfere(action);
    else if (isRequest(action)) this.#system.request(action);
    else this.faults.apply(action);
    this.recording.addStop(this.now);
  }

  /** Checks the disks that have changed, and records a frame if anything differs from the last one. */
  record(): void {
    for (const server of this.#written) this.#inspect(server);
    this.#written.clear();
    const last = this.recording.frames.at(-1);
    const { violation } = this.checks;
    const { sets = none, accounts = none } = this.#system;
    const servers = this.servers.map((server, index) => this.#viewOf(server, last?.servers[index]));
    const hasSameServers = servers.every((view, index) => view === last?.servers[index]);
    const isSame =
      hasSameServers && last?.cuts === this.faults.cuts && last.sets === sets && last.violation === violation;
    if (isSame) return;
    if (violation && !last?.violation) {
      this.#note('violation', violation.server, 'violation');
      this.recording.addStop(this.now);
    }
    const { cuts } = this.faults;
    const frame: Frame = { time: this.now, servers, cuts, checks: this.checks.view, violation, sets, accounts };
    this.recording.addFrame(frame);
  }

  #inspect(server: NodeId): void {
    const before = this.#disks.get(server);
    const disk = this.#system.inspect(server);
    this.#disks.set(server, disk);
    const { milestone } = disk;
    const isNew = before !== undefined && milestone !== undefined && milestone !== before.milestone;
    if (isNew) this.#note('milestone', server, milestone);
  }

  /** Returns `before` if nothing has changed. */
  #viewOf(server: NodeId, before: ServerView | undefined): ServerView {
    const state = this.faults.stateOf(server);
    const process = state === 'down' ? undefined : this.#processes.get(server);
    const view: ServerView = {
      id: server,
      state,
      isSilent: this.faults.isSilent(server),
      hasLyingDisk: this.faults.hasLyingDisk(server),
      isWriting: this.#writing.has(server),
      role: process?.role?.() ?? '',
      disk: this.#disks.get(server)!,
      unwrittenPromise: process?.unwrittenPromise?.(),
      calls: this.clients.callsAt(server),
    };
    const keys = Object.keys(view) as (keyof ServerView)[];
    return before && keys.every((key) => view[key] === before[key]) ? before : view;
  }

  #observer(server: NodeId): Observer<P> {
    const process = (): Process<P> => this.#processes.get(server)!;
    return {
      stepped: (input, output, now) => {
        this.checks.evaluate(assertionsCheck, server, () => {}); // the step has returned, so its assertions held
        if (output.persist.length > 0) this.#writing.set(server, output);
        const narration = process().narrator.follow(input, output);
        const sentence = narration && corrected(narration, this.setup.rulesOff);
        if (input.kind === 'deliver') this.#messages.handled(server, input.message, sentence);
        this.#recordTimer(server);
        process().observer?.stepped?.(input, output, now);
      },
      written: () => this.#written.add(server),
      released: (output, input) => {
        if (this.#writing.get(server) === output) this.#writing.delete(server);
        process().observer?.released?.(output, input);
      },
    };
  }

  #recordTimer(server: NodeId): void {
    const { machine, clockBehindMs } = this.#machines.get(server)!;
    const timer = this.#processes.get(server)!.timerOf(machine);
    this.recording.setTimer(server, this.now, timer && { ...timer, dueAt: timer.dueAt + clockBehindMs });
  }

  /** A server has stopped by itself. That is right only if its disk has lied, and it has found out. */
  #ended(server: NodeId, error: Error): void {
    this.#wentDown(server);
    const isAboutDisk = error instanceof SynodError && (error.code === 'disk_cut' || error.code === 'disk_lost');
    if (isAboutDisk && this.faults.hasForgotten(server)) this.#note('fault', server, 'stops: its disk has lost writes');
    else this.checks.fail(assertionsCheck, server, error.message);
  }

  #wentDown(server: NodeId): void {
    // A write in progress may have reached the disk.
    this.#written.add(server);
    this.#writing.delete(server);
    this.recording.setTimer(server, this.now, undefined);
    this.#messages.abandon(server);
    this.clients.abandon(server);
  }

  #note(kind: Incident['kind'], server: NodeId | undefined, label: string): void {
    this.recording.addIncident({ time: this.now, kind, server, label });
  }
}

const none: readonly never[] = [];

/** The same definition, which also tells `onBuilt` of each machine that it builds, and of the time on its clock. */
function observed<P extends Protocol>(
  definition: MachineDefinition<P>,
  onBuilt: (machine: Machine<P>, now: Time) => void,
): MachineDefinition<P> {
  return {
    ...definition,
    recover(reader, now) {
      const builder = definition.recover(reader, now);
      const build = (): Machine<P> => {
        const machine = builder.build();
        onBuilt(machine, now);
        return machine;
      };
      return { add: (key, record) => builder.add(key, record), build };
    },
  };
}
