import { invariant, type NodeId } from '@synod/kernel';
import { showBallot } from '@synod/paxos';
import { multiKeys, multiMessageTypes, type Message } from '@synod/paxos/multi';
import { drawIndex, drawSchedule, faultKinds, faultPlan, seededRandom } from '@synod/simulator';
import type { OperationDraw, Probe, RunningSystem, Schedule, System, Timed } from '@synod/simulator';
import { History } from './history.js';
import { Operator, spareOf } from './operator.js';
import { SimulatedCluster } from './simulated-cluster.js';

/** What a client or the operator does. `pick`, from 0 to 1, selects one of the servers that are running. */
export type ReplicaOperation =
  /** With `once` it has an id, and is repeated until it is answered, and once more. */
  | { readonly type: 'submit'; readonly pick: number; readonly word: string; readonly once: boolean }
  | { readonly type: 'sync'; readonly pick: number }
  | { readonly type: 'join'; readonly server: NodeId; readonly learner: boolean; readonly addFirst: boolean }
  /** `leader`: the leader instead of `server`, if there is one. */
  | { readonly type: 'remove' | 'replace' | 'stop'; readonly server: NodeId; readonly leader: boolean };

/**
 * Replicas with snapshots and a changing membership. In all runs: one block at each height, and the guarantees of
 * {@link History}. After healing, every intact member has its role, takes commands, holds the same state, and stores
 * nothing that its snapshot has replaced.
 */
export const replicaSystem: System<ReplicaOperation> = {
  name: 'replica',
  operations: ['submit', 'sync', 'join', 'remove', 'replace', 'stop'] satisfies ReplicaOperation['type'][],
  survives: faultKinds.filter((kind) => kind !== 'lost-write'), // which nobody can notice
  messages: multiMessageTypes,
  subjectOf(message) {
    const { sender, ...body } = message as Message;
    return `${'ballot' in body ? `ballot ${showBallot(body.ballot)}, ` : ''}height ${sender.height}`;
  },
  answers: ['applied', 'refused', 'unknown', 'synced', 'restored', 'added', 'removed', 'replaced', 'declined'],
  plan(seed, options = {}) {
    const limits = {
      founders: [5, 3, 1, 3, 2][seed % 5]!,
      snapshotEvery: seed % 7 === 0 ? 0 : 3 + (seed % 37),
      chunkBytes: 128 << (seed % 4),
      keptBlocks: seed % 2 === 0 ? 0 : 3,
      blockBytes: seed % 11 < 4 ? 20 : 1 << 20,
    };
    const schedule = drawSchedule<ReplicaOperation>(replicaSystem, seed, options, limits, (draw) => [
      ...drawCalls(draw),
      ...drawChanges(draw, limits.founders),
    ]);
    return options.faults ? schedule : withEnoughFaults(schedule);
  },
  start: (schedule, probe) => new Run(schedule, probe),
};

class Run implements RunningSystem<ReplicaOperation> {
  readonly simulation: SimulatedCluster<string, number>['simulation'];
  readonly #cluster: SimulatedCluster<string, number>;
  readonly #history = new History((problem) => this.simulation.violation(problem));
  readonly #operator: Operator;
  readonly #stopping = new Set<NodeId>();
  /** Commands with an id that are still being repeated. */
  #repeating = 0;

