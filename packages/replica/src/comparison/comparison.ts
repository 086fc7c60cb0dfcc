// Holds the data by which one server compares its state with those of its peers. This file has no clock and sends
// nothing; `Comparer` drives it. The files of this folder use these terms:
//
// - A server's *evidence* is the commands that threw, and its last digests. The server keeps the throws until a
//   majority has settled them, within the bounds of `limits`.
// - A *gap* is a range of blocks whose list of throws may be incomplete, for example because `apply` may have skipped
//   commands. A throw counts there, but the absence of one does not.
// - A *witness* is a server with its latest report in the log.
// - A *difference* is the first place where a witness contradicts this server. While no majority has decided it, it is
//   a *dispute*, which `DivergenceTracker` shows only once it has lasted.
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

/** How many blocks with throws, digests and servers' reports are kept at most. The oldest entry is dropped first. */
const limits = { throws: 1_024, digests: 8, witnesses: 32 };
/**
 * Once this many blocks with throws are unreported, the next report does not wait for more evidence. Otherwise
 * `limits.throws` might drop some of them before they have been compared.
 */
const urgentThrows = limits.throws / 8;

/** A difference that no majority has decided, and the members whose reports show a difference. */
export interface Dispute {
  readonly difference: Difference;
  readonly servers: readonly NodeId[];
}

export interface LocalServer {
  readonly id: NodeId;
  readonly disk: string;
  readonly version: VersionTag;
  readonly hasDigests: boolean;
  /** The latest membership. */
  readonly config: () => Config;
}

/**
 * Returns an empty comparison that covers only the blocks after `height`. The state up to `height` counts as copied,
 * because it is not known who computed it.
 */
export function comparisonFrom(height: number): SavedComparison {
  const own = { from: height, to: 0, throws: [], gaps: [], digests: [], copiedUpTo: height };
  return { own, witnesses: [], matchedAt: 0, retractedUpTo: 0 };
}

/** This server's evidence, and the latest report of each server. */
export class Comparison {
  /** The blocks in which a majority of the voters has contradicted this server. Undefined if none has. */
  verdict: Difference | undefined;
  /** Whether the verdict is final: the server has caught up with the log, and found no retraction of the evidence. */
  isFinal: boolean;
  /** Evidence up to this height is void, because a server has changed outcomes with `acceptChangedOutcomes`. */
  retractedUpTo: number;
  readonly #self: LocalServer;
  /** This server's evidence. The field `to` is not kept current here; the getter `#own` fills it in from `#height`. */
  #evidence: Evidence;
  #height: number;
  #witnesses: readonly Witness[];
  /** See `JudgeInput.refuted`. It is not saved, because a refuted member normally reports its verdict within seconds. */
  #refuted = new Set<NodeId>();
  #matchedAt: number;

