// Decides from the reports in the log whether this server is right. It is a pure function.
import type { NodeId } from '@synod/kernel';
import type { Difference, Evidence, Witness } from '../encoding/report.js';
import type { VersionTag } from '../encoding/version-tag.js';
import { agree, differ, digestAt, outcomesAt } from './evidence.js';
import type { Observation } from './evidence.js';

export interface Case {
  readonly self: NodeId;
  readonly version: VersionTag;
  readonly own: Evidence;
  /** They include this server, once a report of its own is in the log. */
  readonly witnesses: readonly Witness[];
  /** The size of a majority of the present voters. */
  readonly quorum: number;
  /** Whether this server takes digests. */
  readonly hasDigests: boolean;
  /** The last height at which a majority had this server's digest. */
  readonly matchedAt: number;
}

export interface Judgement {
  /** A majority of the voters contradicts this server. */
  readonly verdict: Difference | undefined;
  readonly witnesses: readonly Witness[];
  /** No outcome up to this height needs to be kept or reported any more. */
  readonly settledUpTo: number;
  readonly matchedAt: number;
}

/** The outcomes of one block, or the state after it. */
interface Question {
  readonly kind: Difference['kind'];
  readonly height: number;
}

interface Answer {
  readonly witness: Witness;
  readonly observation: Observation;
}

/** Goes through the questions in the order of the log, so that a verdict names the first difference. */
export function judge(given: Case): Judgement {
  return new Trial(given).run();
}

class Trial {
  readonly #case: Case;
  readonly #witnesses: Map<NodeId, Witness>;
  #settledUpTo: number;
  #matchedAt: number;
  /** The height of the first block whose outcomes no majority has agreed on. */
  #firstOpen = Infinity;

  constructor(given: Case) {
    this.#case = given;
    this.#witnesses = new Map(given.witnesses.map((witness) => [witness.server, witness]));
    this.#settledUpTo = given.own.from;
    this.#matchedAt = given.matchedAt;
  }

  run(): Judgement {
    let verdict: Difference | undefined;
    for (const question of this.#questions()) {
      verdict = this.#hear(question);
      if (verdict) break;
    }
    const witnesses = [...this.#witnesses.values()];
    // A voter that is down may still decide a difference, so the evidence for that is kept.
    const undecided = this.#differences().map(({ to }) => to - 1);
    const settledUpTo = Math.min(this.#settledUpTo, ...undecided);
    return { verdict, witnesses, settledUpTo, matchedAt: this.#matchedAt };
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

  /** Returns the verdict, if this question brings one. */
  #hear(question: Question): Difference | undefined {
    const { self, own } = this.#case;
    const answers = this.#answersTo(question);
    const quorum = Math.max(this.#case.quorum, ...answers.map(({ witness }) => witness.report.quorum));
    const mine = this.#observe(own, question);
    const others = answers.filter(({ witness }) => witness.server !== self);
    const against = others.filter(({ observation }) => mine && differ(mine, observation));
    const independent = against.filter((answer) => this.#isIndependent(answer, question));
    // Servers that also contradict each other prove nothing about this one.
    if (sharedBy(quorum, independent)) return this.#differenceAt(question);

    const matching = others.filter(({ observation }) => mine && agree(mine, observation));
    if (question.kind === 'digest') for (const { witness } of matching) this.#noteSameState(witness, question.height);
    const votes = answers.filter(({ witness }) => witness.report.isVoter);
    const common = sharedBy(quorum, votes);
    const isSettled = common !== undefined && !(mine && differ(mine, common));
    if (isSettled) this.#settle(question, mine !== undefined);
    else this.#leaveOpen(question, against);
    return undefined;
  }

  /** A server that knows itself to have diverged is not heard. */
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

  /** Whether a voter has computed its answer itself, from a state that cannot be a copy of a wrong one. */
  #isIndependent({ witness, observation }: Answer, { height }: Question): boolean {
    const { isVoter, copiedUpTo } = witness.report;
    if (!isVoter || !observation.isComplete || height <= copiedUpTo) return false;
    // What it has copied may include an outcome that is still in question.
    const inQuestion = Math.min(this.#firstOpen, ...this.#differences('outcomes').map(({ to }) => to));
    if (inQuestion <= copiedUpTo) return false;
    // A state can be wrong without any throw, so the copy must also have had this server's digest.
    return !this.#case.hasDigests || witness.agreedAt >= copiedUpTo;
  }

  #noteSameState(witness: Witness, height: number): void {
    const agreedAt = Math.max(witness.agreedAt, height);
    const difference = isEndedBy({ kind: 'digest', height }, witness.difference) ? undefined : witness.difference;
    this.#witnesses.set(witness.server, { ...witness, agreedAt, difference });
  }

  /** A majority agrees, and this server does not differ. A server that does will find that out by itself. */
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

  #leaveOpen(question: Question, against: readonly Answer[]): void {
    if (question.kind === 'outcomes') this.#firstOpen = Math.min(this.#firstOpen, question.height);
    // The reports that settled an old digest may have been replaced since.
    if (question.kind === 'digest' && question.height <= this.#matchedAt) return;
    for (const { witness } of against) {
      const difference = witness.difference ?? this.#differenceAt(question);
      this.#witnesses.set(witness.server, { ...witness, difference });
    }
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

/** The observation that at least so many of the answers have in common. */
function sharedBy(count: number, answers: readonly Answer[]): Observation | undefined {
  const observations = answers.map(({ observation }) => observation);
  return observations.find((one) => observations.filter((other) => agree(one, other)).length >= count);
}

/** A later digest supersedes an earlier one. It need not cover the whole state, so it says nothing about outcomes. */
function isEndedBy({ kind, height }: Question, difference: Difference | undefined): boolean {
  if (difference?.kind !== kind) return false;
  return kind === 'digest' ? height >= difference.to : height === difference.to;
}
