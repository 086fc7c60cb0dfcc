import type { NodeId } from '@synod/kernel';
import { showBallot } from '@synod/paxos';
import { multiMessageTypes, type Message } from '@synod/paxos/multi';
import { faultKinds } from '@synod/simulator';
import type { OperationDraw, Probe, RunningSystem, Schedule, System, Timed } from '@synod/simulator';
import { Clients, congestedCall, failedCall } from './clients.js';
import { History } from './history.js';
import { OperatedCluster } from './operated-cluster.js';
import { drawProgramOperations, programOperations, Programs, type ProgramOperation } from './programs.js';
import type { SimulatedCluster } from './simulated-cluster.js';

/**
 * An action of a simulated client or of the operator, or a failure of the program. `pick`, from 0 to 1, selects one of
 * the servers that are running.
 */
export type ReplicaOperation =
  /**
   * With `once`, the command has an id, and is submitted repeatedly until it has been answered twice. The system
   * `instances` ignores `once`.
   */
  | {
      readonly type: 'submit';
      readonly pick: number;
      readonly word: string;
      readonly once: boolean;
      /** @internal The word is padded to this size. */
      readonly bytes?: number;
    }
  | { readonly type: 'sync'; readonly pick: number }
  | { readonly type: 'join'; readonly server: NodeId; readonly learner: boolean; readonly addFirst: boolean }
  /** If `leader` is true and there is a leader, the operation targets it instead of `server`. */
  | { readonly type: 'remove' | 'replace' | 'stop'; readonly server: NodeId; readonly leader: boolean }
  | ProgramOperation;

/**
 * Replicas with snapshots and a changing membership. In all runs: one block at each height, and the guarantees of
 * {@link History}, {@link Clients} and {@link Programs}. After healing, every intact member that has not diverged has
 * its role, takes each kind of call, holds the same state, and has deleted all but a few of the blocks that its
 * snapshot covers.
 */
export const replicaSystem: System<ReplicaOperation> = {
  name: 'replica',
  operations: [
    'submit',
    'sync',
    'join',
    'remove',
    'replace',
    'stop',
    ...programOperations,
  ] satisfies ReplicaOperation['type'][],
  survives: faultKinds.filter((kind) => kind !== 'lost-write'), // no server can detect that fault
  messages: multiMessageTypes,
  subjectOf(message) {
    const { sender, ...body } = message as Message;
    return `${'ballot' in body ? `ballot ${showBallot(body.ballot)}, ` : ''}height ${sender.height}`;
  },
  answers: [
    'applied',
    'refused',
    'unknown',
    'synced',
    'restored',
    'added',
    'removed',
    'replaced',
    'declined',
    'halted',
    'diverged',
    'switched',
  ],
  ceilings: {
    [failedCall]: { atMost: 0.15, per: 'operation' },
    // Nearly all of these calls fail in the few seeds with the slowest links.
    [congestedCall]: { atMost: 0.12, per: 'operation', oneSeedIn: 30 },
  },
  plan(seed, options = {}) {
    const schedule = OperatedCluster.plan(replicaSystem, seed, options, (draw): Timed<ReplicaOperation>[] => [
      ...drawCalls(draw),
      ...drawProgramOperations(draw),
    ]);
    return OperatedCluster.withSlowLinks<ReplicaOperation>(schedule, options, ({ at, number, bytes }, random) => [
      { at, type: 'submit', pick: random(), word: `large${number}`, once: false, bytes },
      { at: at + random() * 3_000, type: 'sync', pick: random() },
    ]);
  },
  start: (schedule, probe) => new Run(schedule, probe),
};

class Run implements RunningSystem<ReplicaOperation> {
  readonly simulation: RunningSystem['simulation'];
  readonly #cluster: OperatedCluster<string>;
  readonly #history = new History((problem) => this.simulation.violation(problem));
  readonly #clients: Clients;
  readonly #programs: Programs;
  /** Commands with an id that are still being repeated. */
  #repeating = 0;

