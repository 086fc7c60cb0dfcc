import { SynodError, type Clock, type MachineDefinition, type NodeId, type Random } from '@synod/kernel';
import { firstHead, isMajority, memberOf, multiKeys, multiRecordCodec } from '@synod/paxos/multi';
import type {
  Config,
  Head,
  Member,
  MultiOptions,
  MultiOutput,
  MultiProtocol,
  MultiRecord,
  Tuning,
} from '@synod/paxos/multi';
import { Simulation, type SimulationControls, type SimulationOptions } from '@synod/simulator';
import { Disturbances } from '@synod/simulator/internal/excuses';
import { HaltError } from '../halt-error.js';
import { ReplicaDriver } from '../node/driver.js';
import type { ReplicaNode } from '../node/replica-node.js';
import type { StateMachine } from '../ports/state-machine.js';
import { Replica } from '../replica.js';
import { Agreement } from './agreement.js';

/** How a server without an admitted disk starts. */
export type Start = 'founder' | 'join' | 'learner' | 'replacement';

export type Topology = NonNullable<SimulationOptions<MultiProtocol>['topology']>;

export interface SimulatedClusterOptions<Command> extends Pick<
  SimulationOptions<MultiProtocol>,
  'seed' | 'nodes' | 'spares' | 'network' | 'disk' | 'probe' | 'topology'
> {
  /** The initial members. Default: all nodes. A node's address is its id in the simulation. */
  readonly founders?: readonly NodeId[];
  /**
   * Creates the state machine for each new process. An instance (a server with `discover`) that is removed and rejoins
   * within its process keeps the old one.
   */
  readonly machine: (node: NodeId, clock: Clock, random: Random) => StateMachine<Command>;
  /** Called when a node has replayed its disk. The replica's `ended` resolves when the node goes down. */
  readonly onStarted?: ((node: NodeId, replica: Replica<Command, unknown>) => void) | undefined;
  /**
   * Chooses how a node starts on a disk that is not admitted. Default: the `founders` bootstrap, and the others join.
   */
  readonly startOf?: (node: NodeId) => Start;
  /**
   * Gives a node's options for joining directly, in place of `startOf`. The `topology` then decides which nodes link.
   */
  readonly placeOf?: (node: NodeId) => Pick<MultiOptions, 'founders' | 'join' | 'instance'>;
  /** Called after each step with the head of that node's log, before `SimulatedCluster.head` is updated. */
  readonly onHead?: (head: Head, node: NodeId) => void;
  /** Nodes that belong to other clusters. Their blocks are not checked, and do not count for `head`. */
  readonly outsiders?: readonly NodeId[];
  /** Called at each start of a node, before it recovers. */
  readonly onProcess?: (node: NodeId, driver: ReplicaDriver<Command, unknown>, clock: Clock) => void;
  /** Called when a node learns of a membership, with the identity of its disk. */
  readonly onMembership?: (node: NodeId, config: Config, disk: string) => void;
  /** Receives what the nodes log. */
  readonly onEvent?: (node: NodeId, kind: string, message: string) => void;
  /**
   * @internal Whether a node is restarted after applying or restoring has failed with this error. If not, the run
   * fails. Default: only after a `HaltError`.
   */
  readonly restarts?: ((node: NodeId, error: Error) => boolean) | undefined;
  /** @internal Whether a node may find that states differ. Default: never. */
  readonly mayFind?: ((node: NodeId, verdict: 'diverged' | 'disputed') => boolean) | undefined;
  /** @internal */
  readonly transitMs?: NonNullable<SimulationOptions<MultiProtocol>['transitMs']>;
  /** @internal */
  readonly slowLinks?: SimulationOptions<MultiProtocol>['slowLinks'];
  readonly tuning?: Partial<Tuning>;
  readonly quorumTimeoutMs?: number;
}

/** How long a stop waits for open calls, as on a real server, and then for its last messages to leave. */
const stopMs = { calls: 3_000, messages: 50 };

/** The objects of a simulated process that survive when a removed instance rejoins with a new server. */
interface ReplicaProcess<Command, Result> {
  readonly driver: ReplicaDriver<Command, Result>;
  readonly machine: StateMachine<Command>;
  /**
   * Holds the clock of the current server. A rejoin replaces it, because the simulator gives each start its own clock.
   */
  readonly server: { clock: Clock };
  /** The driver has asked for another server, which {@link SimulatedCluster.rejoin} starts. */
  wantsRejoin: boolean;
}