  constructor(
    self: LocalServer,
    { own, witnesses, matchedAt, retractedUpTo, verdict, isFinal = false }: SavedComparison,
  ) {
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

  /**
   * Drops this server's digests and the differences that they have shown. This is for a server that starts without the
   * option `digest`: it takes no later digest that could end such a difference, which might then stay open forever.
   */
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

  /** Makes the verdict final. Call this once the server has caught up with the log. */
  confirmVerdict(): void {
    invariant(this.verdict, 'only a verdict can become final');
    this.isFinal = true;
  }

  /** Records that this server has copied its state up to this height from a peer, instead of computing it. */
  markAsCopied(copiedUpTo: number): void {
    this.#evidence = { ...this.#evidence, copiedUpTo };
  }

  /** Records that the evidence may lack throws of these blocks, so that a missing throw there proves nothing. */
  addGap(gap: Range): void {
    this.#evidence = withGap(this.#evidence, gap);
  }

  /** Moves forward to `height` without seeing the blocks in between. Their outcomes are unknown, so they form a gap. */
  skipTo(height: number): void {
    this.addGap({ from: this.#height, to: height });
    this.#height = height;
  }

  /**
   * Adds the next block to the evidence. `places` lists the positions, within the block, of the commands that threw
   * when they were first applied.
   */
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

  /** Stores a report from the log as the latest of its sender, which may be this server, and judges the state again. */
  hear(server: NodeId, report: Report): void {
    this.#retract(report.retractedUpTo);
    const before = this.#witnesses.find((witness) => witness.server === server && witness.report.disk === report.disk);
    // An open difference with the sender ends if the sender admits that it has diverged, or if it has since replaced
    // its state with a copy, so that the state which differed is gone.
    const isOver = report.verdict !== undefined || report.copiedUpTo !== before?.report.copiedUpTo;
    if (isOver) this.#refuted.delete(server);
    // A report without a verdict includes the last digest that its sender holds. So such a report without digests means
    // that the sender has withdrawn them all, which ends a difference that they had shown.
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

  /**
   * Called when a replay with `acceptChangedOutcomes` has changed an outcome of the block at `height`. Drops a verdict
   * whose range ends at that block, and retracts all evidence up to `lastHeight`, the last block that the old code may
   * have applied.
   */
  acceptChange(height: number, lastHeight: number): void {
    if (this.verdict?.to === height) this.#dropVerdict();
    this.#retract(lastHeight);
  }

  /** Drops the evidence up to a height, because a server has accepted other outcomes for those blocks. */
  #retract(height: number): void {
    if (height <= this.retractedUpTo) return;
    this.retractedUpTo = height;
    this.#refuted.clear();
    const isLater = ({ height: at }: Digest): boolean => at > height;
    this.#evidence = { ...above(this.#evidence, height), digests: this.#evidence.digests.filter(isLater) };
    this.#witnesses = this.#witnesses.map((witness) => ({
      ...witness,
      report: { ...witness.report, digests: witness.report.digests.filter(isLater), dispute: undefined },
      difference: undefined,
    }));
    // A retraction drops a final verdict only if that rests on digests, because the next digest will show whether the
    // states still differ. A final verdict about outcomes stays, since nothing would reveal the wrong outcome again.
    const isRevocable = !this.isFinal || this.verdict?.kind === 'digest';
    if (this.verdict && this.verdict.to <= height && isRevocable) this.#dropVerdict();
  }

  #dropVerdict(): void {
    this.verdict = undefined;
    this.isFinal = false;
  }

  /**
   * An undecided difference, if any member differs from this server or reports that it differs from a third. Undefined
   * once there is a verdict against this server. Members with a verdict against themselves are left out.
   */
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
   * Returns the report that this server should append to the log, or undefined if it has nothing new to report.
   *
   * @param isDisputeLasting - Whether a difference has stayed undecided for long enough that the report should mention
   *   it to the other servers.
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

    // Only the reports of voters count towards a majority. So a server that has become a voter since its last report
    // must report the same evidence again.
    const hasGainedVote = report.isVoter && logged?.isVoter === false;
    const reportedUpTo = Math.max(report.from, hasGainedVote ? 0 : (logged?.to ?? 0));
    const isUnreported = ({ throws }: Evidence): boolean => throws.some(({ height }) => height > reportedUpTo);
    if (isUnreported(report)) return true;
    if (!report.isVoter) return false;
    if (this.#witnesses.some((witness) => !witness.report.verdict && isUnreported(witness.report))) return true;

    const latest = report.digests.at(-1);
    const lastLogged = hasGainedVote ? undefined : logged?.digests.at(-1);
    if (!latest || (latest.height === lastLogged?.height && latest.hash === lastLogged.hash)) return false;
    // A server that has copied its state must report a digest of it. Until the peers have seen that digest match their
    // own, they do not count this server towards a verdict.
    const isCopyUnproven = (lastLogged?.height ?? 0) < report.copiedUpTo;
    return latest.height > report.from || isCopyUnproven || lastLogged?.version !== latest.version;
  }

  #judge(): void {
    if (this.verdict) return;
    const { id: self, version, hasDigests } = this.#self;
    // Forget differences with disks that are no longer members. Such a difference can never be decided, and would keep
    // the evidence from being dropped.
    const witnesses = this.#witnesses.map((each) => (this.#isMember(each) ? each : { ...each, difference: undefined }));
    const own = this.#own;
    const matchedAt = this.#matchedAt;
    const isMember = (witness: Witness): boolean => this.#isMember(witness);
    const refuted = this.#refuted;
    const quorum = this.#quorum;
    const judgement = judge({ self, version, hasDigests, own, witnesses, refuted, isMember, quorum, matchedAt });
    this.verdict = judgement.verdict;
    this.#witnesses = judgement.witnesses;
    this.#refuted = judgement.refuted;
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
    // Until a block names its disk, an initial member is listed with an empty disk id, which matches any disk.
    return disk === report.disk || disk === '';
  }
}

function hashOf(value: string | Uint8Array): string {
  return createHash('sha256').update(value).digest('base64url').slice(0, 11);
}
