import { quorumSize, SynodError, type NodeId, type Random } from '@synod/kernel';
import { isMajority, memberOf, type Change, type Member } from '@synod/paxos/multi';
import { drawIndex, forgetfulFaults, type Fault, type SimulationControls } from '@synod/simulator';
import { orReject } from './history.js';
import type { SimulatedCluster, Start } from './simulated-cluster.js';

/** How long the operator waits for an answer, and the interval at which it checks whether to ask again. */
const [timeoutMs, retryMs] = [2_000, 300];

/** The node on which the replacement of a server runs. */
export const spareOf = (server: NodeId): NodeId => `${server}'`;

/**
 * Adds, removes and replaces the servers of a simulated cluster, and decides which disks may be lost. It keeps a
 * majority of intact disks in every membership that may come about, because nothing is promised without one.
 */
export class Operator<Command> {
  readonly #cluster: SimulatedCluster<Command, unknown>;
  readonly #random: Random;
  readonly #count: (answer: string) => void;
  readonly #isTainted: (node: NodeId) => boolean;
  /**
   * The changes of membership that were requested and are still being attempted, by the server that they concern.
   */
  readonly #changing = new Map<NodeId, Change>();
  readonly #starts = new Map<NodeId, Start>();
  readonly #started: Set<NodeId>;
  /** The number of replacement servers that have started, but have not stored their disk's id yet. */
  #starting = 0;

  constructor(
    cluster: SimulatedCluster<Command, unknown>,
    count: (answer: string) => void,
    isTainted: (node: NodeId) => boolean = () => false,
  ) {
    this.#isTainted = isTainted;
    this.#cluster = cluster;
    this.#random = cluster.simulation.random('operator');
    this.#count = count;
    this.#started = new Set(cluster.founders);
  }

  get isIdle(): boolean {
    return this.#changing.size === 0 && this.#starting === 0;
  }

  /** The members that still have the disk with which they were admitted, with no writes lost. */
  get intact(): Member[] {
    return this.#cluster.head.config.members.filter((member) => this.#isIntact(member));
  }