/**
 * Replicas in the simulator. This class checks that they commit the same blocks, that a server ends only for an
 * expected cause, such as its removal, lost writes or a halt, and that none reports a divergence unless `mayFind`
 * allows it.
 */
export class SimulatedCluster<Command, Result> {
  readonly simulation: Simulation<MultiProtocol>;
  readonly founders: readonly NodeId[];
  /** The highest head that any server has committed. */
  head: Head;
  /** @internal The simulated time at which the last change of membership was committed. */
  membersChangedAt = 0;
  /** @internal How far the time of day is ahead on all servers. */
  wallClockErrorMs = 0;
  /** @internal */
  readonly disturbances = new Disturbances();
  readonly #options: SimulatedClusterOptions<Command>;
  /** The last process of each node, also after it has ended. */
  readonly #processes = new Map<NodeId, ReplicaProcess<Command, Result>>();
  /** The node that is starting again within its process. */
  #rejoining: NodeId | undefined;
  /** Resolves the `ended` of each replica that `onStarted` was given. */
  readonly #ends = new Map<NodeId, () => void>();
  readonly #soleVoterAt = new Map<NodeId, number>();
  readonly #agreement = new Agreement();

  constructor(options: SimulatedClusterOptions<Command>) {
    this.#options = options;
    this.founders = options.founders ?? options.nodes;
    this.head = firstHead(this.founders.map((id) => ({ id, address: id })));
    this.simulation = new Simulation<MultiProtocol>({
      ...options,
      disturbances: this.disturbances,
      definition: (node, random, clock) => this.#define(node, random, clock),
      observer: (node) => ({
        released: (output, input) => {
          const { head } = output as MultiOutput;
          options.onHead?.(head, node);
          if (!options.outsiders?.includes(node)) this.#committed(head);
          if (isMajority(head.config.members, (id) => id === node)) this.#soleVoterAt.set(node, this.simulation.now);
          this.driver(node).released(output, input);
        },
      }),
      former: (node, from) => this.#meet(node, from),
      check: (simulation) => {
        for (const [node, end] of this.#ends) if (!simulation.isUp(node)) end();
      },
      expected: (error, node) => {
        if (!this.#mayEndWith(node, error)) return false;
        this.driver(node).serverEnded(error);
        return true;
      },
    });
  }

  /**
   * When a node was last the only voter, by its own log. -Infinity if it never was, and for a spare node that runs
   * under another node's id.
   */
  soleVoterAt(node: NodeId): number {
    return this.#soleVoterAt.get(node) ?? -Infinity;
  }

  /** Starts the initial members, and runs until each has a leader and has stored its admission. */
  start(): void {
    this.simulation.start(this.founders);
    const isLed = (node: NodeId): boolean =>
      this.replica(node)!.status().leader !== undefined && this.stored(node, 'identity')?.since !== undefined;
    this.simulation.runUntil(() => this.founders.every(isLed), { within: 30_000, goal: 'a first leader' });
    this.#options.slowLinks?.begin(this.simulation);
  }

  /** The `ReplicaNode` that runs on a simulated node. Undefined while that is down. */
  replica(node: NodeId): ReplicaNode<Command, Result> | undefined {
    return this.simulation.isUp(node) ? this.driver(node).node : undefined;
  }

  /** @internal Whether a node is running, has ended its replay, and is not stopping. */
  isLive(node: NodeId): boolean {
    return this.replica(node)?.phase === 'live';
  }

  /** @internal The driver of a node's last process. */
  driver(node: NodeId): ReplicaDriver<Command, Result> {
    return this.#processes.get(node)!.driver;
  }

  /** @internal Whether a node's server has ended by a removal, and its process waits for an empty disk. */
  wantsRejoin(node: NodeId): boolean {
    return this.#processes.get(node)?.wantsRejoin === true;
  }

  /** @internal Starts a new server within a process that waits to rejoin, on the disk that the node has now. */
  rejoin(node: NodeId): void {
    this.#rejoining = node;
    this.simulation.restart(node);
  }

  /**
   * @internal Stops a running node gracefully. `then` runs once it is down, unless something else has ended it first.
   */
  stop(node: NodeId, then?: () => void): void {
    const { simulation } = this;
    const driver = this.driver(node);
    const replica = driver.node;
    if (replica.isStopping) return;
    const close = (): void => {
      if (this.replica(node) !== replica) return;
      driver.serverEnded();
      simulation.crash(node);
      then?.();
    };
    driver.beginStop();
    driver.finishWork(stopMs.calls, () => simulation.after(stopMs.messages, close));
  }

  /** A record of the disk that a node has now. */
  stored<T extends 'identity' | 'snapshots' | 'log' | 'pledge'>(node: NodeId, type: T): MultiRecord<T> | undefined {
    const bytes = this.simulation.durable(node).get(multiKeys[type]);
    return bytes && (multiRecordCodec.decode(multiKeys[type], bytes) as unknown as MultiRecord<T>);
  }

  /** @internal The simulated node that runs a member: named by its id with `placeOf`, and otherwise by its address. */
  nodeOf({ id, address }: Member): NodeId {
    return this.#options.placeOf ? id : address;
  }

  /** The member whose disk a node has now, if there is one. */
  memberAt(node: NodeId): Member | undefined {
    const member = this.head.config.members.find((each) => this.nodeOf(each) === node);
    const identity = this.simulation.disk(node).damaged ? undefined : this.stored(node, 'identity');
    if (!member || !identity) return undefined;
    // A leader that does not remember a removal can admit that disk again. If the disk learns of the removal, it still ends.
    const isFromEarlierAdmission = identity.since !== undefined && identity.since < member.since;
    if (identity.end !== undefined && isFromEarlierAdmission) return undefined;
    const isFounder = member.disk === '' && member.since === 0 && identity.since === 0;
    return isFounder || member.disk === identity.disk ? member : undefined;
  }

  #define(node: NodeId, random: Random, clock: Clock): MachineDefinition<MultiProtocol> {
    const { simulation } = this;
    const { spares, tuning, placeOf, slowLinks, quorumTimeoutMs = 5_000 } = this.#options;
    const self = spares?.get(node) ?? node;
    const skewMs = 1e12 + random() * 10_000;
    const wallClock = (): number => skewMs + clock.now() + this.wallClockErrorMs;
    const place = placeOf?.(node) ?? this.#placeOf(node);
    const partialBytesFrom =
      slowLinks && ((peer: NodeId): number => slowLinks.partialBytes(this.#nodeNamed(peer), node));
    const { driver, machine } = this.#processFor(node, clock, random);
    const definition = driver.define({
      log: { self, random, tuning, wallClock, partialBytesFrom, ...place },
      machine,
      quorumTimeoutMs,
      clock,
      invoke: (command, done) => simulation.invoke(node, command, done),
      report: (_level, kind, message) => this.#reported(node, kind, message),
      peerVersions: (peer, version) => this.#runs(peer, version),
      onMembership: (config, { identity }) => {
        this.#options.onMembership?.(node, config, identity);
        if (placeOf) return;
        for (const { id, address } of config.members) simulation.direct(node, id, id === self ? node : address);
      },
    });
    simulation.direct(node, self, node);
    this.#options.onProcess?.(node, driver, clock);
    this.#ends.get(node)?.();
    clock.soon(() => driver.serverStarted());
    return definition;
  }

  /** The node that runs the server with this id, according to the latest membership. */
  #nodeNamed(id: NodeId): NodeId {
    const member = memberOf(this.head.config, id);
    return member ? this.nodeOf(member) : id;
  }

  /** The process in which a node's next server runs. Every start but a rejoin is that of a new process. */
  #processFor(node: NodeId, clock: Clock, random: Random): ReplicaProcess<Command, Result> {
    if (this.#rejoining === node) {
      const kept = this.#processes.get(node)!;
      this.#rejoining = undefined;
      kept.wantsRejoin = false;
      kept.server.clock = clock;
      return kept;
    }
    const server = { clock };
    const processClock: Clock = {
      now: () => server.clock.now(),
      at: (time, task) => server.clock.at(time, task),
      soon: (task) => server.clock.soon(task),
    };
    const driver = new ReplicaDriver<Command, Result>({
      fail: (error) => this.#failed(node, error),
      rejoin: () => {
        process.wantsRejoin = true;
      },
      onReplayed: () => this.#options.onStarted?.(node, this.#wrap(node)),
    });
    const process = { driver, machine: this.#options.machine(node, processClock, random), server, wantsRejoin: false };
    this.#processes.set(node, process);
    return process;
  }

  /** Whether this fatal error of the protocol is justified: the disk has really lost writes, or is not a member's. */
  #mayEndWith(node: NodeId, error: Error): boolean {
    const code = error instanceof SynodError ? error.code : 'internal';
    if (code === 'disk_cut') return this.simulation.disk(node).cut;
    return ['removed', 'replaced', 'disk_lost'].includes(code) && this.memberAt(node) === undefined;
  }

  #reported(node: NodeId, kind: string, message: string): void {
    const { mayFind, onEvent } = this.#options;
    const verdict = /^state-(diverged|disputed)$/.exec(kind)?.[1] as 'diverged' | 'disputed' | undefined;
    if (verdict && !mayFind?.(node, verdict)) this.simulation.violation(`${node} is healthy, but says: ${message}`);
    onEvent?.(node, kind, message);
  }

