import {
  invariant,
  type Clock,
  type MachineDefinition,
  type NodeId,
  type Observer,
  type Protocol,
  type Random,
  type Time,
} from '@synod/kernel';
import type { CrashPoint } from './crash-point.js';
import { Directory } from './directory.js';
import type { DiskImage } from './disk-image.js';
import { defaultDisk, SimulatedDisk, type DiskConditions, type DiskFaults } from './disk.js';
import type { Disturbances } from './disturbances.js';
import type { Fault } from './fault.js';
import { defaultNetwork, SimulatedNetwork } from './network.js';
import type { Flight, FlightControls, NetworkConditions, Topology, Wiretap } from './network.js';
import { SimulatedNode } from './node.js';
import type { Process } from './process.js';
import { seededRandom } from './random.js';
import { Recorder, type Counts } from './recorder.js';
import type { SlowLinks } from './slow-links.js';
import { Timeline } from './timeline.js';
import type { Trace } from './trace.js';
import { Violation } from './violation.js';

/** Options of a {@link Simulation}. */
export interface SimulationOptions<P extends Protocol> {
  /** An integer. The seed and the calls made determine the whole run. */
  readonly seed: number;
  /** The ids of the nodes. */
  readonly nodes: readonly NodeId[];
  /** Replacement nodes, each mapped to the name of the node that it may replace. They do not start with the others. */
  readonly spares?: ReadonlyMap<NodeId, NodeId>;
  /**
   * Called at each start of a node. `random` is that node's own stream, which continues across restarts, and
   * `clock` is that of the new process.
   */
  readonly definition: (node: NodeId, random: Random, clock: Clock) => MachineDefinition<P>;
  /** Overrides the default network conditions. */
  readonly network?: Partial<NetworkConditions>;
  /**
   * How long a message occupies its link, in milliseconds; the next message waits for it. Default 0. For 100 Mbit/s,
   * return bytes / 12,500.
   */
  readonly transitMs?: (message: P['message']) => Time;
  /** @internal Limits the bandwidth, in place of `transitMs`. */
  readonly slowLinks?: SlowLinks<P['message']> | undefined;
  /** @internal Decides which nodes link. */
  readonly topology?: Topology | undefined;
  /** @internal */
  readonly wiretap?: Wiretap | undefined;
  /** Overrides the default disk conditions. */
  readonly disk?: Partial<DiskConditions>;
  /** @internal How often each node may have started in earlier simulations, whose disks this one mounts. */
  readonly earlierStarts?: number;
  /** @internal Is told of all that disturbs the nodes and their links. */
  readonly disturbances?: Disturbances;
  /** Returns the observer of a node's loop. */
  readonly observer?: (node: NodeId) => Observer<P>;
  /** Checks invariants after every event. Throw to report a violation. */
  readonly check?: (simulation: Simulation<P>) => void;
  /** Whether a node may end with this error, such as a refusal to serve. By default every error is a violation. */
  readonly expected?: (error: Error, node: NodeId) => boolean;
  /** The message, if any, with which `node` refuses a connection from a node that it knows to be replaced. */
  readonly former?: (node: NodeId, from: NodeId) => P['message'] | undefined;
  readonly probe?: Probe | undefined;
}

/** Observes a run without changing it. */
export interface Probe {
  /** How many events the trace keeps. Default 10,000. */
  readonly traceLimit?: number;
  /** Called after every event, before the check. A throw ends the run. */
  readonly afterEvent?: (simulation: SimulationControls) => void;
}

/** The part of a {@link Simulation} that does not depend on the protocol's types. */
export type SimulationControls = Omit<Simulation<Protocol>, 'invoke'>;