  /** How a node starts on a disk that is not admitted. */
  startOf(node: NodeId): Start {
    const { founders, simulation, head } = this.#cluster;
    const others = founders.filter((id) => id !== node);
    if (simulation.now === 0) return 'founder';
    const isSwapped = simulation.disk(node).swapped;
    if (this.#starts.has(node) && !isSwapped) return this.#starts.get(node)!;
    // Restart as an initial member only if all other initial members still have their first disks. Several of them on
    // empty disks could bootstrap a second cluster.
    const knowing = others.filter((id) => memberOf(head.config, id)?.since === 0 && this.#cluster.memberAt(id));
    if (founders.includes(node) && others.length > 0 && knowing.length === others.length) return 'founder';
    return isSwapped ? 'replacement' : 'join';
  }

  /** Starts a server that is no member on an empty disk, or changes the role of one that is. */
  join(id: NodeId, learner: boolean, addFirst: boolean): boolean {
    const { head } = this.#cluster;
    const member = memberOf(head.config, id);
    const change: Change = { type: 'add', id, address: member?.address ?? id, learner };
    if (member) return this.#change(change, 'added');
    if (this.#changing.has(id) || !this.#mayWipe(id)) return false;
    const start = (): void => {
      if (!this.#mayWipe(id) || this.#cluster.memberAt(id)) return;
      if (this.#cluster.simulation.isUp(id)) this.#cluster.simulation.crash(id);
      this.#cluster.simulation.loseDisk(id);
      this.#start(id, learner ? 'learner' : 'join');
    };
    if (addFirst) return this.#change(change, 'added', start);
    start();
    return true;
  }

  remove(id: NodeId): boolean {
    if (!memberOf(this.#cluster.head.config, id)) return false;
    return this.#change({ type: 'remove', id }, 'removed');
  }

  /** Replaces a member with a new server on its spare node. The old process is left running. */
  replace(id: NodeId): boolean {
    const address = spareOf(id);
    const { simulation, head } = this.#cluster;
    if (this.#started.has(address) || this.#runsOutdatedDisk || !memberOf(head.config, id)) return false;
    this.#start(address, 'replacement');
    const ask = (): void => {
      const disk = this.#cluster.stored(address, 'identity')?.disk;
      if (disk === undefined) return simulation.after(50, ask);
      this.#starting--;
      this.#change({ type: 'replace', id, address, disk }, 'replaced');
    };
    this.#starting++;
    ask();
    return true;
  }

  /** Whether this fault may be injected now, without going beyond the faults that the replica promises to survive. */
  allows(fault: Fault): boolean {
    if (!forgetfulFaults.includes(fault.kind) || !('node' in fault)) return true;
    const { simulation } = this.#cluster;
    const { node } = fault;
    const others = [...this.#started].filter((other) => other !== node);
    if (others.some((other) => isOutdated(simulation, other)) || !this.#isSettled || !this.keepsMajority(node))
      return false;
    return isRollbackExposed(this.#cluster, fault, others);
  }

  get #isSettled(): boolean {
    const { height, config } = this.#cluster.head;
    return config.height === 0 || height > config.height;
  }

  get #runsOutdatedDisk(): boolean {
    return [...this.#started].some((node) => isOutdated(this.#cluster.simulation, node));
  }

  #mayWipe(node: NodeId): boolean {
    const { simulation } = this.#cluster;
    const { swapped, damaged } = simulation.disk(node);
    return this.#isSettled && !this.#runsOutdatedDisk && !swapped && !damaged && !simulation.isCrashed(node);
  }

  #isIntact({ address }: Member): boolean {
    const { swapped, cut } = this.#cluster.simulation.disk(address);
    if (swapped || cut || !this.#cluster.memberAt(address)) return false;
    return this.#cluster.stored(address, 'identity')!.since !== undefined;
  }

  /** Whether intact voters are a majority however the open changes end, even if the disk of `lost` is gone. */
  keepsMajority(lost?: NodeId): boolean {
    let [intact, voters] = [0, 0];
    for (const member of this.#cluster.head.config.members) {
      const change = this.#changing.get(member.id);
      if (member.role === 'learner' && !change) continue;
      // A server whose state may be wrong counts as lost, because once it has diverged it gives no peer its snapshot.
      const isLost = member.address === lost || this.#isTainted(member.address);
      if (isLost || change?.type === 'replace' || !this.#isIntact(member)) voters++;
      else if (member.role === 'voter' && !change) [intact, voters] = [intact + 1, voters + 1];
    }
    return intact >= quorumSize(voters);
  }

  #start(node: NodeId, start: Start): void {
    this.#starts.set(node, start);
    this.#started.add(node);
    this.#cluster.simulation.restart(node);
  }

  /**
   * Requests a change from random members until it succeeds or is rejected as invalid. Returns false, without asking,
   * if the server already has an open change, or if the change would endanger the majority.
   */
  #change(change: Change, answer: string, then?: () => void): boolean {
    const { simulation } = this.#cluster;
    if (this.#changing.has(change.id)) return false;
    this.#changing.set(change.id, change);
    if (!this.keepsMajority()) return !this.#changing.delete(change.id);
    const end = (): boolean => this.#changing.delete(change.id);
    const ask = (): void => {
      const { members } = this.#cluster.head.config;
      const node = members[drawIndex(this.#random, members.length)]!.address;
      const replica = this.#cluster.replica(node);
      let isOpen = replica !== undefined;
      const resolve = (): void => {
        end();
        this.#count(answer);
        if (then) simulation.after(0, then);
      };
      const reject = (error: unknown): void => {
        if (!(error instanceof SynodError)) throw error;
        isOpen = false;
        if (error.code === 'unknown_server' || error.code === 'invalid_argument') end();
        if (error.code === 'no_quorum') this.#count('declined');
      };
      orReject(reject, () => replica?.change(change, { timeoutMs }, { resolve, reject }));
      // Ask again only after the last request has failed or its process has ended. With two requests open, one could
      // still make the change after the operator considers it finished.
      const watch = (): void => {
        if (this.#changing.get(change.id) !== change) return;
        if (isOpen && this.#cluster.replica(node) === replica) simulation.after(retryMs, watch);
        else ask();
      };
      simulation.after(retryMs, watch);
    };
    ask();
    return true;
  }
}

type Disks = Pick<SimulatedCluster<never, unknown>, 'simulation' | 'stored' | 'soleVoterAt'>;

/** Whether a node runs, or is about to run, on a disk that has lost writes. */
export function isOutdated(simulation: SimulationControls, node: NodeId): boolean {
  const { cut, swapped } = simulation.disk(node);
  return cut && (swapped || simulation.isUp(node) || simulation.isCrashed(node));
}

/**
 * Whether the other nodes will refuse a disk that this fault rolls back. For a fault other than `lying-fsync`, this is
 * true if the node's disk has lost no writes.
 */
export function isRollbackExposed(cluster: Disks, fault: Extract<Fault, { node: NodeId }>, others: NodeId[]): boolean {
  const [{ simulation }, { node }] = [cluster, fault];
  // Peers cannot stop a rolled-back disk that takes itself for the only voter: it serves until one of them reaches it.
  const wasSoleVoter = 'forMs' in fault && simulation.now - fault.forMs <= cluster.soleVoterAt(node);
  if (fault.kind === 'lying-fsync' ? wasSoleVoter : simulation.disk(node).cut && isSoleVoter(cluster, node))
    return false;
  // A rollback is detected only by peers that remember the lost writes, so all other disks must be intact.
  const areWhole = others.every((other) => !simulation.disk(other).swapped && !simulation.disk(other).damaged);
  if (fault.kind === 'lying-fsync') return areWhole && simulation.isRollbackDetected(node, fault.kept, others);
  if (fault.kind !== 'swapped-disk' || !simulation.disk(node).cut) return true;
  return areWhole && simulation.isKnownOutdated(node, others);
}

function isSoleVoter(cluster: Disks, node: NodeId): boolean {
  const log = cluster.simulation.disk(node).damaged ? undefined : cluster.stored(node, 'log');
  return log !== undefined && isMajority(log.head.config.members, (id) => id === node);
}
