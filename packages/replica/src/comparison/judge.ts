// Decides from the reports in the log whether this server has diverged. `judge` is a pure function. `comparison.ts`
// defines the terms, such as evidence, witness and verdict.
//
// A server has diverged only if a majority of the voters agree with each other and differ from it, and each of them has
// computed its answer independently. Say that the state of S1 is wrong, and S2 restores a snapshot of S1. The two then
// agree, but S2 only repeats the error of S1, so they must not outvote the healthy S3.
import type { NodeId } from '@synod/kernel';
import type { Difference, Evidence, Witness } from '../encoding/report.js';
import type { VersionTag } from '../encoding/version-tag.js';
import { agree, differ, digestAt, outcomesAt } from './evidence.js';
import type { Observation } from './evidence.js';

export interface JudgeInput {
  readonly self: NodeId;
  readonly version: VersionTag;
  readonly own: Evidence;
  /** The servers whose latest report `Comparison` holds. This server may be among them. */
  readonly witnesses: readonly Witness[];
  /** The witnesses that may share a state whose outcomes a majority has found wrong. See `Trial.#refute`. */
  readonly refuted: ReadonlySet<NodeId>;
  /** Whether a witness has reported from a disk that is still a member. */
  readonly isMember: (witness: Witness) => boolean;
  /** The size of a majority of the present voters. */
  readonly quorum: number;
  /** Whether this server takes digests. */
  readonly hasDigests: boolean;
  /** The last height for which a majority of the voters reported the same digest as this server took, or 0. */
  readonly matchedAt: number;
}

export interface Judgement {
  /** The blocks in which a majority of the voters contradicts this server. Undefined if there are none. */
  readonly verdict: Difference | undefined;
  readonly witnesses: readonly Witness[];
  readonly refuted: Set<NodeId>;
  /** No outcome up to this height needs to be kept or reported any more. */
  readonly settledUpTo: number;
  readonly matchedAt: number;
}

/** A point on which servers are compared: which commands of a block threw, or the digest of the state after it. */
interface Question {
  readonly kind: Difference['kind'];
  readonly height: number;
}

interface Answer {
  readonly witness: Witness;
  readonly observation: Observation;
}

/**
 * Compares this server's evidence with the reports. Heights go in order, so a verdict names the first difference that a
 * majority decides against this server.
 */
export function judge(given: JudgeInput): Judgement {
  return new Trial(given).run();
}

class Trial {
  readonly #case: JudgeInput;
  readonly #witnesses: Map<NodeId, Witness>;
  readonly #refuted: Set<NodeId>;
  #settledUpTo: number;
  #matchedAt: number;
  /** The lowest height at which this run has left a question about outcomes unsettled. */
  #firstOpen = Infinity;
  /** The lowest such height at which two members contradict each other. This server need not be one of them. */
  #firstContested = Infinity;

  constructor(given: JudgeInput) {
    this.#case = given;
    this.#witnesses = new Map(given.witnesses.map((witness) => [witness.server, witness]));
    this.#refuted = new Set(given.refuted).intersection(this.#witnesses);
    this.#settledUpTo = given.own.from;
    this.#matchedAt = given.matchedAt;
  }