/**
 * Runs one machine per node in the production loop, on simulated clocks, disks and network. It is single-threaded and
 * synchronous: the same seed and calls give the same run, byte for byte. Times are virtual milliseconds.
 *
 * @example Check that an acknowledged write survives a crash.
 * ```ts
 * import { ByteReader, Effects, type Input, type MachineDefinition } from '@synod/kernel';
 * import { Simulation } from '@synod/simulator';
 *
 * type Store = { command: number; result: 'ok'; message: never; record: number };
 * const step = (input: Input<Store>) => {
 *   const effects = new Effects<Store>();
 *   if (input.kind !== 'invoke') return effects;
 *   effects.put('value', input.command);
 *   effects.answer(input.id, 'ok');
 *   return effects;
 * };
 * const definition = (): MachineDefinition<Store> => ({
 *   codec: { encode: (_, n, writer) => writer.number(n), decode: (_, bytes) => new ByteReader(bytes).number() },
 *   live: { from: 'value', to: 'value~' },
 *   recover: () => ({ add: () => {}, build: () => ({ wakeAt: undefined, step }) }),
 * });
 *
 * const simulation = new Simulation({ seed: 42, nodes: ['S1'], definition });
 * simulation.start();
 * let acknowledged = false;
 * simulation.invoke('S1', 7, () => (acknowledged = true));
 * simulation.runUntil(() => acknowledged, { within: 1_000 });
 * simulation.crash('S1');
 * console.log(new ByteReader(simulation.durable('S1').get('value')!).number()); // 7
 * ```
 */
export class Simulation<P extends Protocol> {
  readonly seed: number;
  readonly #nodes: ReadonlyMap<NodeId, SimulatedNode<P>>;
  readonly #directory: Directory;
  readonly #timeline = new Timeline();
  readonly #recorder: Recorder;
  readonly #network: SimulatedNetwork<P['message']>;
  readonly #weather: NetworkConditions;
  readonly #check: SimulationOptions<P>['check'];
  readonly #afterEvent: Probe['afterEvent'];
  #violation: Violation | undefined;
  #events = 0;

  constructor(options: SimulationOptions<P>) {
    const { seed, spares, definition, observer, expected, transitMs, probe = {} } = options;
    const nodes = [...options.nodes, ...(spares?.keys() ?? [])];
    this.#directory = new Directory(spares);
    this.seed = seed;
    this.#check = options.check;
    this.#afterEvent = probe.afterEvent;
    this.#recorder = new Recorder(() => this.now, probe.traceLimit ?? 10_000, options.disturbances);
    this.#weather = { ...defaultNetwork, ...options.network };
    this.#network = new SimulatedNetwork(
      nodes,
      this.#timeline,
      this.random('network'),
      this.#recorder,
      this.#weather,
      this.random('announcements'),
      this.random('old messages'),
      transitMs,
      options.topology,
    );
    this.#network.wiretap = options.wiretap;
    this.#network.slowLinks = options.slowLinks;
    const create = (id: NodeId): SimulatedNode<P> => {
      const conditions = { ...defaultDisk, ...options.disk };
      const disk = new SimulatedDisk(id, this.#timeline, this.random(`disk ${id}`), conditions, options.earlierStarts);
      const random = this.random(`node ${id}`);
      return new SimulatedNode<P>(id, {
        timeline: this.#timeline,
        network: this.#network,
        directory: this.#directory,
        disk,
        recorder: this.#recorder,
        define: (clock) => definition(id, random, clock),
        former: (node, from) => {
          const message = options.former?.(node, from);
          if (message !== undefined) this.#network.send(node, [{ to: from, message }], 0);
        },
        observer: observer?.(id),
        onFatal: (error) => {
          if (!expected?.(error, id)) this.violation(`${id} ended: ${error.message}`, error);
        },
      });
    };
    this.#nodes = new Map(nodes.map((id) => [id, create(id)]));
  }

  /** The current virtual time. */
  get now(): Time {
    return this.#timeline.now;
  }

  /** The number of events so far. Together with the seed it identifies a moment of the run. */
  get events(): number {
    return this.#events;
  }

