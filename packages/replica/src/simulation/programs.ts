import { createHash } from 'node:crypto';
import { invariant, SynodError, type Clock, type NodeId, type Random } from '@synod/kernel';
import { isMajority, memberOf, type Member } from '@synod/paxos/multi';
import { drawIndex, seededRandom, type OperationDraw, type Timed } from '@synod/simulator';
import { HaltError } from '../halt-error.js';
import type { FullPosition } from '../options.js';
import type { StateMachine } from '../ports/state-machine.js';
import type { History } from './history.js';
import type { Wait } from './neighbours.js';
import { restartNow, type SimulatedCluster } from './simulated-cluster.js';

/**
 * - `halt`: the next command fails on one server, which throws a `HaltError`.
 * - `spoil`: the next new command that one server applies while it is live leaves that server with a wrong state.
 *   Unless `isSilent` is set, the command also has the opposite outcome there.
 * - `deploy`: one server restarts with that release of the program.
 */
export type ProgramOperation =
  | { readonly type: 'halt'; readonly node: NodeId }
  | { readonly type: 'spoil'; readonly node: NodeId; readonly isSilent: boolean }
  | { readonly type: 'deploy'; readonly node: NodeId; readonly release: Release };

export const programOperations = ['halt', 'spoil', 'deploy'] satisfies ProgramOperation['type'][];

type Release = 1 | 2;

/**
 * Where the program keeps its state. With `after` and `skipping`, the state is on disk and survives a restart. With
 * `after`, the program passes the state's height in the option of that name. With `skipping`, `apply` skips the
 * commands that the state includes.
 */
const storages = ['memory', 'memory', 'after', 'skipping'] as const;

/**
 * The flags that a simulated state has in addition to its *words*, which are the commands that it has applied (see
 * {@link History}). The flags are part of every snapshot.
 */
interface Condition {
  /** Whether the state differs from the right one, which shows in the digest and in the outcomes of some commands. */
  isWrong: boolean;
  /** Whether the state was ever wrong, so that its server may have wrong outcomes on record. */
  isTainted: boolean;
}

/** The state that a program with its own storage has saved after a block, and finds again after a restart. */
interface Kept extends Condition {
  readonly disk: string | undefined;
  readonly words: number;
  readonly height: number;
  readonly index: number;
}

interface Process extends Condition {
  readonly release: Release;
  hasHalted: boolean;
}

/**
 * The suffix of the commands that `settle` submits to expose a wrong state. A server with `isWrong` throws for a
 * command that ends in a multiple of 5, as this suffix does. A healthy server returns a result for this suffix, so
 * their outcomes differ.
 */
const probe = 'probe5';

/**
 * The program around the word list of a {@link History}: its releases, its way to keep the state, and its failures.
 *
 * In all runs, only a server whose state was ever wrong is taken for diverged (`mayFind` has two exceptions), nothing
 * is applied after a halt, all servers apply a command with the code of the same release, and release 1 reads no
 * command or snapshot that needs release 2. After healing, every wrong state is reported, provided that a voter runs
 * whose state was never wrong.
 */
export class Programs {
  readonly #history: History;
  readonly #cluster: () => SimulatedCluster<string, number>;
  readonly #storage: (typeof storages)[number];
  readonly #hasDigest: boolean;
  readonly #hasOldSnapshot: boolean;
  readonly #processes = new Map<NodeId, Process>();
  readonly #releases = new Map<NodeId, Release>();
  readonly #kept = new Map<NodeId, Kept>();
  readonly #failures = new Map<NodeId, Exclude<ProgramOperation, { type: 'deploy' }>>();
  /** The release that applied each word first. */
  readonly #appliedBy = new Map<string, Release>();
  /** The words that only release 2 understands. */
  readonly #newWords = new Set<string>();
  /** The nodes whose state has ever been wrong, or is about to be made wrong. */
  readonly #tainted = new Set<NodeId>();
  /** The nodes whose next start has `acceptChangedOutcomes`. */
  readonly #accepting = new Set<NodeId>();
  #isDeploying = false;
  #hasSpoilt = false;
  /** The block in which `spoil` has made a state wrong. Undefined until then. */
  #spoiltHeight: number | undefined;
  #isHealed = false;

  constructor(seed: number, history: History, cluster: () => SimulatedCluster<string, number>) {
    const random = seededRandom(seed, 'program');
    this.#history = history;
    this.#cluster = cluster;
    this.#storage = storages[drawIndex(random, storages.length)]!;
    this.#hasDigest = random() < 0.5;
    this.#hasOldSnapshot = random() < 0.5;
  }

