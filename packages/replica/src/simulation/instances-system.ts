import { invariant, type NodeId, type Random } from '@synod/kernel';
import { drawIndex, forgetfulFaults } from '@synod/simulator';
import type { Fault, Probe, RunningSystem, Schedule, System } from '@synod/simulator';
import { countExcuse } from '@synod/simulator/internal/excuses';
import { Clients, failedCall } from './clients.js';
import { blackHole } from './datacenter.js';
import { Fleet } from './fleet.js';
import { History } from './history.js';
import { changes, planInstances, type Operation } from './instances-plan.js';
import { copies, newVersion, OtherDeployment, OtherVersion, type Wait } from './neighbours.js';
import { isOutdated, isRollbackExposed } from './operator.js';
import { programOperations, Programs } from './programs.js';
import { replicaSystem } from './replica-system.js';

/**
 * In the cluster under test, each successful `discover` lists this node, because groups that share no server may
 * bootstrap two clusters.
 */
const shared = 'S1';

/** The member with a slow link, and its extra delay each way. A round trip takes more than two heartbeat intervals. */
const distant = { node: 'S2', ms: 420 };
/** The interval between the writes of `#restartUnderWrites`. */
const steadyMs = 150;

/**
 * The label under which runs are counted whose bootstrap can never finish, because a deciding vote was on a lost disk.
 */
const undecidedFounding = 'a founding whose deciding vote is lost';

/**
 * Identical instances that start in any order, with a `discover` that is stale, partial or failing, and that come and
 * go without an operator. In all runs: the guarantees of {@link Fleet} and {@link History}. After healing, exactly the
 * running instances are members at their addresses, enough of them vote, and all are ready and hold the same state.
 * That still holds after a voter has stopped permanently, if another instance could take its vote. A run whose
 * bootstrap has lost its deciding vote is only counted, without the checks after healing.
 *
 * Some runs begin with a single-node store, or have a distant member, an {@link OtherDeployment} or an
 * {@link OtherVersion}.
 */
export const instancesSystem: System = {
  ...replicaSystem,
  name: 'instances',
  operations: ['submit', 'sync', ...changes, ...programOperations],
  messages: ['pledge', 'presence', 'cleared', 'join', 'members', 'takeover', 'chunk'],
  answers: [
    'applied',
    'synced',
    'restored',
    'promoted',
    'demoted',
    'removed',
    'replaced',
    'moved',
    'left',
    'rejoined',
    'carried over',
    'shrunk',
    'copies yielded',
    'version refused',
    'other history reported',
    'ready under writes',
    'handed over for good',
    'halted',
    'diverged',
    'switched',
  ],
  ceilings: {
    [failedCall]: { atMost: 0.15, per: 'operation' },
    [undecidedFounding]: { atMost: 0.02, per: 'seed' },
  },
  plan: (seed, options = {}) => planInstances(instancesSystem, seed, options),
  start: (schedule, probe) => new Run(schedule as Schedule<Operation>, probe),
};

class Run implements RunningSystem<Operation> {
  readonly simulation: RunningSystem['simulation'];
  readonly #history = new History((problem) => this.simulation.violation(problem));
  readonly #fleet: Fleet<string, number>;
  readonly #clients: Clients;
  readonly #programs: Programs;
  readonly #random: Random;
  /** The nodes of the cluster under test, without those of `OtherDeployment` and `OtherVersion`. */
  readonly #nodes: readonly NodeId[];
  /** The number of voters that the cluster must have once all faults have ended. */
  readonly #voters: number;
  /** The addresses to give to instances. There are few, so an instance often gets that of a member which is down. */
  readonly #pool: readonly string[];
  readonly #removeAfterMs: number;
  readonly #hasDistantMember: boolean;
  readonly #otherDeployment: OtherDeployment | undefined;
  readonly #otherVersion: OtherVersion | undefined;
  #listsOtherDeployment = false;
  /** The nodes that have logged `link-other-history`, which means that they have met a server of another cluster. */
  readonly #reporters = new Set<NodeId>();
  /**
   * The last loss that `#takeLoss` has allowed. No other node may lose its disk until the log has passed `height`. That
   * is Infinity at first, because a leader may still give the lost disk a vote. Two seconds after the node has an
   * intact disk again, `height` becomes that of the log's next block.
   */
  #loss: { readonly node: NodeId; height: number } | undefined;
  /** How many scheduled operations have yet to run. `settle` waits for them, because some come after the last fault. */
  #operationsLeft: number;
  #isHealed = false;

