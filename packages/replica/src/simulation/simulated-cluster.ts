import { SynodError, type Clock, type NodeId, type Random } from '@synod/kernel';
import { firstHead, isMajority, multiKeys, multiRecordCodec } from '@synod/paxos/multi';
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
import { ReplicaNode } from '../node/replica-node.js';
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
  /** Default: all nodes. A node's address is its id in the simulation. */
  readonly founders?: readonly NodeId[];
  /** Called at each start of a node. */
  readonly machine: (node: NodeId, clock: Clock, random: Random) => StateMachine<Command>;
  /** Called when a node has replayed its disk. The replica's `ended` resolves when the node goes down. */
  readonly onStarted?: ((node: NodeId, replica: Replica<Command, unknown>) => void) | undefined;
  /** Default: founders start as such, and the others join. */
  readonly startOf?: (node: NodeId) => Start;
  /** Replaces `startOf`. The `topology` then decides how nodes reach each other. */
  readonly placeOf?: (node: NodeId) => Pick<MultiOptions, 'founders' | 'join' | 'instance'>;
  /** Called with the head of each step, before it counts for `head`. */
  readonly onHead?: (head: Head, node: NodeId) => void;
  /** Nodes that belong to other clusters. Their blocks are not checked, and do not count for `head`. */
  readonly outsiders?: readonly NodeId[];
  /** Called at each start of a node, before it recovers. */
  readonly onProcess?: (node: NodeId, replica: ReplicaNode<Command, unknown>, clock: Clock) => void;
  /** Called when a node learns of a membership, with the identity of its disk. */
  readonly onMembership?: (node: NodeId, config: Config, disk: string) => void;
  /** Receives what the nodes log. */
  readonly onEvent?: (node: NodeId, kind: string, message: string) => void;
  /** @internal Whether a node that has ended with this error is started again. Default: only after a `HaltError`. */
  readonly restarts?: ((node: NodeId, error: Error) => boolean) | undefined;
  /** @internal Whether a node may find that states differ. Default: never. */
  readonly mayFind?: ((node: NodeId, verdict: 'diverged' | 'disputed') => boolean) | undefined;
  readonly tuning?: Partial<Tuning>;
  readonly quorumTimeoutMs?: number;
}

