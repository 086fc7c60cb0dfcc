// What one server knows about its own state and those of the others. It has no clock, and sends nothing.
//
// - Its *evidence* is the commands that threw, and its last digests. It keeps that until a majority has reported the same.
// - A *gap* is a range of blocks in which `apply` may have skipped commands. A throw counts there, but the absence of one does not.
// - A *witness* is a server with its latest report in the log.
// - A *difference* is the first place where a witness contradicts this server. While no majority has decided it, it is a *dispute*,
//   which `Standing` shows only once it has lasted.
// - A *verdict* is a difference in which a majority of the voters agrees against this server.
// - A *retraction* voids all evidence up to a height, because an operator has accepted other outcomes there.
import { createHash } from 'node:crypto';
import { invariant, quorumSize, type NodeId } from '@synod/kernel';
import { memberOf, type Config } from '@synod/paxos/multi';
import type { Difference, Digest, Evidence, Range, Report, Witness } from '../encoding/report.js';
import type { SavedComparison } from '../encoding/saved-library-state.js';
import type { VersionTag } from '../encoding/version-tag.js';
import { above, withGap } from './evidence.js';
import { judge } from './judge.js';

/** Bounds of what is kept while no majority answers. The oldest goes first. */
const limits = { throws: 1_024, digests: 8, witnesses: 32 };
/** So many blocks with throws are reported without a pause, so that none is dropped before it has been compared. */
const urgentThrows = limits.throws / 8;

/** A difference that no majority has decided, and the members that it is known from. */
export interface Dispute {
  readonly difference: Difference;
  readonly servers: readonly NodeId[];
}

export interface Self {
  readonly id: NodeId;
  readonly disk: string;
  readonly version: VersionTag;
  readonly hasDigests: boolean;
  /** The latest membership. */
  readonly config: () => Config;
}

/** A comparison that begins after a height, with a state whose origin is unknown unless that height is 0. */
export function comparisonFrom(height: number): SavedComparison {
  const own = { from: height, to: 0, throws: [], gaps: [], digests: [], copiedUpTo: height };
  return { own, witnesses: [], matchedAt: 0, retractedUpTo: 0 };
}

/** This server's evidence, and the latest report of each server. */
export class Comparison {
  /** A majority has contradicted this server. */
  verdict: Difference | undefined;
  /** The server has caught up without meeting a retraction of that evidence. */
  isFinal: boolean;
  /** See `Report.retractedUpTo`. */
  retractedUpTo: number;
  readonly #self: Self;
  /** Its `to` is out of date. */
  #evidence: Evidence;
  #height: number;
  #witnesses: readonly Witness[];
  #matchedAt: number;

  constructor(self: Self, { own, witnesses, matchedAt, retractedUpTo, verdict, isFinal = false }: SavedComparison) {
    this.#self = self;
    this.#evidence = own;
    this.#height = own.to;
    this.#witnesses = witnesses;
    this.#matchedAt = matchedAt;
    this.retractedUpTo = retractedUpTo;
    this.verdict = verdict;
    this.isFinal = isFinal;
    if (!self.hasDigests) this.#withdrawDigests();
  }

