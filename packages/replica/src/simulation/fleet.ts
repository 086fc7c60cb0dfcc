import { historyRecord, invariant, type NodeId, type SynodError } from '@synod/kernel';
import type { Head, Member, MultiOptions } from '@synod/paxos/multi';
import { rejoinRecord } from '../node/rejoin.js';
import type { CallOptions } from '../options.js';
import { Datacenter, type DatacenterOptions } from './datacenter.js';
import { SimulatedCluster, type SimulatedClusterOptions } from './simulated-cluster.js';

const superviseMs = 400;

export interface FleetOptions<Command> extends SimulatedClusterOptions<Command>, DatacenterOptions {
  readonly instance: (node: NodeId) => NonNullable<MultiOptions['instance']>;
  /** Whether a node that has ended by itself may get an empty disk now. Default: always. */
  readonly mayRejoin?: () => boolean;
  readonly count: (answer: string) => void;
}

/**
 * Simulates identical instances (servers with the option `discover`), and the platform that restarts them. It checks
 * that only one cluster is bootstrapped, that it shares no member with the `outsiders`, and that its voters fall below
 * the configured number only by a requested removal, or as `#checkShrinking` allows.
 */
export class Fleet<Command, Result> {
  readonly cluster: SimulatedCluster<Command, Result>;
  /** The nodes that have been started at least once, except the `outsiders`, which belong to other clusters. */
  readonly started = new Set<NodeId>();
  readonly addresses = new Map<NodeId, string>();
  /** The disks of the instances whose removal was requested, by `leave` or by the operator. */
  readonly #leaving = new Set<string>();
  readonly #options: FleetOptions<Command>;
  /** The disks of the instances that have ever begun an orderly stop, and so may have given up their vote. */
  readonly #resigned = new Set<string>();
  #founders: string | undefined;
  #mostVoters = 0;
  /** The node that `beginAlone` is currently running as a single-node store. */
  #alone: NodeId | undefined;