  /** The ids of all nodes, including spares. */
  get nodes(): readonly NodeId[] {
    return [...this.#nodes.keys()];
  }

  /** The most recent events. */
  get trace(): Trace {
    return this.#recorder.trace;
  }

  /** Counts of what has occurred so far. */
  get counts(): Counts {
    return this.#recorder.counts;
  }

  /** Returns an independent random stream derived from the seed and `stream`, for workloads and fault schedules. */
  random(stream: string): Random {
    return seededRandom(this.seed, stream);
  }

  /** Starts the given nodes, by default all except the spares. The others stay down until `restart`. */
  start(nodes: readonly NodeId[] = this.nodes.filter((node) => this.#directory.nameOf(node) === node)): void {
    for (const node of nodes) {
      this.#recorder.event('start', node);
      this.#node(node).start();
    }
  }

  /**
   * Submits a command to a node's machine. `done` receives the result, and is never called if the node crashes first.
   *
   * @throws `SynodError` `unavailable` if the node is down.
   */
  invoke(node: NodeId, command: P['command'], done: (result: P['result']) => void = () => {}): void {
    this.#node(node).invoke(command, done);
  }

  /** Runs `task` after `ms` of virtual time. */
  after(ms: number, task: () => void): void {
    this.#timeline.schedule(this.now + ms, task);
  }

  /** Advances virtual time by `span.for` ms. Throws {@link Violation} if a check fails. */
  run(span: { readonly for: number }): void {
    const end = this.now + span.for;
    while (this.#step(end));
  }

  /**
   * Advances virtual time until `predicate` holds. It is evaluated after every event.
   *
   * @throws {@link Violation} if a check fails, or if `limit.within` ms pass first. The message then names
   *   `limit.goal`.
   */
  runUntil(predicate: () => boolean, limit: { readonly within: number; readonly goal?: string }): void {
    const end = this.now + limit.within;
    while (!predicate()) {
      if (!this.#step(end))
        throw this.violation(`${limit.goal ?? 'the goal'} is not reached within ${limit.within} ms`);
    }
  }

  /**
   * @internal Runs the next event, if it is due by the time `limit`. Otherwise moves the time to exactly `limit`, and returns
   * false. It is static, because {@link SimulationControls} must gain no member.
   */
  static step<P extends Protocol>(simulation: Simulation<P>, limit: Time): boolean {
    return simulation.#step(limit);
  }

  /** @internal The controls for single messages. */
  static flights<P extends Protocol>(simulation: Simulation<P>): FlightControls {
    return simulation.#network;
  }

  /** Whether a node's process is running. */
  isUp(node: NodeId): boolean {
    return this.#node(node).up;
  }

  /** Whether a node's process is suspended. */
  isPaused(node: NodeId): boolean {
    return this.#node(node).paused;
  }

  /** The messages in flight, in the order in which they were sent. */
  get inFlight(): readonly Flight[] {
    return [...this.#network.inFlight];
  }

  /** Whether a node is down because it was crashed, and not because its program ended by itself. */
  isCrashed(node: NodeId): boolean {
    return this.#node(node).crashed;
  }

  /** What a node's disk holds durably, by key. */
  durable(node: NodeId): ReadonlyMap<string, Uint8Array> {
    return this.#node(node).disk.durable;
  }

  /** Kills a node's process. Writes that are not durable are lost; messages already sent stay in flight. */
  crash(node: NodeId): void {
    this.#node(node).crash();
  }

  /** Crashes a node when its loop reaches `point`, after passing it `skip` times. An earlier crash cancels this. */
  crashAt(node: NodeId, point: CrashPoint, { skip = 0 }: { readonly skip?: number } = {}): void {
    this.#node(node).crashAt(point, skip);
  }

  /** Starts a node that is down, from the contents of its disk. */
  restart(node: NodeId): void {
    this.#recorder.incident('restart', node);
    this.#node(node).start();
  }

  /** Makes `node` resolve `name` to the node `to` until its next start. */
  direct(node: NodeId, name: NodeId, to: NodeId): void {
    this.#node(node).direct(name, to);
  }

  /** Suspends a node's process. Its input waits. */
  pause(node: NodeId): void {
    this.#node(node).pause();
  }

  /** Resumes a paused node, which handles its input in order of arrival. No effect if the node is not paused. */
  resume(node: NodeId): void {
    this.#node(node).resume();
  }

  /** Cancels a pending `crashAt`. */
  disarm(node: NodeId): void {
    this.#node(node).disarm();
  }

  /** Returns the clock of a node's current process, to change its rate or make it jump. The node must be up. */
  clock(node: NodeId): Pick<Process, 'runAt' | 'jump'> {
    const { clock } = this.#node(node);
    invariant(clock, `${node} is up, and so has a clock`);
    return clock;
  }

  /** Returns the controls for injecting faults into a node's disk. */
  disk(node: NodeId): DiskFaults {
    return this.#node(node).disk;
  }

  /** Counts a fault of a schedule as it takes effect. */
  recordFault(fault: Fault): void {
    this.#recorder.fault(fault);
  }

  /**
   * Whether all peers in `by` would, from their current disks, refuse `node` if it kept only the fraction `kept` of the
   * writes that its disk confirmed too early. False if it would lose nothing.
   */
  isRollbackDetected(node: NodeId, kept: number, by = this.nodes): boolean {
    const standing = this.#node(node).disk.stateWithout(kept);
    const refuses = (peer: NodeId): boolean =>
      standing !== undefined && this.#node(peer).disk.detector().greet(node, standing) !== undefined;
    const others = by.filter((peer) => peer !== node);
    return others.length > 0 && others.every(refuses);
  }

  /** @deprecated Use `isRollbackDetected`. */
  isWitnessed(node: NodeId, kept: number, by?: readonly NodeId[]): boolean {
    return this.isRollbackDetected(node, kept, by);
  }

  /**
   * Whether all peers in `by` must refuse the current disk of `node`: each has learned of a write that this disk lacks,
   * and has written to its own disk since.
   */
  isKnownOutdated(node: NodeId, by = this.nodes): boolean {
    const standing = this.#node(node).disk.standing();
    const others = by.filter((peer) => peer !== node);
    return others.length > 0 && others.every((peer) => this.#node(peer).disk.mustRefuse(standing));
  }

  /** Replaces the disk of a node that is down with `image`, or with an empty disk. */
  loseDisk(node: NodeId, image?: DiskImage): void {
    invariant(!this.isUp(node), `${node} is down when it loses its disk`);
    this.#recorder.incident('disk-lost', node);
    this.#node(node).disk.lose(image);
  }

  /** Drops all messages from `from` to `to`. Both nodes see their connection go down. */
  cut(from: NodeId, to: NodeId): void {
    this.#network.setCut(from, to, true);
  }

  /** Reverses a `cut`. */
  mend(from: NodeId, to: NodeId): void {
    this.#network.setCut(from, to, false);
  }

  /** Only nodes of the same group reach each other; a node in no group is alone. Replaces earlier cuts and partitions. */
  partition(groups: readonly (readonly NodeId[])[]): void {
    const together = (a: NodeId, b: NodeId): boolean => groups.some((group) => group.includes(a) && group.includes(b));
    this.#setCuts((from, to) => !together(from, to));
  }

  /** Removes all cuts and partitions. */
  heal(): void {
    this.#setCuts(() => false);
  }

  /** Sets the network conditions. Those that are omitted return to their initial values. */
  setWeather(conditions: Partial<NetworkConditions>): void {
    this.#network.conditions = { ...this.#weather, ...conditions };
    this.#recorder.incident('weather', 'all', undefined, conditions);
  }

  /** Restores the initial network conditions. */
  clearWeather(): void {
    this.setWeather({});
  }

  /** Ends all faults: heals the network, resumes paused nodes, restarts crashed ones and disarms crash points. */
  calm(): void {
    this.heal();
    this.clearWeather();
    for (const node of this.#nodes.values()) {
      node.disarm();
      node.resume();
      if (node.crashed) this.restart(node.id);
    }
  }

  /** Records a violation, which ends the run, and returns it. Only the first violation of a run is kept. */
  violation(what: string, cause?: unknown): Violation {
    this.#violation ??= new Violation(what, { seed: this.seed, time: this.now, trace: this.trace }, { cause });
    return this.#violation;
  }

  #step(limit: Time): boolean {
    this.#throwViolation();
    try {
      if (!this.#timeline.advance(limit)) return false;
      this.#events++;
      this.#afterEvent?.(this);
      this.#check?.(this);
    } catch (error) {
      this.violation(error instanceof Error ? error.message : String(error), error);
    }
    this.#throwViolation();
    return true;
  }

  #throwViolation(): void {
    if (this.#violation) throw this.#violation;
  }

  #setCuts(isCut: (from: NodeId, to: NodeId) => boolean): void {
    for (const from of this.nodes) {
      for (const to of this.nodes) if (from !== to) this.#network.setCut(from, to, isCut(from, to));
    }
  }

  #node(id: NodeId): SimulatedNode<P> {
    const node = this.#nodes.get(id);
    invariant(node, `${id} is a node of the simulation`);
    return node;
  }
}