  /** The program has lost its `digest`. No later digest could end a difference that an earlier one has shown. */
  #withdrawDigests(): void {
    this.#evidence = { ...this.#evidence, digests: [] };
    this.#witnesses = this.#witnesses.map((witness) =>
      witness.difference?.kind === 'digest' ? { ...witness, difference: undefined } : witness,
    );
  }

  get saved(): SavedComparison {
    const { verdict, isFinal } = this;
    const witnesses = this.#witnesses;
    return {
      own: this.#own,
      witnesses,
      matchedAt: this.#matchedAt,
      retractedUpTo: this.retractedUpTo,
      verdict,
      isFinal,
    };
  }

  get copiedUpTo(): number {
    return this.#evidence.copiedUpTo;
  }

  /** The server has caught up, so its verdict is final. */
  confirmVerdict(): void {
    invariant(this.verdict, 'only a verdict can become final');
    this.isFinal = true;
  }

  /** The state is a copy up to this height. */
  markAsCopied(copiedUpTo: number): void {
    this.#evidence = { ...this.#evidence, copiedUpTo };
  }

  /** `apply` may have skipped commands of these blocks. */
  addGap(gap: Range): void {
    this.#evidence = withGap(this.#evidence, gap);
  }

  /** Goes on after blocks that it cannot read any more. */
  skipTo(height: number): void {
    this.addGap({ from: this.#height, to: height });
    this.#height = height;
  }

  /** Takes the next block, with the places of the commands that threw at their first application. */
  addBlock(height: number, places: readonly number[]): void {
    this.#height = height;
    if (places.length === 0 || height <= this.#evidence.from) return;
    const throws = [...this.#evidence.throws, { height, count: places.length, hash: hashOf(places.join()) }];
    this.#evidence = { ...this.#evidence, throws };
    if (throws.length > limits.throws) this.#evidence = above(this.#evidence, throws[0]!.height);
  }

  addDigest(height: number, value: string | Uint8Array): void {
    invariant(!this.verdict, 'a server with a verdict adds no evidence');
    const digest = { height, version: this.#self.version, hash: hashOf(value) };
    const earlier = this.#evidence.digests.filter((each) => each.height < height);
    this.#evidence = { ...this.#evidence, digests: [...earlier, digest].slice(-limits.digests) };
    this.#judge();
  }

  /** Takes a report from the log, which may be this server's own. */
  hear(server: NodeId, report: Report): void {
    this.#retract(report.retractedUpTo);
    const before = this.#witnesses.find((witness) => witness.server === server && witness.report.disk === report.disk);
    // A server that has diverged is proved wrong, and one that has copied a later state is no longer the same.
    const isOver = report.verdict !== undefined || report.copiedUpTo !== before?.report.copiedUpTo;
    // A report always has its sender's last digest, unless that has withdrawn them all.
    const isWithdrawn = before?.difference?.kind === 'digest' && report.digests.length === 0;
    const witness = {
      server,
      report,
      agreedAt: before?.agreedAt ?? 0,
      difference: isOver || isWithdrawn ? undefined : before?.difference,
    };
    const others = this.#witnesses.filter((each) => each.server !== server);
    this.#witnesses = [...others, witness].slice(-limits.witnesses);
    this.#judge();
  }

  /** A replay that reaches up to `lastHeight` has changed an outcome of a block, with the operator's consent. */
  acceptChange(height: number, lastHeight: number): void {
    if (this.verdict?.to === height) this.#dropVerdict();
    this.#retract(lastHeight);
  }

  /** Drops the evidence up to a height, because a server has accepted other outcomes for those blocks. */
  #retract(height: number): void {
    if (height <= this.retractedUpTo) return;
    this.retractedUpTo = height;
    const isLater = ({ height: at }: Digest): boolean => at > height;
    this.#evidence = { ...above(this.#evidence, height), digests: this.#evidence.digests.filter(isLater) };
    this.#witnesses = this.#witnesses.map((witness) => ({
      ...witness,
      report: { ...witness.report, digests: witness.report.digests.filter(isLater), dispute: undefined },
      difference: undefined,
    }));
    // The next digest shows whether the states still differ. Nothing would show a wrong outcome again.
    const isRevocable = !this.isFinal || this.verdict?.kind === 'digest';
    if (this.verdict && this.verdict.to <= height && isRevocable) this.#dropVerdict();
  }

  #dropVerdict(): void {
    this.verdict = undefined;
    this.isFinal = false;
  }

  /** The members that differ from this server, or say that they differ from another. */
  get dispute(): Dispute | undefined {
    const members = this.#otherMembers.filter(({ report }) => !report.verdict);
    const involved = members.filter(({ difference, report }) => difference ?? report.dispute);
    const first = involved[0];
    if (!first || this.verdict) return undefined;
    return { difference: (first.difference ?? first.report.dispute)!, servers: involved.map(({ server }) => server) };
  }

  /** The other members that have reported a verdict against themselves. */
  get divergedPeers(): Witness[] {
    return this.#otherMembers.filter(({ report }) => report.verdict);
  }

  /** Whether the next report should not wait for more evidence. */
  get isReportUrgent(): boolean {
    const reportedUpTo = this.#logged?.to ?? 0;
    const oldest = this.#evidence.throws.at(-urgentThrows);
    return !this.verdict && oldest !== undefined && oldest.height > reportedUpTo;
  }

  /**
   * The report that the log lacks, if any. Servers that have nothing to compare add nothing to the log.
   *
   * @param isDisputeLasting - A difference has had the time to be decided, and is worth the others' attention.
   */
  reportDue(isDisputeLasting: boolean): Report | undefined {
    const { id, disk, config } = this.#self;
    const own = this.#own;
    const differences = this.#otherMembers.flatMap(({ difference }) => difference ?? []);
    const report: Report = {
      ...own,
      digests: own.digests.filter((digest) => digest.height > own.from || digest === own.digests.at(-1)),
      disk,
      isVoter: memberOf(config(), id)?.role === 'voter',
      quorum: this.#quorum,
      retractedUpTo: this.retractedUpTo,
      verdict: this.verdict,
      dispute: isDisputeLasting && !this.verdict ? differences[0] : undefined,
    };
    if (this.verdict) return this.#logged?.verdict ? undefined : { ...report, throws: [], digests: [] };
    return this.#hasNews(report) ? report : undefined;
  }

  #hasNews(report: Report): boolean {
    const logged = this.#logged;
    const isRetractionKnown = this.#witnesses.some((each) => each.report.retractedUpTo >= report.retractedUpTo);
    if (report.retractedUpTo > 0 && !isRetractionKnown) return true;
    const hasOtherFinding = logged?.verdict !== undefined || Boolean(logged?.dispute) !== Boolean(report.dispute);
    if (hasOtherFinding) return true;
    const hasWithdrawnDigests = report.digests.length === 0 && Boolean(logged?.digests.length);
    if (hasWithdrawnDigests) return true;

    // A report without a vote has answered nobody, so it must be repeated with one.
    const hasGainedVote = report.isVoter && logged?.isVoter === false;
    const reportedUpTo = Math.max(report.from, hasGainedVote ? 0 : (logged?.to ?? 0));
    const isUnreported = ({ throws }: Evidence): boolean => throws.some(({ height }) => height > reportedUpTo);
    if (isUnreported(report)) return true;
    if (!report.isVoter) return false;
    if (this.#witnesses.some((witness) => !witness.report.verdict && isUnreported(witness.report))) return true;

    const latest = report.digests.at(-1);
    const lastLogged = hasGainedVote ? undefined : logged?.digests.at(-1);
    if (!latest || (latest.height === lastLogged?.height && latest.hash === lastLogged.hash)) return false;
    // The others count a copy only once they have seen its digest.
    const isCopyUnproven = (lastLogged?.height ?? 0) < report.copiedUpTo;
    return latest.height > report.from || isCopyUnproven || lastLogged?.version !== latest.version;
  }

  #judge(): void {
    if (this.verdict) return;
    const { id: self, version, hasDigests } = this.#self;
    // A difference from a disk that has left can never be decided, and must not keep evidence for ever.
    const witnesses = this.#witnesses.map((each) => (this.#isMember(each) ? each : { ...each, difference: undefined }));
    const own = this.#own;
    const matchedAt = this.#matchedAt;
    const judgement = judge({ self, version, hasDigests, own, witnesses, quorum: this.#quorum, matchedAt });
    this.verdict = judgement.verdict;
    this.#witnesses = judgement.witnesses;
    this.#matchedAt = judgement.matchedAt;
    this.#evidence = above(this.#evidence, judgement.settledUpTo);
  }

  get #own(): Evidence {
    return { ...this.#evidence, to: this.#height };
  }

  /** This disk's latest report in the log. */
  get #logged(): Report | undefined {
    return this.#witnesses.find(({ report }) => report.disk === this.#self.disk)?.report;
  }

  get #otherMembers(): Witness[] {
    return this.#witnesses.filter((witness) => witness.server !== this.#self.id && this.#isMember(witness));
  }

  get #quorum(): number {
    const voters = this.#self.config().members.filter(({ role }) => role === 'voter');
    return quorumSize(voters.length);
  }

  #isMember({ server, report }: Witness): boolean {
    const disk = memberOf(this.#self.config(), server)?.disk;
    // The disk of a founder has no name in the membership until that first changes.
    return disk === report.disk || disk === '';
  }
}

function hashOf(value: string | Uint8Array): string {
  return createHash('sha256').update(value).digest('base64url').slice(0, 11);
}