  constructor(options: FleetOptions<Command>) {
    this.#options = options;
    const discover: DatacenterOptions['discover'] = (node) => (node === this.#alone ? [] : options.discover(node));
    const datacenter = new Datacenter({ ...options, discover }, () => this.cluster.simulation);
    this.cluster = new SimulatedCluster({
      ...options,
      founders: [],
      placeOf: (node) => {
        const join = { address: this.#bind(node), learner: false };
        const instance = options.instance(node);
        return {
          founders: [],
          join,
          instance: node === this.#alone ? { ...instance, voters: 1, found: true } : instance,
        };
      },
      topology: datacenter,
      onProcess: (node, driver, clock) => {
        const server = { id: options.spares?.get(node) ?? node, address: this.addresses.get(node)! };
        datacenter.add(node, server, driver, clock);
      },
      onMembership: (node, config, disk) => {
        const isOneDeployment = config.members.every(({ id }) => this.#isOutsider(id) === this.#isOutsider(node));
        invariant(isOneDeployment, 'an instance joins only a cluster that its own discover leads to');
        datacenter.setMembership(node, config, disk);
      },
      onHead: (head, node) => {
        if (!this.#isOutsider(node)) this.#check(head);
        options.onHead?.(head, node);
      },
    });
    this.#supervise();
  }

  get members(): readonly Member[] {
    return this.cluster.head.config.members;
  }

  get voters(): NodeId[] {
    return votersIn(this.members);
  }

  get running(): NodeId[] {
    return [...this.started].filter((node) => this.cluster.simulation.isUp(node));
  }

  /** Whether no running instance is about to stop or to leave. */
  get isAtRest(): boolean {
    const drivers = this.running.map((node) => this.cluster.driver(node));
    return drivers.every((driver) => !driver.isStopRequested && !driver.isLeaving);
  }

  /**
   * Whether a stopping voter can give up its vote: to a learner, or to the other voter in a cluster of two voters that
   * has never reached the configured number.
   */
  get canHandOverVote(): boolean {
    const { members, voters } = this;
    const isGrowingPair = voters.length === 2 && this.#mostVoters < this.#options.instance(voters[0]!).voters;
    return members.length > voters.length || isGrowingPair;
  }

  start(node: NodeId, address = this.addresses.get(node) ?? node): void {
    if (!this.#isOutsider(node)) this.started.add(node);
    this.addresses.set(node, address);
    this.cluster.simulation.restart(node);
  }

  /** Runs a node until it has bootstrapped a single-node store, and then crashes it. */
  beginAlone(node: NodeId): void {
    const { simulation } = this.cluster;
    this.#alone = node;
    this.start(node);
    simulation.runUntil(() => this.cluster.replica(node)!.isReady, { within: 10_000, goal: 'a store that runs alone' });
    simulation.crash(node);
    this.#alone = undefined;
  }

  /** Stops a node gracefully. `then` runs once it is down, unless a fault has ended it first. */
  stop(node: NodeId, then?: () => void): void {
    this.#resigned.add(this.cluster.stored(node, 'identity')?.disk ?? '');
    this.cluster.stop(node, then);
  }

  /** Makes an instance leave the cluster. The simulated platform later starts it again on an empty disk. */
  leave(node: NodeId, options: CallOptions = {}, onEnd?: (outcome: string) => void): void {
    this.#leaving.add(this.cluster.stored(node, 'identity')!.disk);
    this.cluster.driver(node).leave(options, {
      resolve: () => {
        this.#options.count('left');
        onEnd?.('left');
      },
      reject: (error) => onEnd?.((error as SynodError).code),
    });
  }

  /** The operator removes an instance while it runs, by a call to another one. */
  remove(node: NodeId, by: NodeId): void {
    this.#leaving.add(this.cluster.stored(node, 'identity')!.disk);
    this.cluster.replica(by)!.change({ type: 'remove', id: node }, {}, { resolve() {}, reject() {} });
  }

  /**
   * Restarts a node that has ended by itself, on an empty store that is prepared as `ReplicaServer` does for a rejoin.
   * The node keeps its process if its driver has asked to rejoin, and otherwise gets a new one.
   */
  startAfresh(node: NodeId): void {
    const { cluster } = this;
    const { simulation } = cluster;
    const records = new Map([...simulation.durable(node)].filter(([key]) => key === historyRecord.key));
    const { key, value } = rejoinRecord();
    records.set(key, value);
    simulation.loseDisk(node, { name: `${node}@${simulation.now}`, records, number: 1, heard: new Map(), cut: false });
    if (!cluster.wantsRejoin(node)) return simulation.restart(node);
    cluster.rejoin(node);
    this.#options.count('rejoined');
    if (cluster.replica(node)?.inFlight) this.#options.count('carried over');
  }

  /** Returns the address of a starting node. The node gets a new address if a running node has taken its old one. */
  #bind(node: NodeId): string {
    const isTaken = this.running.some(
      (other) => other !== node && this.addresses.get(other) === this.addresses.get(node),
    );
    if (isTaken) this.addresses.set(node, `${node}@${this.cluster.simulation.events}`);
    return this.addresses.get(node)!;
  }

  #isOutsider(node: NodeId): boolean {
    return this.#options.outsiders?.includes(node) === true;
  }

  #supervise(): void {
    const { simulation } = this.cluster;
    for (const node of this.started) {
      const hasEnded = !simulation.isUp(node) && !simulation.isCrashed(node) && !simulation.disk(node).swapped;
      if (hasEnded && (this.#options.mayRejoin?.() ?? true)) this.startAfresh(node);
    }
    simulation.after(superviseMs, () => this.#supervise());
  }

  #check(head: Head): void {
    const [{ height, members }, before] = [head.config, this.cluster.head];
    if (height === 0 && members.length > 0) {
      const founders = members.map(({ disk }) => disk).join();
      if (this.#founders === undefined) {
        this.cluster.head = head;
        this.cluster.membersChangedAt = this.cluster.simulation.now;
      }
      invariant((this.#founders ??= founders) === founders, 'only one cluster is founded');
    }
    this.#mostVoters = Math.max(this.#mostVoters, votersIn(members).length);
    if (height !== before.height + 1) return;
    const staying = votersIn(before.config.members.filter(({ disk }) => !this.#leaving.has(disk)));
    const least = Math.min(staying.length, this.#options.instance(members[0]!.id).voters);
    if (votersIn(members).length < least) this.#checkShrinking(before.config.members, members);
    for (const { id, role, disk, address } of before.config.members) {
      const next = members.find((member) => member.id === id);
      invariant(next !== undefined || !staying.includes(id), `${id} is removed only after it has lost its vote`);
      if (!next) this.#options.count('removed');
      else if (next.disk !== disk) this.#options.count('replaced');
      else if (next.role !== role) this.#options.count(role === 'voter' ? 'demoted' : 'promoted');
      else if (next.address !== address) this.#options.count('moved');
    }
  }

  /**
   * Checks a block that has reduced the number of voters although none asked to leave. That is allowed only if one of
   * two voters stops, in a cluster that has never reached the configured number of voters.
   */
  #checkShrinking(before: readonly Member[], after: readonly Member[]): void {
    const { voters } = this.#options.instance(after[0]!.id);
    const isGrowing = votersIn(before).length === 2 && this.#mostVoters < voters;
    invariant(isGrowing, 'a stop shrinks only a cluster of two voters that has never had all');
    const demoted = before.filter(({ id, role }) => role === 'voter' && !votersIn(after).includes(id));
    invariant(
      demoted.every(({ disk }) => this.#resigned.has(disk)),
      'only a voter that stops gives up its vote',
    );
    this.#options.count('shrunk');
  }
}

function votersIn(members: readonly Member[]): NodeId[] {
  return members.filter(({ role }) => role === 'voter').map(({ id }) => id);
}