  constructor(schedule: Schedule<ReplicaOperation>, probe?: Probe) {
    const history = this.#history;
    const servers = (): SimulatedCluster<string, number> => this.#cluster.servers as SimulatedCluster<string, number>;
    const programs = new Programs(schedule.seed, history, servers);
    const application = {
      machine: programs.machine.bind(programs),
      restarts: programs.restarts.bind(programs),
      mayFind: programs.mayFind.bind(programs),
      isTainted: programs.isTainted.bind(programs),
      count: history.count.bind(history),
    };
    this.#programs = programs;
    this.#cluster = new OperatedCluster(schedule, application, probe);
    this.simulation = this.#cluster.simulation;
    this.#clients = new Clients(servers(), history, programs);
    this.#cluster.start();
  }

  get answers(): Readonly<Record<string, number>> {
    return this.#history.answers;
  }

  allows: RunningSystem['allows'] = (fault) => this.#cluster.allows(fault);

  operate(operation: ReplicaOperation): boolean {
    if ('server' in operation) return this.#cluster.operate(operation);
    if ('node' in operation) return this.#programs.operate(operation, () => this.#cluster.canSpare(operation.node));
    if (operation.type === 'submit' && operation.bytes !== undefined)
      this.#history.pad(operation.word, operation.bytes);
    if (operation.type === 'submit' && operation.once) {
      this.#repeat(operation.word, operation.pick);
      return true;
    }
    const node = this.#cluster.pick(operation.pick);
    if (!this.simulation.isUp(node)) return true; // a client that finds no server has made its attempt too
    if (operation.type === 'submit') this.#clients.submit(node, operation.word, undefined);
    else this.#clients.sync(node);
    return true;
  }

  settle(): void {
    const { simulation } = this;
    const wait = (goal: string, holds: () => boolean): void => {
      for (const end = simulation.now + 120_000; !holds(); simulation.run({ for: 200 })) {
        if (simulation.now > end) throw simulation.violation(`after healing it does not hold that ${goal}`);
      }
    };
    this.#programs.heal();
    wait('every change has ended', () => this.#cluster.isIdle);
    wait('every command with an id is answered', () => this.#repeating === 0);
    wait('every member has its role', () => this.#cluster.intact !== undefined);
    const submit = (node: NodeId, word: string): void => this.#clients.submit(node, word, undefined);
    const nodes = this.#programs.settle(this.#cluster.intact!, wait, submit);
    this.#clients.callAll(nodes, wait);
    const { words } = this.#history;
    wait('all states are equal', () => nodes.every((node) => this.#history.stateOf(node).length === words.length));
    wait('only the snapshot and the log after it are stored', () => nodes.every((node) => this.#cluster.isTidy(node)));
  }

  describe(node: NodeId): string[] {
    return this.#cluster.describe(node);
  }

  /** Submits a command with the same id at varying servers, until it has been answered twice. */
  #repeat(word: string, pick: number): void {
    let answers = 0;
    const attempt = (at: number): void => {
      if (answers >= 2) {
        this.#repeating--;
        return;
      }
      const node = this.#cluster.pick(at);
      if (this.simulation.isUp(node))
        this.#clients.submit(node, word, word, (isAnswered) => (answers += Number(isAnswered)));
      this.simulation.after(at * 1_500, () => attempt((at + 0.618) % 1));
    };
    this.#repeating++;
    attempt(pick);
  }
}

export function drawCalls({
  random,
  scaled,
  moment,
}: OperationDraw): Timed<Extract<ReplicaOperation, { pick: number }>>[] {
  return Array.from({ length: scaled(200) }, (_, i) => {
    const call = { at: moment(), pick: random() };
    return random() < 0.3
      ? { ...call, type: 'sync' }
      : { ...call, type: 'submit', word: `w${i + 1}`, once: random() < 0.15 };
  });
}