  run(): Judgement {
    let verdict: Difference | undefined;
    for (const question of this.#questions()) {
      verdict = this.#decide(question);
      if (verdict) break;
    }
    const witnesses = [...this.#witnesses.values()];
    // Keep the evidence from the first undecided difference on, because a voter that is down may return and decide it.
    const undecided = this.#differences().map(({ to }) => to - 1);
    // Keep a block that two other members dispute as well. Say that S1 and S2 differ on it, and S3 copies the state of
    // S2. A server that dropped the block would later take S3 for an independent witness. `Comparison` bounds the
    // evidence, however long the dispute lasts.
    const settledUpTo = Math.min(this.#settledUpTo, this.#firstContested - 1, ...undecided);
    return { verdict, witnesses, refuted: this.#refuted, settledUpTo, matchedAt: this.#matchedAt };
  }

  #questions(): Question[] {
    const { own, witnesses } = this.#case;
    const all = [own, ...witnesses.map(({ report }) => report)];
    const thrownAt = all.flatMap(({ throws }) => throws.map(({ height }) => height));
    const digestedAt = all.flatMap(({ digests }) => digests.map(({ height }) => height));
    const questions: Question[] = [];
    for (const height of new Set(thrownAt)) {
      if (height > own.from && height <= own.to) questions.push({ kind: 'outcomes', height });
    }
    for (const height of new Set(digestedAt)) questions.push({ kind: 'digest', height });
    return questions.sort((a, b) => a.height - b.height);
  }

  /** Compares all servers' answers to one question. Returns a verdict if a majority contradicts this server. */
  #decide(question: Question): Difference | undefined {
    const { self, own } = this.#case;
    const answers = this.#answersTo(question);
    const quorum = Math.max(this.#case.quorum, ...answers.map(({ witness }) => witness.report.quorum));
    const mine = this.#observe(own, question);
    const others = answers.filter(({ witness }) => witness.server !== self);
    const against = others.filter(({ observation }) => mine && differ(mine, observation));
    const independent = against.filter((answer) => this.#isIndependent(answer, question));
    // A verdict needs a majority with one and the same answer. Servers that differ from this server, but also from each
    // other, do not show who is right.
    if (this.#sharedBy(quorum, independent)) return this.#differenceAt(question);

    const matching = others.filter(({ observation }) => mine && agree(mine, observation));
    if (question.kind === 'digest') for (const { witness } of matching) this.#noteSameState(witness, question.height);
    const votes = answers.filter(({ witness }) => witness.report.isVoter && !hasCopied(witness, question));
    const common = this.#sharedBy(quorum, votes);
    const isSettled = common !== undefined && !(mine && differ(mine, common));
    if (isSettled) this.#settle(question, mine !== undefined);
    else this.#leaveOpen(question, answers, against);
    if (isSettled && question.kind === 'outcomes') this.#refute(question, answers, common);
    return undefined;
  }

  /** Collects each server's answer to a question, leaving out the servers that have reported their own divergence. */
  #answersTo(question: Question): Answer[] {
    const answers: Answer[] = [];
    for (const witness of this.#witnesses.values()) {
      const observation = this.#observe(witness.report, question);
      if (observation && !witness.report.verdict) answers.push({ witness, observation });
    }
    return answers;
  }

  #observe(evidence: Evidence, { kind, height }: Question): Observation | undefined {
    return kind === 'outcomes' ? outcomesAt(evidence, height) : digestAt(evidence, height, this.#case.version);
  }

  /**
   * Whether an answer counts towards a verdict: a voter has computed it, and any state that the voter had copied before
   * passes the checks below.
   */
  #isIndependent({ witness, observation }: Answer, { height }: Question): boolean {
    const { isVoter, copiedUpTo } = witness.report;
    if (!isVoter || !observation.isComplete || height <= copiedUpTo) return false;
    // The voter does not count if the state that it copied includes a block whose outcomes are still undecided, because
    // it may have copied from the server that is wrong.
    if (this.#firstUndecided() <= copiedUpTo) return false;
    // A state can be wrong without any throw. So if digests are in use, a voter with a copied state counts only if its
    // digest has matched this server's at or after the height of the copy.
    return !this.#case.hasDigests || witness.agreedAt >= copiedUpTo;
  }

  /** The lowest height whose outcomes this run or an earlier one has left undecided. */
  #firstUndecided(): number {
    return Math.min(this.#firstOpen, ...this.#differences('outcomes').map(({ to }) => to));
  }

  /**
   * Returns an observation on which at least `count` of the answers agree, if there is one. Refuted witnesses count
   * only beside one that is not refuted: they may share a wrong state, but may also be needed for a majority against
   * another server that goes wrong meanwhile.
   */
  #sharedBy(count: number, answers: readonly Answer[]): Observation | undefined {
    const isShared = (one: Answer): boolean =>
      answers.filter((other) => agree(one.observation, other.observation)).length >= count;
    const unrefuted = answers.filter(({ witness }) => !this.#refuted.has(witness.server));
    return unrefuted.find(isShared)?.observation;
  }

  #noteSameState(witness: Witness, height: number): void {
    const agreedAt = Math.max(witness.agreedAt, height);
    const difference = isEndedBy({ kind: 'digest', height }, witness.difference) ? undefined : witness.difference;
    this.#witnesses.set(witness.server, { ...witness, agreedAt, difference });
  }

  /**
   * Marks a question as settled: a majority agrees on it, and this server does not differ from them. If this server has
   * an answer, its differences with peers on that question end. A peer that is wrong reaches its own verdict.
   */
  #settle(question: Question, hasOwnAnswer: boolean): void {
    const { kind, height } = question;
    this.#settledUpTo = Math.max(this.#settledUpTo, height);
    if (!hasOwnAnswer) return;
    if (kind === 'digest') this.#matchedAt = Math.max(this.#matchedAt, height);
    for (const witness of this.#witnesses.values()) {
      if (!isEndedBy(question, witness.difference)) continue;
      this.#witnesses.set(witness.server, { ...witness, difference: undefined });
    }
  }

  /**
   * Keeps a wrong server and its copies from forming a majority once the wrong block is settled. Say that S1 has
   * copied the wrong state of S3, and a change of voters lets S2 and S4 settle the block against them. Until S1 and S3
   * report their verdicts, their reports still agree on the later blocks, and must not outvote S4 there.
   */
  #refute(question: Question, answers: readonly Answer[], settled: Observation): void {
    // With digests, a copy of a wrong state never counts against a healthy server: see `#isIndependent`.
    if (this.#case.hasDigests) return;
    // While an earlier block is undecided, the majority on this one may consist of a wrong server and its copies.
    if (this.#firstUndecided() < question.height) return;
    const outvoted = answers.filter(({ observation }) => differ(settled, observation));
    // Servers that have each computed the block share no state. They may even be right, if this server and its own
    // copies have outvoted them.
    if (!outvoted.some(({ witness }) => hasCopied(witness, question))) return;
    for (const { witness } of outvoted) this.#refuted.add(witness.server);
  }

  #leaveOpen(question: Question, answers: readonly Answer[], against: readonly Answer[]): void {
    if (question.kind === 'outcomes') this.#leaveOutcomesOpen(question.height, answers);
    // Do not reopen a digest at or below the height where a majority has matched this server. It may look undecided
    // only because newer reports have replaced those that settled it.
    if (question.kind === 'digest' && question.height <= this.#matchedAt) return;
    for (const { witness } of against) {
      const difference = witness.difference ?? this.#differenceAt(question);
      this.#witnesses.set(witness.server, { ...witness, difference });
    }
  }

  #leaveOutcomesOpen(height: number, answers: readonly Answer[]): void {
    this.#firstOpen = Math.min(this.#firstOpen, height);
    // A removed server never reports again, so its last report would keep the block open permanently.
    const ofMembers = answers.filter(({ witness }) => this.#case.isMember(witness));
    if (hasContradiction(ofMembers)) this.#firstContested = Math.min(this.#firstContested, height);
  }

  #differenceAt({ kind, height }: Question): Difference {
    const from = kind === 'outcomes' ? height - 1 : Math.min(this.#matchedAt, height - 1);
    return { kind, from, to: height };
  }

  #differences(kind?: Difference['kind']): Difference[] {
    const differences = [...this.#witnesses.values()].flatMap(({ difference }) => difference ?? []);
    return differences.filter((difference) => kind === undefined || difference.kind === kind);
  }
}

function hasContradiction(answers: readonly Answer[]): boolean {
  return answers.some((one) => answers.some((other) => differ(one.observation, other.observation)));
}

/** Whether a witness has the outcomes in question from a peer's snapshot, and so only repeats the answer of that peer. */
function hasCopied({ report }: Witness, { kind, height }: Question): boolean {
  return kind === 'outcomes' && height <= report.copiedUpTo;
}

/**
 * Whether agreement on this question ends an open difference. Equal digests end a difference of digests at the same or
 * an earlier height. For a difference of outcomes, only agreement on the outcomes of that very block counts, because a
 * digest need not cover the whole state.
 */
function isEndedBy({ kind, height }: Question, difference: Difference | undefined): boolean {
  if (difference?.kind !== kind) return false;
  return kind === 'digest' ? height >= difference.to : height === difference.to;
}
