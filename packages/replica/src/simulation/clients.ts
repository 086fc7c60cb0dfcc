import { invariant, quorumSize, type NodeId, type SynodError, type Time } from '@synod/kernel';
import type { Member } from '@synod/paxos/multi';
import { countExcuse } from '@synod/simulator/internal/excuses';
import type { History } from './history.js';
import type { Wait } from './neighbours.js';
import type { Programs } from './programs.js';
import type { SimulatedCluster } from './simulated-cluster.js';

/** How long a disturbance may go on delaying calls after its end, in virtual ms: links come up, and a leader is elected. */
const aftermathMs = 3_000;

/** The excuse of a call that has failed for a cause. */
export const failedCall = 'a call that a fault has failed';

type Cluster = SimulatedCluster<string, number>;

interface Call {
  readonly what: string;
  readonly node: NodeId;
  readonly beganAt: Time;
  /** Its server was still fetching the history up to its own admission. The operator's change goes on until then. */
  readonly wasJoining: boolean;
  /** It needs a version that its server did not know to be in force. */
  readonly awaitsVersion: boolean;
}

/**
 * The clients of simulated replicas. Every call must end, and may fail only for a cause among the faults and the
 * operator's acts. That goes by what has happened in the simulation and by the committed members, and not by the error.
 */
export class Clients {
  readonly #cluster: Cluster;
  readonly #history: History;
  readonly #programs: Programs;
  readonly #open = new Set<Call>();
  readonly #distant: NodeId | undefined;
  #lastWord = 0;

  /** `distant`: a node whose round trips may take longer than an election timeout, as under the fault `delay`. */
  constructor(cluster: Cluster, history: History, programs: Programs, distant?: NodeId) {
    this.#programs = programs;
    this.#distant = distant;
    this.#cluster = cluster;
    this.#history = history;
  }

  /** The node must be up. `done`: whether the command was answered with its result. */
  submit(node: NodeId, word: string, id: string | undefined, done: (isAnswered: boolean) => void = () => {}): void {
    const replica = this.#cluster.replica(node)!;
    const sufficientVersion = this.#programs.sufficientVersion(node, word, id);
    const awaitsVersion = this.#programs.isNew(word) && replica.status().version !== 2;
    const call = this.#begin(`the command ${word}`, node, awaitsVersion);
    const end = (isAnswered: boolean, error?: SynodError): void => {
      // A server that started with `after` knows of a repeat only that it was applied.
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

  /** After healing: each kind of call succeeds at each of these nodes, and no earlier call is left open. */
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
      // A call may still fail in the aftermath of the last fault.
      wait(`every member takes ${kind}`, () => {
        const isWaiting = (node: NodeId): boolean => this.#openCalls.some((open) => open.node === node);
        // A change of voters can decide a dispute. The cluster checks that only a wrong state gets that verdict.
        const serving = nodes.filter((node) => this.#cluster.replica(node)?.whyDiverged === undefined);
        const due = serving.filter((node) => !served.has(node) && !isWaiting(node) && this.#cluster.replica(node));
        for (const node of due) call(node, (isAnswered) => isAnswered && served.add(node));
        return served.size > 0 && serving.every((node) => served.has(node));
      });
    }
    wait('every call has ended', () => this.#openCalls.length === 0);
  }

  /** Without those whose process has ended. */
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
    countExcuse(this.#history.answers, failedCall);
  }

  #hasCause({ node, beganAt, wasJoining, awaitsVersion }: Call): boolean {
    const replica = this.#cluster.replica(node);
    if (awaitsVersion || replica?.whyDiverged !== undefined) return true;
    // The operator has stopped its server.
    if (replica && this.#cluster.driver(node).isStopRequested) return true;
    const { disturbances, head, membersChangedAt } = this.#cluster;
    const since = beganAt - aftermathMs;
    const isChanging = membersChangedAt >= since || wasJoining;
    if (isChanging || !this.#cluster.memberAt(node)) return true;
    const voters = head.config.members.filter(({ role }) => role === 'voter');
    // A voter that has been away all the time only counts against the majority.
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