/** Replicas in the simulator. It checks that they commit the same blocks, that only former members end, and that no healthy one reports a divergence. */
export class SimulatedCluster<Command, Result> {
  readonly simulation: Simulation<MultiProtocol>;
  readonly founders: readonly NodeId[];
  /** The highest head that any server has committed. */
  head: Head;
  /** @internal When `head` last got other members. */
  membersChangedAt = 0;
  /** @internal */
  readonly disturbances = new Disturbances();
  readonly #options: SimulatedClusterOptions<Command>;
  readonly #replicas = new Map<NodeId, ReplicaNode<Command, Result>>();
  /** Resolves the `ended` of each replica that `onStarted` was given. */
  readonly #ends = new Map<NodeId, () => void>();
  readonly #live = new WeakSet<ReplicaNode<Command, Result>>();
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
          this.#replicas.get(node)!.released(output, input);
        },
      }),
      former: (node, from) => this.#meet(node, from),
      check: (simulation) => {
        for (const [node, end] of this.#ends) if (!simulation.isUp(node)) end();
      },
      expected: (error, node) => {
        const code = error instanceof SynodError ? error.code : 'internal';
        if (code === 'disk_cut') return this.simulation.disk(node).cut;
        return ['removed', 'replaced', 'disk_lost'].includes(code) && this.memberAt(node) === undefined;
      },
    });
  }

  /** When a node was last the only voter, by its own log. */
  soleVoterAt(node: NodeId): number {
    return this.#soleVoterAt.get(node) ?? -Infinity;
  }

  /** Starts the founders, and runs until each has a leader and has stored its admission. */
  start(): void {
    this.simulation.start(this.founders);
    const isLed = (node: NodeId): boolean =>
      this.replica(node)!.status().leader !== undefined && this.stored(node, 'identity')?.since !== undefined;
    this.simulation.runUntil(() => this.founders.every(isLed), { within: 30_000, goal: 'a first leader' });
  }

  /** Undefined while the node is down. */
  replica(node: NodeId): ReplicaNode<Command, Result> | undefined {
    return this.simulation.isUp(node) ? this.#replicas.get(node) : undefined;
  }

  /** @internal Whether a node has ended its replay. */
  isLive(node: NodeId): boolean {
    return this.#live.has(this.#replicas.get(node)!);
  }

  /** A record of the disk that a node has now. */
  stored<T extends 'identity' | 'snapshots' | 'log' | 'pledge'>(node: NodeId, type: T): MultiRecord<T> | undefined {
    const bytes = this.simulation.durable(node).get(multiKeys[type]);
    return bytes && (multiRecordCodec.decode(multiKeys[type], bytes) as unknown as MultiRecord<T>);
  }

  /** @internal The node on which a member belongs. */
  nodeOf({ id, address }: Member): NodeId {
    return this.#options.placeOf ? id : address;
  }

  /** The member whose disk a node has now, if there is one. */
  memberAt(node: NodeId): Member | undefined {
    const member = this.head.config.members.find((each) => this.nodeOf(each) === node);
    const identity = this.simulation.disk(node).damaged ? undefined : this.stored(node, 'identity');
    if (!member || !identity) return undefined;
    const isFounder = member.disk === '' && member.since === 0 && identity.since === 0;
    return isFounder || member.disk === identity.disk ? member : undefined;
  }

  #define(node: NodeId, random: Random, clock: Clock): ReplicaNode<Command, Result>['definition'] {
    const { simulation } = this;
    const { spares, machine, tuning, placeOf, quorumTimeoutMs = 5_000 } = this.#options;
    const self = spares?.get(node) ?? node;
    const skewMs = 1e12 + random() * 10_000;
    const replica = new ReplicaNode<Command, Result>({
      log: { self, random, tuning, wallClock: () => skewMs + clock.now(), ...(placeOf?.(node) ?? this.#placeOf(node)) },
      machine: machine(node, clock, random),
      quorumTimeoutMs,
      clock,
      invoke: (command, done) => simulation.invoke(node, command, done),
      report: (_level, kind, message) => this.#reported(node, kind, message),
      onFatal: (error) => this.#ended(node, replica, error),
      peerVersions: (peer, version) => this.#runs(peer, version),
      onMembership: (config, { identity }) => {
        this.#options.onMembership?.(node, config, identity);
        if (placeOf) return;
        for (const { id, address } of config.members) simulation.direct(node, id, id === self ? node : address);
      },
    });
    simulation.direct(node, self, node);
    this.#replicas.set(node, replica);
    this.#options.onProcess?.(node, replica, clock);
    this.#ends.get(node)?.();
    const replayed = (): void => {
      this.#options.onStarted?.(node, this.#wrap(node, self, replica));
      clock.soon(() => {
        this.#live.add(replica);
        replica.goLive();
      });
    };
    clock.soon(() => replica.replay(replayed));
    return replica.definition;
  }

  #reported(node: NodeId, kind: string, message: string): void {
    const { mayFind, onEvent } = this.#options;
    const verdict = /^state-(diverged|disputed)$/.exec(kind)?.[1] as 'diverged' | 'disputed' | undefined;
    if (verdict && !mayFind?.(node, verdict)) this.simulation.violation(`${node} is healthy, but says: ${message}`);
    onEvent?.(node, kind, message);
  }

  #ended(node: NodeId, replica: ReplicaNode<Command, Result>, error: Error): void {
    const { simulation } = this;
    const restarts = this.#options.restarts?.(node, error) ?? error instanceof HaltError;
    if (!restarts) return void simulation.violation(`${node} ended: ${error.message}`, error);
    // The node is in the middle of a step.
    simulation.after(0, () => {
      if (this.replica(node) === replica) restartNow(simulation, node);
    });
  }

  /** Whether a running process of a server can run a version. A real link says that in its hello. */
  #runs(server: NodeId, version: string | null): boolean {
    const nodes = [...this.#replicas.keys()].filter((node) => (this.#options.spares?.get(node) ?? node) === server);
    return nodes.some((node) => this.replica(node)?.runnableVersions.includes(version));
  }

  /** `node` looks for the name of `from` elsewhere. A real link dials a later disk back at the address in its hello. */
  #meet(node: NodeId, from: NodeId): undefined {
    const { placeOf, spares } = this.#options;
    // With `placeOf`, the topology models the links.
    const member = placeOf ? undefined : this.memberAt(from);
    const self = spares?.get(node) ?? node;
    if (member && member.since > 0 && member.id !== self) this.simulation.direct(node, member.id, from);
  }

  #wrap(node: NodeId, id: NodeId, replica: ReplicaNode<Command, Result>): Replica<Command, Result> {
    const ended = new Promise<undefined>((resolve) =>
      this.#ends.set(node, () => {
        this.#ends.delete(node);
        resolve(undefined);
      }),
    );
    return new Replica({ server: { id, ended, stop: async () => this.simulation.crash(node) }, node: replica });
  }

  /** A disk that was admitted restarts with the options that it first had. */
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
