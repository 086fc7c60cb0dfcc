import { invariant, quorumSize, type NodeId, type SynodError, type Time } from '@synod/kernel';
import type { Member } from '@synod/paxos/multi';
import { countExcuse } from '@synod/simulator/internal/excuses';
import type { History } from './history.js';
import type { Wait } from './neighbours.js';
import type { Programs } from './programs.js';
import type { SimulatedCluster } from './simulated-cluster.js';

/** How long a disturbance may go on delaying calls after its end, in virtual ms: links come up, and a leader is elected. */
const aftermathMs = 3_000;

/** The label under which calls are counted that failed because of a fault. The simulator limits their share. */
export const failedCall = 'a call that a fault has failed';
/** The same for calls that failed while large messages filled a slow link. */
export const congestedCall = 'a call that a congested link has failed';

type Cluster = SimulatedCluster<string, number>;

interface Call {
  readonly what: string;
  readonly node: NodeId;
  readonly beganAt: Time;
  /** Whether the server had not yet caught up to its own admission. That counts as an ongoing change of membership. */
  readonly wasJoining: boolean;
  /** Whether the command needs a version that was not yet active on its server when the call began. */
  readonly awaitsVersion: boolean;
}

/**
 * The clients of simulated replicas. A call must end unless its process ends first, and may fail only if a fault or an
 * action of the operator explains it. That is judged from the simulation's events and the state of the cluster, and not
 * from the error's code.
 */
export class Clients {
  readonly #cluster: Cluster;
  readonly #history: History;
  readonly #programs: Programs;
  readonly #open = new Set<Call>();
  readonly #distant: NodeId | undefined;
  #lastWord = 0;

  /** `distant`: a node with a slow link, whose round trips may take longer than an election timeout. */
  constructor(cluster: Cluster, history: History, programs: Programs, distant?: NodeId) {
    this.#programs = programs;
    this.#distant = distant;
    this.#cluster = cluster;
    this.#history = history;
  }

  /**
   * Submits a word, which is a command of {@link History}, at a running node. The argument of `done` says whether the
   * command was answered.
   */
  submit(node: NodeId, word: string, id: string | undefined, done: (isAnswered: boolean) => void = () => {}): void {
    const replica = this.#cluster.replica(node)!;
    const sufficientVersion = this.#programs.sufficientVersion(node, word, id);
    const awaitsVersion = this.#programs.isNew(word) && replica.status().version !== 2;
    const call = this.#begin(`the command ${word}`, node, awaitsVersion);
    const end = (isAnswered: boolean, error?: SynodError): void => {
      // A server that started with `after` may lack the result for a repeated id. Its error `wasApplied` counts as an
      // answer.
      const isKnownRepeat = id !== undefined && error?.wasApplied === true && this.#programs.skipsBlocks;
      this.#end(call, isKnownRepeat ? undefined : error);
      done(isAnswered || isKnownRepeat);
    };
    this.#history.submit(replica, word, id, end, sufficientVersion);
  }

  sync(node: NodeId, done: (isAnswered: boolean) => void = () => {}): void {
    const call = this.#begin('a read', node);
    const end = (error?: SynodError): void => {
      this.#end(call, error);
      done(error === undefined);
    };
    this.#history.sync(node, this.#cluster.replica(node)!, end, end);
  }

  /**
   * Checks, after the faults have ended, that each kind of call succeeds at those of the nodes that have not diverged,
   * and that no call of a process that still runs is left open.
   */
  callAll(nodes: readonly NodeId[], wait: Wait): void {
    const kinds: Record<string, (node: NodeId, done: (isAnswered: boolean) => void) => void> = {
      commands: (node, done) => this.submit(node, `last${++this.#lastWord}`, undefined, done),
      'commands with an id': (node, done) => {
        const word = `last${++this.#lastWord}`;
        this.submit(node, word, word, done);
      },
      reads: (node, done) => this.sync(node, done),
    };
    for (const [kind, call] of Object.entries(kinds)) {
      const served = new Set<NodeId>();
      // Retry until every serving node has answered, because a call may still fail shortly after the last fault.
      wait(`every member takes ${kind}`, () => {
        const isWaiting = (node: NodeId): boolean => this.#openCalls.some((open) => open.node === node);
        // Skip the nodes that have diverged. That can still happen here, when a change of voters gives one of two
        // differing states a majority. `Programs.mayFind` decides separately whether that verdict is justified.
        const serving = nodes.filter((node) => this.#cluster.replica(node)?.whyDiverged === undefined);
        const due = serving.filter((node) => !served.has(node) && !isWaiting(node) && this.#cluster.replica(node));
        for (const node of due) call(node, (isAnswered) => isAnswered && served.add(node));
        return served.size > 0 && serving.every((node) => served.has(node));
      });
    }
    wait('every call has ended', () => this.#openCalls.length === 0);
  }

  /** The calls that are still open, except those whose process has ended since they began. */
  get #openCalls(): Call[] {
    return [...this.#open].filter(({ node, beganAt }) => !this.#cluster.disturbances.hasStopped(node, beganAt));
  }

  #begin(what: string, node: NodeId, awaitsVersion = false): Call {
    const wasJoining = !this.#cluster.replica(node)!.hasCaughtUp;
    const call = { what, node, beganAt: this.#cluster.simulation.now, wasJoining, awaitsVersion };
    this.#open.add(call);
    return call;
  }

  #end(call: Call, error: SynodError | undefined): void {
    this.#open.delete(call);
    if (!error) return;
    invariant(this.#hasCause(call), `${call.what} at ${call.node} fails without a cause: ${error.message}`);
    const wasCongested = this.#cluster.disturbances.wasCongested(call.beganAt);
    countExcuse(this.#history.answers, wasCongested ? congestedCall : failedCall);
  }

  #hasCause({ node, beganAt, wasJoining, awaitsVersion }: Call): boolean {
    const replica = this.#cluster.replica(node);
    if (awaitsVersion || replica?.whyDiverged !== undefined) return true;
    // A call may fail if the operator is stopping its server.
    if (replica && this.#cluster.driver(node).isStopRequested) return true;
    const { disturbances, head, membersChangedAt } = this.#cluster;
    const since = beganAt - aftermathMs;
    const isChanging = membersChangedAt >= since || wasJoining;
    if (isChanging || !this.#cluster.memberAt(node)) return true;
    const voters = head.config.members.filter(({ role }) => role === 'voter');
    // A voter that was absent throughout the call does not by itself excuse a failure. It only leaves fewer voters to
    // form a majority.
    const present = voters.filter((voter) => !this.#wasAwaySince(voter, since)).map((it) => this.#cluster.nodeOf(it));
    const near = present.filter((voter) => voter !== this.#distant);
    if (node === this.#distant || near.length < quorumSize(voters.length)) return true;
    const involved = [node, ...present];
    return involved.some((a) => involved.some((b) => !disturbances.areConnected(a, b, since)));
  }

  #wasAwaySince(voter: Member, since: Time): boolean {
    const { simulation, disturbances } = this.#cluster;
    const node = this.#cluster.nodeOf(voter);
    if (disturbances.hasStopped(node, since)) return false;
    const runsOnItsDisk = simulation.isUp(node) && this.#cluster.memberAt(node)?.id === voter.id;
    return !runsOnItsDisk;
  }
}