  /** Whether a server may start with a state that includes blocks, without having the results of their commands. */
  get skipsBlocks(): boolean {
    return this.#storage === 'after';
  }

  isTainted(node: NodeId): boolean {
    return this.#tainted.has(node);
  }

  /**
   * The `sufficientVersion` of a word that is about to be submitted. On a server of release 2, a quarter of the words
   * without an id need that release.
   */
  sufficientVersion(node: NodeId, word: string, id: string | undefined): number | undefined {
    const isNew = this.#processes.get(node)!.release === 2 && id === undefined && numberIn(word) % 4 === 0;
    if (!isNew) return 1;
    this.#newWords.add(word);
    return undefined;
  }

  /** Whether only release 2 understands the word, which must therefore wait until version 2 is active. */
  isNew(word: string): boolean {
    return this.#newWords.has(word);
  }

  /** The state machine of a new process. */
  machine(node: NodeId, clock: Clock, random: Random): StateMachine<string> {
    const release = this.#releases.get(node) ?? (this.#isHealed && this.#isDeploying ? 2 : 1);
    const kept = this.#keptState(node);
    const process: Process = { release, hasHalted: false, isWrong: false, isTainted: false, ...kept };
    let index = kept?.index ?? 0;
    let snapshotBy = release;
    this.#processes.set(node, process);
    const list = this.#history.machine(node, clock, random, {
      words: kept?.words ?? 0,
      save: () => JSON.stringify({ release: snapshotBy, isWrong: process.isWrong, isTainted: process.isTainted }),
      load: (text) => {
        const saved = JSON.parse(text) as Process;
        invariant(saved.release <= release, `${node} restores only a snapshot that its release can read`);
        this.#setCondition(node, process, saved);
      },
    });
    const applyBy = (by: Release) => (command: string, position: FullPosition) => {
      const word = command.trimEnd();
      if (position.index <= index && this.#storage === 'skipping') return this.#history.stateOf(node).indexOf(word) + 1;
      this.#check(node, process, word, by);
      const isSpoilt = this.#fail(node, process, position);
      const place = list.apply(word, position) as number;
      index = position.index;
      if (position.last) this.#keep(node, process, place, position);
      const isRightlyRefused = numberIn(word) % 7 === 0;
      const isWronglyRefused = process.isWrong && numberIn(word) % 5 === 0;
      const isRefused = isSpoilt ? !isRightlyRefused : isRightlyRefused || isWronglyRefused;
      if (isRefused) throw Object.assign(new Error(`${word} is refused`), { place });
      return place;
    };
    const snapshotOf = (by: Release) => () => {
      snapshotBy = by;
      return list.snapshot!();
    };
    const earlier = { version: 1, apply: applyBy(1), ...(this.#hasOldSnapshot && { snapshot: snapshotOf(1) }) };
    return {
      version: release,
      acceptChangedOutcomes: this.#accepting.delete(node),
      apply: applyBy(release),
      snapshot: snapshotOf(release),
      restore: (chunks, done) => {
        index = 0;
        this.#kept.delete(node);
        list.restore!(chunks, done);
      },
      ...(release === 2 && { earlierVersions: [earlier] }),
      ...(this.#storage === 'after' && kept && { after: kept.height }),
      ...(this.#hasDigest && { digest: () => this.#digestOf(node, process) }),
    };
  }

  /**
   * Performs or schedules an operation, and returns whether it was allowed. `maySpoil` tells whether a majority of the
   * voters keeps a right state if this node's state is made wrong.
   */
  operate(operation: ProgramOperation, maySpoil: () => boolean): boolean {
    const { simulation } = this.#cluster();
    const { node } = operation;
    if (this.#isHealed) return false;
    if (operation.type === 'deploy') {
      this.#isDeploying = true;
      this.#releases.set(node, operation.release);
      if (simulation.isUp(node)) restartNow(simulation, node);
      return true;
    }
    if (operation.type === 'spoil') {
      // Corrupt a state only if the comparison can detect it. Without a digest, that needs a changed outcome and a
      // state in memory, because a state on disk may survive a crash that loses the record of that outcome.
      const isDetectable = this.#hasDigest || (!operation.isSilent && this.#storage === 'memory');
      if (this.#hasSpoilt || !isDetectable || !maySpoil()) return false;
      this.#hasSpoilt = true;
      this.#tainted.add(node);
    }
    this.#failures.set(node, operation);
    return true;
  }

  /** Whether the platform starts a server again that has ended with this error. */
  restarts(node: NodeId, error: Error): boolean {
    if (error instanceof HaltError) return true;
    if (!(error instanceof SynodError)) return false;
    // A command that returned by mistake, or because it was skipped, throws on replay. The simulated operator then
    // restarts the server with `acceptChangedOutcomes`.
    const mayHaveReturned = this.#tainted.has(node) || this.#storage === 'skipping';
    if (mayHaveReturned && error.message.includes('acceptChangedOutcomes')) {
      this.#accepting.add(node);
      return true;
    }
    const isOutdated = error.message.includes('by version 2');
    if (!isOutdated || this.#processes.get(node)!.release !== 1) return false;
    this.#releases.set(node, 2);
    return true;
  }

  /** Whether a server may find that it has diverged, or that it differs from another. */
  mayFind(node: NodeId, verdict: 'diverged' | 'disputed'): boolean {
    const cluster = this.#cluster();
    if (verdict === 'disputed') return this.#hasSpoilt;
    if (this.#tainted.has(node)) {
      this.#history.count('diverged');
      return true;
    }
    // A healthy node may be judged diverged only by a wrong majority: a node that was once the only voter, or copies of
    // a wrong state that pass for independent.
    const wasSoleVoter = [...this.#tainted].some((each) => cluster.soleVoterAt(each) > -Infinity);
    return wasSoleVoter || this.#mayCopiesOutvote;
  }

  /**
   * Whether a wrong state has spread to a majority of the voters, and no member can show where it went wrong. Without a
   * digest, only a healthy member that was admitted before the spoilt block can show that, because for a later member
   * the absence of a throw in that block proves nothing. docs/operating/divergence.md has an example.
   */
  get #mayCopiesOutvote(): boolean {
    const spoiltHeight = this.#spoiltHeight;
    if (this.#hasDigest || spoiltHeight === undefined) return false;
    const cluster = this.#cluster();
    const { config } = cluster.head;
    const isTainted = (member: Member): boolean => this.isTainted(cluster.nodeOf(member));
    const hasRightWitness = config.members.some((member) => member.since < spoiltHeight && !isTainted(member));
    return !hasRightWitness && isMajority(config.members, (id) => isTainted(memberOf(config, id)!));
  }

  /** Ends the failures, and completes a deploy that has begun. */
  heal(): void {
    this.#isHealed = true;
    this.#failures.clear();
    if (!this.#isDeploying) return;
    this.#releases.clear();
    this.#restartOutdated();
  }

  /** Restarts the running processes that still have release 1. */
  #restartOutdated(): void {
    const { simulation } = this.#cluster();
    for (const [node, { release }] of this.#processes) {
      if (release === 1 && simulation.isUp(node)) restartNow(simulation, node);
    }
  }

  /**
   * Checks, after the faults have ended, that a deploy has finished and wrong states are reported. Returns the `nodes`
   * that have not diverged.
   */
  settle(nodes: readonly NodeId[], wait: Wait, submit: (node: NodeId, word: string) => void): NodeId[] {
    const cluster = this.#cluster();
    const findingOf = (node: NodeId): string | undefined => cluster.replica(node)?.status().divergence?.verdict;
    const isWrong = (node: NodeId): boolean => this.#processes.get(node)!.isWrong;
    if (this.#isDeploying) {
      // `heal` has missed a process whose server was down at that moment, and has since rejoined.
      this.#restartOutdated();
      wait('the new version is in force', () => nodes.some((node) => cluster.replica(node)?.status().version === 2));
      this.#history.count('switched');
    }
    if (!this.#hasSpoilt) return [...nodes];
    const isRightVoter = (node: NodeId): boolean => !this.isTainted(node) && cluster.memberAt(node)?.role === 'voter';
    let probes = 0;
    wait('every wrong state is reported', () => {
      const right = nodes.find((node) => isRightVoter(node) && cluster.replica(node));
      if (right === undefined || nodes.every((node) => !isWrong(node) || findingOf(node) !== undefined)) return true;
      submit(right, `${++probes}${probe}`);
      return false;
    });
    // Give the servers time to finish the comparisons of their states.
    cluster.simulation.run({ for: 5_000 });
    return nodes.filter((node) => findingOf(node) !== 'diverged');
  }

  #check(node: NodeId, process: Process, word: string, by: Release): void {
    const { simulation } = this.#cluster();
    const first = this.#appliedBy.get(word) ?? by;
    this.#appliedBy.set(word, first);
    // Report violations directly. A throw would not end the run, because the replica takes it as the command's outcome.
    if (process.hasHalted) simulation.violation(`${node} applies ${word} after its halt`);
    if (first !== by) simulation.violation(`${word} is applied by two releases`);
    if (by === 1 && this.#newWords.has(word)) simulation.violation(`${word} is applied by the old release`);
  }

  /** Injects the node's pending `halt` or `spoil`, if any. Returns whether the command gets the opposite outcome. */
  #fail(node: NodeId, process: Process, { height }: FullPosition): boolean {
    const failure = this.#failures.get(node);
    // Spoil only on a live node, and only if no server has applied a later command. A changed outcome on replay could
    // make the start fail.
    const isFirstApplication = this.#history.stateOf(node).length >= this.#history.words.length - 1;
    if (!failure || (failure.type === 'spoil' && !(isFirstApplication && this.#cluster().isLive(node)))) return false;
    this.#failures.delete(node);
    if (failure.type === 'halt') {
      process.hasHalted = true;
      this.#history.count('halted');
      throw new HaltError('the disk is full');
    }
    this.#spoiltHeight = height;
    this.#setCondition(node, process, { isWrong: true, isTainted: true });
    return !failure.isSilent;
  }

  #setCondition(node: NodeId, process: Process, { isWrong, isTainted }: Condition): void {
    process.isWrong = isWrong;
    process.isTainted = isTainted || this.#tainted.has(node);
    if (isTainted) this.#tainted.add(node);
  }

  #digestOf(node: NodeId, { release, isWrong }: Process): Uint8Array {
    const words = this.#history.stateOf(node);
    return createHash('sha1')
      .update(`${release} ${isWrong} ${words.length} ${words.at(-1)}`)
      .digest();
  }

  #keep(node: NodeId, { isWrong, isTainted }: Process, words: number, { height, index }: FullPosition): void {
    if (this.#storage !== 'memory')
      this.#kept.set(node, { disk: this.#diskOf(node), words, height, index, isWrong, isTainted });
  }

  /**
   * The saved state that a new process of this node finds, if any. The state is lost when the disk is lost or loses
   * writes. Only a program of the kind `skipping` takes its state to a new disk, and only if it was never wrong.
   */
  #keptState(node: NodeId): Kept | undefined {
    const kept = this.#kept.get(node);
    const { cut, swapped, damaged } = this.#cluster().simulation.disk(node);
    if (!kept || cut || swapped || damaged) return undefined;
    const isSameDisk = kept.disk === this.#diskOf(node);
    return isSameDisk || (this.#storage === 'skipping' && !kept.isTainted) ? kept : undefined;
  }

  #diskOf(node: NodeId): string | undefined {
    return this.#cluster().stored(node, 'identity')?.disk;
  }
}

/**
 * Draws halts for half of the runs, `spoil` operations for a third, and a deploy for a third. Some steps of a deploy
 * are rolled back.
 */
export function drawProgramOperations({ random, nodes, scaled, moment }: OperationDraw): Timed<ProgramOperation>[] {
  const anyNode = (): NodeId => nodes[drawIndex(random, nodes.length)]!;
  const operations: Timed<ProgramOperation>[] = [];
  const halts = random() < 0.5 ? scaled(2) : 0;
  for (let left = halts; left > 0; left--) operations.push({ at: moment(), type: 'halt', node: anyNode() });
  // Draw three attempts to spoil a state, because some will not be allowed. At most one of them takes effect.
  const spoils = random() < 1 / 3 ? 3 : 0;
  for (let left = spoils; left > 0; left--) {
    operations.push({ at: moment(), type: 'spoil', node: anyNode(), isSilent: random() < 0.3 });
  }
  if (random() >= 1 / 3) return operations;
  const begin = moment();
  for (const node of nodes) {
    const at = begin + random() * 8_000;
    operations.push({ at, type: 'deploy', node, release: 2 });
    if (random() >= 0.3) continue;
    operations.push({ at: at + random() * 2_000, type: 'deploy', node, release: 1 });
    operations.push({ at: at + 2_000 + random() * 2_000, type: 'deploy', node, release: 2 });
  }
  return operations;
}

function numberIn(word: string): number {
  return Number(/\d+$/.exec(word)?.[0] ?? 1);
}