  constructor({ seed, nodes, network, disk, limits, operations }: Schedule<ReplicaOperation>, probe?: Probe) {
    const { founders = nodes.length, snapshotEvery, chunkBytes, ...tuning } = limits;
    const hasReplacements = operations.some(({ type }) => type === 'replace');
    this.#cluster = new SimulatedCluster<string, number>({
      ...{ seed, nodes, network, disk, probe },
      spares: new Map(hasReplacements ? nodes.map((node) => [spareOf(node), node]) : []),
      founders: nodes.slice(0, founders),
      tuning: { heartbeatMs: 300, electionMs: 900, ...tuning },
      startOf: (node) => this.#operator.startOf(node),
      machine: (...process) => ({
        ...this.#history.machine(...process),
        snapshotEvery: snapshotEvery || undefined,
        chunkBytes,
      }),
    });
    this.simulation = this.#cluster.simulation;
    this.#operator = new Operator(this.#cluster, (answer) => this.#history.count(answer));
    this.#cluster.start();
  }

  get answers(): Readonly<Record<string, number>> {
    return this.#history.answers;
  }

  allows: RunningSystem['allows'] = (fault) => this.#operator.allows(fault);

  operate(operation: ReplicaOperation): boolean {
    if (operation.type === 'join') return this.#operator.join(operation.server, operation.learner, operation.addFirst);
    if ('server' in operation) {
      const server = (operation.leader && this.#leader()) || operation.server;
      return operation.type === 'stop' ? this.#stop(server) : this.#operator[operation.type](server);
    }
    if (operation.type === 'submit' && operation.once) {
      this.#repeat(operation.word, operation.pick);
      return true;
    }
    const node = this.#pick(operation.pick);
    const replica = this.#cluster.replica(node);
    if (replica && operation.type === 'submit') this.#history.submit(replica, operation.word, undefined);
    else if (replica) this.#history.sync(node, replica);
    return true; // a client that finds no server has made its attempt too
  }

  settle(): void {
    const { simulation } = this;
    const wait = (goal: string, holds: () => boolean): void => {
      for (const end = simulation.now + 120_000; !holds(); simulation.run({ for: 200 })) {
        if (simulation.now > end) throw simulation.violation(`after healing it does not hold that ${goal}`);
      }
    };
    wait('every change has ended', () => this.#operator.isIdle && this.#stopping.size === 0);
    wait('every command with an id is answered', () => this.#repeating === 0);
    wait('every member has its role', () => this.#operator.intact.every(({ role }) => role !== 'joining'));
    const nodes = this.#operator.intact.map(({ address }) => address);
    const served = new Set<NodeId>();
    let attempts = 0;
    const submit = (node: NodeId): void => {
      const replica = this.#cluster.replica(node);
      invariant(replica, `${node} is a member, and runs`);
      const done = (isAnswered: boolean): unknown => (isAnswered ? served.add(node) : submit(node));
      this.#history.submit(replica, `last${++attempts}`, undefined, done);
    };
    nodes.forEach(submit);
    wait('every member takes commands', () => served.size === nodes.length);
    const { words } = this.#history;
    wait('all states are equal', () => nodes.every((node) => this.#history.stateOf(node).length === words.length));
    wait('only the snapshot and the log after it are stored', () => nodes.every((node) => this.#isTidy(node)));
  }

  describe(node: NodeId): string[] {
    if (this.simulation.disk(node).damaged) return ['damaged'];
    const [log, snapshots] = [this.#cluster.stored(node, 'log'), this.#cluster.stored(node, 'snapshots')];
    if (!log) return ['empty'];
    const { head, promised, accepted } = log;
    return [
      `blocks ${snapshots?.first ?? 1} to ${head.height}, snapshot of block ${snapshots?.current?.head.height ?? 'none'}`,
      `promised ${showBallot(promised)}, accepted ${accepted ? showBallot(accepted) : 'none'}`,
      `members ${head.config.members.map(({ id, role }) => `${id} (${role})`).join(', ')}`,
    ];
  }

  #isTidy(node: NodeId): boolean {
    const { first = 1, current } = this.#cluster.stored(node, 'snapshots') ?? {};
    const keys = [...this.simulation.durable(node).keys()];
    const chunks = keys.filter((key) => key.startsWith('snapshot/')).length;
    const isReplaced = (key: string): boolean => key.startsWith('log/') && key < multiKeys.block(first);
    return chunks === (current?.chunks ?? 0) && !keys.some(isReplaced) && first + 16 > (current?.head.height ?? 0);
  }

  #pick(pick: number): NodeId {
    const { nodes } = this.simulation;
    const running = nodes.filter((node) => this.simulation.isUp(node));
    return running[Math.floor(pick * running.length)] ?? nodes[0]!;
  }

  #leader(): NodeId | undefined {
    return this.#cluster.head.config.members.find(({ id, address }) => {
      return this.#cluster.replica(address)?.status().leader === id;
    })?.id;
  }

  /** Repeats a command on one server after another, until two have answered. */
  #repeat(word: string, pick: number): void {
    let answers = 0;
    const attempt = (at: number): void => {
      if (answers >= 2) return void this.#repeating--;
      const replica = this.#cluster.replica(this.#pick(at));
      if (replica) this.#history.submit(replica, word, word, (isAnswered) => (answers += Number(isAnswered)));
      this.simulation.after(at * 1_500, () => attempt((at + 0.618) % 1));
    };
    this.#repeating++;
    attempt(pick);
  }

  /** An orderly restart, with a hand-over. */
  #stop(node: NodeId): boolean {
    const { simulation } = this;
    const replica = this.#cluster.replica(node);
    if (!replica || this.#stopping.has(node)) return false;
    this.#stopping.add(node);
    replica.retire(() => {});
    simulation.after(200, () => {
      this.#stopping.delete(node);
      if (this.#cluster.replica(node) !== replica) return;
      simulation.crash(node);
      simulation.restart(node);
    });
    return true;
  }
}

/** A fault of a server that has not joined or has left does nothing, so those of the network must make up the minimum. */
function withEnoughFaults(schedule: Schedule<ReplicaOperation>): Schedule<ReplicaOperation> {
  const { seed, nodes, forMs, faults } = schedule;
  const partition = Math.max(0, 5 - faults.filter((fault) => !('node' in fault)).length);
  const more = faultPlan(seededRandom(seed, 'partitions'), { nodes, forMs, counts: { partition } });
  return { ...schedule, faults: [...faults, ...more].sort((a, b) => a.at - b.at) };
}

function drawCalls({ random, scaled, moment }: OperationDraw): Timed<ReplicaOperation>[] {
  return Array.from({ length: scaled(200) }, (_, i) => {
    const call = { at: moment(), pick: random() };
    return random() < 0.3
      ? { ...call, type: 'sync' }
      : { ...call, type: 'submit', word: `w${i + 1}`, once: random() < 0.15 };
  });
}

/** The servers that are no founders join early. In three runs of four, others come and go all the time. */
function drawChanges({ random, nodes, scaled, moment }: OperationDraw, founders: number): Timed<ReplicaOperation>[] {
  const join = (at: number, server: NodeId): Timed<ReplicaOperation> => {
    return { at, type: 'join', server, learner: random() < 0.15, addFirst: random() < 0.3 };
  };
  const changes = Array.from({ length: random() < 0.25 ? 0 : scaled(drawIndex(random, 12)) }, () => {
    const [at, server] = [moment(), nodes[drawIndex(random, nodes.length)]!];
    const type = (['join', 'remove', 'remove', 'replace', 'stop'] as const)[drawIndex(random, 5)]!;
    if (type === 'join') return [join(at, server)];
    const change: Timed<ReplicaOperation> = { at, type, server, leader: random() < 0.4 };
    return type === 'remove' ? [change, join(Math.max(at, moment()), server)] : [change];
  });
  return [...nodes.slice(founders).map((server) => join(moment() / 4, server)), ...changes.flat()];
}