  #failed(node: NodeId, error: Error): void {
    const { simulation } = this;
    const replica = this.replica(node);
    const restarts = this.#options.restarts?.(node, error) ?? error instanceof HaltError;
    if (!restarts) return void simulation.violation(`${node} ended: ${error.message}`, error);
    // Restart in a later event, because the node is in the middle of a step.
    simulation.after(0, () => {
      if (replica && this.replica(node) === replica) restartNow(simulation, node);
    });
  }

  /**
   * Whether a running process of a server can run a version. Real servers learn that in the handshake of their link.
   */
  #runs(server: NodeId, version: string | null): boolean {
    const nodes = [...this.#processes.keys()].filter((node) => (this.#options.spares?.get(node) ?? node) === server);
    return nodes.some((node) => this.replica(node)?.runnableVersions.includes(version));
  }

  /**
   * Called when `from` contacts `node`, which routes that server id to another node. If `from` is the member's newer
   * disk, this routes the id to `from`, as a real server dials such a disk back at the address in its handshake.
   */
  #meet(node: NodeId, from: NodeId): undefined {
    const { placeOf, spares } = this.#options;
    // With `placeOf`, the topology models the links.
    const member = placeOf ? undefined : this.memberAt(from);
    const self = spares?.get(node) ?? node;
    if (member && member.since > 0 && member.id !== self) this.simulation.direct(node, member.id, from);
  }

  #wrap(node: NodeId): Replica<Command, Result> {
    const driver = this.driver(node);
    const ended = new Promise<undefined>((resolve) =>
      this.#ends.set(node, () => {
        this.#ends.delete(node);
        resolve(undefined);
      }),
    );
    return new Replica(driver, { id: driver.node.id, ended, stop: async () => this.stop(node) });
  }

  /**
   * The options with which a node starts. An admitted disk restarts as an initial member if it was one, and otherwise
   * with `join`.
   */
  #placeOf(node: NodeId): Pick<MultiOptions, 'founders' | 'join' | 'replacement'> {
    const identity = this.simulation.disk(node).damaged ? undefined : this.stored(node, 'identity');
    const fresh = this.#options.startOf?.(node) ?? (this.founders.includes(node) ? 'founder' : 'join');
    const start = identity?.since === undefined ? fresh : identity.founders === '' ? 'join' : 'founder';
    if (start === 'founder') return { founders: this.founders.map((id) => ({ id, address: id })) };
    if (start === 'replacement') return { founders: [], replacement: true };
    return { founders: [], join: { address: node, learner: start === 'learner' } };
  }

  #committed(head: Head): void {
    this.#agreement.committed(head);
    if (head.height <= this.head.height) return;
    if (head.config.height !== this.head.config.height) this.membersChangedAt = this.simulation.now;
    this.head = head;
  }
}

export function restartNow(simulation: SimulationControls, node: NodeId): void {
  simulation.crash(node);
  simulation.restart(node);
}