  constructor({ seed, nodes, network, disk, limits, operations }: Schedule<Operation>, probe?: Probe) {
    const { voters = 3, removeAfterMs = 4_000, snapshotEvery } = limits;
    const spares = new Map<NodeId, NodeId>(limits['otherDeployment'] ? copies.map((node) => [node, copies[0]!]) : []);
    if (limits['otherVersion']) spares.set(newVersion, newVersion);
    const count = (answer: string): void => this.#history.count(answer);
    this.#nodes = nodes;
    this.#operationsLeft = operations.length;
    this.#removeAfterMs = removeAfterMs;
    this.#voters = Math.min(voters, nodes.length);
    this.#hasDistantMember = Boolean(limits['distantMember']) && nodes.includes(distant.node);
    this.#pool = ['spare', ...nodes].map((_, i) => `ip${i}`);
    const programs = new Programs(seed, this.#history, () => this.#fleet.cluster);
    this.#programs = programs;
    this.#fleet = new Fleet({
      ...{ seed, nodes, spares, network, disk, probe },
      outsiders: [...spares.keys()],
      tuning: { heartbeatMs: 400, electionMs: 900, keptBlocks: 3 },
      machine: (...process) => ({ ...programs.machine(...process), snapshotEvery }),
      restarts: (node, error) => programs.restarts(node, error),
      mayFind: (node, verdict) => programs.mayFind(node, verdict),
      instance: (node) => ({
        voters: node === newVersion ? 1 : voters,
        removeAfterMs,
        found: seed % 5 > 0 || node !== nodes[voters],
      }),
      discover: (node) => this.#discover(node),
      versionOf: (node) => (node === newVersion ? 2 : 1),
      distanceMs: (node) => (this.#hasDistantMember && node === distant.node ? distant.ms : 0),
      onReply: (node, asked, reply) => {
        if (copies.includes(node)) this.#otherDeployment!.replied(node, asked, reply);
        if (node === newVersion) this.#otherVersion!.replied(reply);
      },
      onHead: (_head, node) => {
        if (copies.includes(node)) this.#otherDeployment!.check(node);
        if (node === newVersion) this.#otherVersion!.check();
      },
      onEvent: (node, kind) => {
        if (kind !== 'link-other-history' || !nodes.includes(node)) return;
        invariant(this.#listsOtherDeployment, 'another history is reported only if discover leads to one');
        this.#reporters.add(node);
      },
      mayRejoin: () => !this.#runsOutdatedDisk,
      count,
    });
    this.simulation = this.#fleet.cluster.simulation;
    this.#clients = new Clients(
      this.#fleet.cluster,
      this.#history,
      programs,
      this.#hasDistantMember ? distant.node : undefined,
    );
    this.#random = this.simulation.random('platform');
    const surroundings = { fleet: this.#fleet, pool: this.#pool, count };
    if (limits['otherDeployment']) this.#otherDeployment = new OtherDeployment(surroundings);
    if (limits['otherVersion']) this.#otherVersion = new OtherVersion(surroundings);
    this.#otherDeployment?.prepare();
    if (limits['beginsAlone']) this.#fleet.beginAlone(shared);
    if (this.#otherVersion) this.#fleet.start(newVersion);
  }

  get answers(): Readonly<Record<string, number>> {
    return this.#history.answers;
  }

  allows(fault: Fault): boolean {
    if (!forgetfulFaults.includes(fault.kind) || !('node' in fault)) return true;
    const others = [...this.#fleet.started].filter((node) => node !== fault.node);
    const isLoss = fault.kind === 'lost-disk' || fault.kind === 'bit-flip';
    if (!isLoss && this.#fleet.cluster.head.height === 0) return false;
    return isRollbackExposed(this.#fleet.cluster, fault, others) && this.#takeLoss(fault.node);
  }

  operate(operation: Operation): boolean {
    this.#operationsLeft--;
    const [fleet, simulation] = [this.#fleet, this.simulation];
    if ('pick' in operation) {
      const node = fleet.running[Math.floor(operation.pick * fleet.running.length)];
      if (node === undefined) return true; // a client that finds no server has made its attempt too
      if (operation.type === 'submit') this.#clients.submit(node, operation.word, undefined);
      else this.#clients.sync(node);
      return true;
    }
    if ('node' in operation) {
      if (this.#runsOutdatedDisk || !fleet.started.has(operation.node)) return false;
      const isVoterOfMany = fleet.voters.length >= 3 && fleet.voters.includes(operation.node);
      return this.#programs.operate(operation, () => isVoterOfMany && this.#takeLoss(operation.node));
    }
    const { type, server, wipes } = operation;
    if (this.#runsOutdatedDisk || simulation.isUp(server) === (type === 'start') || !this.#isWhole(server))
      return false;
    const stopped = (): void => {
      if (this.#isHealed) fleet.start(server);
      else if (wipes && this.#isWhole(server) && this.#takeLoss(server)) simulation.loseDisk(server);
    };
    if (type === 'start') fleet.start(server, copies.includes(server) ? server : this.#freeAddress());
    else if (type === 'stop') fleet.stop(server, stopped);
    else if (type === 'move') this.#moveAll();
    else if (type === 'kill') {
      simulation.crash(server);
      stopped();
    } else if (fleet.cluster.memberAt(server) && this.#takeLoss(server)) fleet.leave(server);
    return true;
  }

  settle(): void {
    const fleet = this.#fleet;
    const history = this.#history;
    const wait = this.#wait;
    this.#isHealed = true;
    wait('no outdated disk runs', () => !this.#runsOutdatedDisk);
    this.#programs.heal();
    for (const node of this.#nodes) if (!fleet.started.has(node)) fleet.start(node, this.#freeAddress());
    wait('every stop has ended', () => this.#operationsLeft === 0 && fleet.isAtRest);
    wait('all instances are ready members, and enough vote', () => this.#isFormed || this.#isUndecidable);
    if (!this.#isFormed) return countExcuse(history.answers, undecidedFounding);
    this.#replaceDiverged();
    if (this.#hasDistantMember) this.#restartUnderWrites();
    this.#otherVersion?.settle(wait);
    this.#otherDeployment?.settle(wait);
    if (fleet.canHandOverVote) this.#replaceVoter();
    this.#clients.callAll(this.#nodes, wait);
    const isCurrent = (node: NodeId): boolean => history.stateOf(node).length === history.words.length;
    wait('all states are equal', () => this.#isFormed && this.#nodes.every(isCurrent));
    if (this.#otherDeployment?.isServing) this.#revealOtherDeployment();
  }

  describe(node: NodeId): string[] {
    if (this.simulation.disk(node).damaged) return ['damaged'];
    const { head } = this.#fleet.cluster.stored(node, 'log') ?? {};
    const members = head?.config.members.map(({ id, role }) => `${id} (${role})`) ?? [];
    if (members.length > 0) return [`blocks to ${head!.height}`, `members ${members.join(', ')}`];
    const { round = 0, plan, vote } = this.#fleet.cluster.stored(node, 'pledge') ?? {};
    return [
      `empty, round ${round}, plan ${plan?.group.map(({ id }) => id).join(' ') ?? 'none'}, vote ${vote ?? 'none'}`,
    ];
  }

  readonly #wait: Wait = (goal, holds) => {
    const { simulation } = this;
    for (const end = simulation.now + 120_000; !holds(); simulation.run({ for: 200 })) {
      if (simulation.now > end) throw simulation.violation(`after healing it does not hold that ${goal}`);
    }
  };

  get #isFormed(): boolean {
    const { cluster, addresses, voters } = this.#fleet;
    const hasStarted = (node: NodeId): boolean => {
      const replica = cluster.replica(node);
      // An instance that has diverged is never ready, and is replaced afterwards.
      return replica?.status().ready === true || replica?.whyDiverged !== undefined;
    };
    const isInPlace = (node: NodeId): boolean =>
      hasStarted(node) && cluster.memberAt(node)?.address === addresses.get(node);
    return this.#nodes.every(isInPlace) && voters.length === this.#voters;
  }

  /** Restarts each diverged instance on an empty disk, and waits until it is a member again. */
  #replaceDiverged(): void {
    const submit = (node: NodeId, word: string): void => this.#clients.submit(node, word, undefined);
    const serving = this.#programs.settle(this.#nodes, this.#wait, submit);
    for (const node of this.#nodes.filter((each) => !serving.includes(each))) {
      this.simulation.crash(node);
      this.simulation.loseDisk(node);
      this.#fleet.start(node, this.#freeAddress());
      this.#wait('an instance on an empty disk takes the place of one that has diverged', () => this.#isFormed);
    }
  }

  /** Restarts the distant member and the last node under continuous writes, and checks that they still become ready. */
  #restartUnderWrites(): void {
    const fleet = this.#fleet;
    const { simulation } = this;
    let isWriting = true;
    const write = (): void => {
      if (simulation.isUp(shared)) this.#clients.submit(shared, `steady@${simulation.now}`, undefined);
      if (isWriting) simulation.after(steadyMs, write);
    };
    write();
    for (const node of [distant.node, this.#nodes.at(-1)!]) {
      simulation.crash(node);
      fleet.start(node);
      this.#wait('instances become ready under steady writes', () => this.#isFormed);
    }
    isWriting = false;
    this.#history.count('ready under writes');
  }

  /**
   * One step of a rollout: a voter stops, often during a short failure of its network, and its disk never returns. The
   * others must go on without it.
   */
  #replaceVoter(): void {
    const fleet = this.#fleet;
    const { simulation } = this;
    const voter = fleet.voters[drawIndex(this.#random, fleet.voters.length)]!;
    const others = this.#nodes.filter((node) => node !== voter);
    // Keep the network failure well below `removeAfterMs`, or the learner that should take the vote might be removed.
    const failureMs = this.#random() < 0.5 ? 0 : (this.#random() * this.#removeAfterMs) / 2;
    const setLinks = (set: 'cut' | 'mend'): void => {
      for (const other of others) {
        simulation[set](voter, other);
        simulation[set](other, voter);
      }
    };
    if (failureMs > 0) setLinks('cut');
    simulation.after(failureMs, () => setLinks('mend'));
    simulation.run({ for: this.#random() * failureMs });
    let hasStopped = false;
    fleet.stop(voter, () => (hasStopped = true));
    this.#wait('a voter stops', () => hasStopped);
    simulation.loseDisk(voter);
    this.#clients.callAll(others, this.#wait);
    // The end of an earlier fault may have restarted the voter already.
    if (!simulation.isUp(voter)) fleet.start(voter, this.#freeAddress());
    this.#wait('an instance on an empty disk takes the place of one that has stopped', () => this.#isFormed);
    this.#history.count('handed over for good');
  }

  #revealOtherDeployment(): void {
    this.#listsOtherDeployment = true;
    this.#wait('a healthy cluster reports another history', () => this.#reporters.size === this.#nodes.length);
    this.#history.count('other history reported');
  }

  /** Whether the bootstrap is stuck: the initial members' votes are tied, and the deciding one was on a lost disk. */
  get #isUndecidable(): boolean {
    const { cluster, started } = this.#fleet;
    if (!this.#loss || cluster.head.height > 0) return false;
    const votes = [...started].map((node) => cluster.stored(node, 'pledge')?.vote);
    return [true, false].every((vote) => votes.filter((each) => each === vote).length === (this.#voters - 1) / 2);
  }

  get #runsOutdatedDisk(): boolean {
    return [...this.#fleet.started].some((node) => isOutdated(this.simulation, node));
  }

  #isWhole(node: NodeId): boolean {
    const { swapped, cut, damaged } = this.simulation.disk(node);
    return !swapped && !cut && !damaged;
  }

  /**
   * Returns whether this node may lose its disk now, and if so records the loss. The cluster must first have recovered
   * from any loss at another node. The operations `leave` and `spoil` count as losses too.
   */
  #takeLoss(node: NodeId): boolean {
    const { cluster, voters, started } = this.#fleet;
    const { height, config } = cluster.head;
    const isSound = (other: NodeId): boolean =>
      this.#isWhole(other) &&
      !this.#programs.isTainted(other) &&
      !(this.simulation.isUp(other) && cluster.driver(other).isLeaving) &&
      (!voters.includes(other) || !!cluster.memberAt(other));
    const hasHealed = !this.#loss || (height > 0 && (this.#loss.node === node || height > this.#loss.height));
    const isStable = height === 0 ? node !== shared && this.#voters >= 3 : height > config.height && voters.length >= 3;
    if (!hasHealed || !isStable || ![...started].every((other) => other === node || isSound(other))) return false;
    const loss = (this.#loss = { node, height: Infinity });
    const note = (): void => {
      if (this.#isWhole(node)) this.simulation.after(2_000, () => (loss.height = cluster.head.height + 1));
      else this.simulation.after(200, note);
    };
    this.simulation.after(0, note);
    return true;
  }

  #discover(node: NodeId): readonly string[] | string {
    const { running, voters, addresses } = this.#fleet;
    if (!this.#isHealed && this.#random() < 0.05) return 'the lookup has failed';
    if (copies.includes(node)) return this.#otherDeployment!.discover(node);
    if (node === newVersion) return this.#otherVersion!.discover();
    // Always list the shared node and the voters. One that is down gets an address where nobody answers, because
    // another instance may have taken its real address, and must not answer in its place.
    const always = [shared, ...voters].map((each) =>
      running.includes(each) ? addresses.get(each)! : `former ${each}`,
    );
    if (this.#listsOtherDeployment) always.push(...copies);
    const isListed = (each: NodeId): boolean => this.#random() < (running.includes(each) ? 0.5 : 0.03);
    const listed = this.#isHealed ? running : this.#nodes.filter(isListed);
    return [...always, ...listed.map((each) => addresses.get(each) ?? blackHole)];
  }

  #moveAll(): void {
    const { running } = this.#fleet;
    for (const node of running) this.simulation.crash(node);
    for (const node of running) this.#fleet.start(node, this.#freeAddress());
  }

  #freeAddress(): string {
    const taken = this.#fleet.running.map((node) => this.#fleet.addresses.get(node));
    const free = this.#pool.filter((each) => !taken.includes(each));
    return free[drawIndex(this.#random, free.length)]!;
  }
}
