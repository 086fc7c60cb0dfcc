// Runs the comparison of states on one server (docs/internals/replica.md#comparing-states).
//
// Each server collects evidence about its own state: which commands threw, and digests. It puts that into the log as a
// report, and judges itself by the reports that it applies. This file connects the parts to the log and the clock:
//
// - `Periods` says at which heights digests are taken.
// - `Comparison` keeps the evidence and the reports, and lets `judge` decide by them.
// - `DivergenceTracker` turns the result into a state, such as `disputed` or `diverged`, and tells the operator.
//
// A healthy server must never be judged to have diverged, so this file also decides which observations cannot be
// trusted. Say that a command throws on S1, which then crashes before it has recorded that. After the restart, an
// `apply` that keeps its state on disk skips the command and returns, while S2 and S3 report a throw. S1 therefore
// marks that block as a *gap*: a range of blocks in which the absence of a throw proves nothing. `comparison.ts`
// defines the other terms.
import { isUint8Array } from 'node:util/types';
import { Alarm, type NodeId } from '@synod/kernel';
import type { Block } from '@synod/paxos/multi';
import { messageOf } from '../encoding/message-of.js';
import type { Range, Report } from '../encoding/report.js';
import type { SavedComparer } from '../encoding/saved-library-state.js';
import { tagOf } from '../encoding/version-tag.js';
import type { Host } from '../ports/library-host.js';
import type { Ports } from '../ports/ports.js';
import type { StateMachine } from '../ports/state-machine.js';
import type { Divergence } from '../status.js';
import { Comparison, comparisonFrom, type LocalServer } from './comparison.js';
import { hasCommandsIn, Periods } from './periods.js';
import { DivergenceTracker } from './divergence-tracker.js';

/** How long a server normally collects further evidence before it sends its next report. */
const reportMs = 300;
/**
 * No digest is taken at a block that is more than this much older than the head of the server's log. Servers keep only
 * their last few digests, so under steady load the peers have none of that height left to compare.
 */
const behindMs = 10_000;

export type ComparedMachine = Pick<
  StateMachine<never>,
  'digest' | 'version' | 'after' | 'acceptChangedOutcomes' | 'onDivergence'
>;

/** Collects this server's evidence, sends its reports, and acts on what the comparison finds. */
export class Comparer {
  readonly #ports: Ports;
  readonly #machine: ComparedMachine;
  readonly #host: Host;
  readonly #self: LocalServer;
  readonly #alarm: Alarm;
  readonly #periods: Periods;
  readonly #tracker: DivergenceTracker;
  /**
   * The blocks that may have been applied before this start, but whose outcomes are not on record. If the application's
   * state already includes them, `apply` may skip their commands, so a missing throw proves nothing.
   */
  readonly #startGap: Range;
  readonly #storedAtStart: number;
  /** The evidence and the reports. `skipTo` replaces this object when a snapshot replaces the state. */
  #comparison: Comparison;
  /** The height of this server's last attempt at a digest. A restore or a reported retraction resets it to 0. */
  #digested = 0;
  #hasDigestFailed = false;
  #isSending = false;

  constructor(ports: Ports, machine: ComparedMachine, host: Host, saved: SavedComparer | undefined) {
    const { self, identity, log } = ports.context;
    const { after = 0 } = machine;
    this.#ports = ports;
    this.#machine = machine;
    this.#host = host;
    this.#self = {
      id: self,
      disk: identity.disk,
      version: tagOf(machine.version),
      hasDigests: machine.digest !== undefined,
      config: () => log.head.config,
    };
    this.#alarm = new Alarm(ports.clock, () => this.#tick());
    this.#periods = new Periods(ports.clock, saved?.lastChange);
    this.#storedAtStart = log.head.height;
    // A block is applied before its commit is written to disk. So the previous process may already have applied the
    // block that the disk shows as only accepted.
    const mayBeApplied = log.accepted?.block.height ?? log.head.height;
    this.#startGap = { from: log.applied, to: Math.max(mayBeApplied, after) };
    // A store that was restored from a backup holds the evidence of another disk. In that case, start without evidence.
    const isOwn = saved?.disk === identity.disk;
    this.#comparison = new Comparison(this.#self, isOwn ? saved : comparisonFrom(Math.max(log.head.height, after)));
    this.#comparison.addGap(this.#startGap);
    this.#tracker = new DivergenceTracker(ports, this.#comparison, isOwn && saved.isDisputed === true);
  }

  /** The divergence to show in the status: a final verdict against this server, or a dispute that has lasted. */
  get finding(): Divergence | undefined {
    return this.#tracker.finding;
  }

  get saved(): SavedComparer {
    const isDisputed = this.finding?.verdict === 'disputed';
    return { ...this.#comparison.saved, disk: this.#self.disk, lastChange: this.#periods.lastChange, isDisputed };
  }

  /** Why the state must not be served or copied. Undefined if it has not diverged, or if `onDivergence` is `warn`. */
  get whyDiverged(): string | undefined {
    const { finding } = this;
    const isRefusing = finding?.verdict === 'diverged' && this.#machine.onDivergence !== 'warn';
    return isRefusing ? finding.message : undefined;
  }

  /** Whether this server's state may be wrong: a majority has contradicted it, or a difference is still undecided. */
  get isInDoubt(): boolean {
    return this.#tracker.name !== 'agreeing';
  }

  /** Whether this server knows of a difference that no majority has decided, however new it is. */
  get hasOpenDifference(): boolean {
    return this.#comparison.dispute !== undefined;
  }

  /**
   * Call this before a block is applied. If the block begins a new digest period (see `Periods`), this takes any digest
   * that is due for the state before the block, and returns true.
   */
  beforeBlock(block: Block): boolean {
    if (!this.#periods.approach(block)) return false;
    const isFarBehind = this.#ports.context.log.head.time - block.time > behindMs;
    if (!isFarBehind) this.#takeDigest();
    return true;
  }

  /**
   * Adds an applied block to the evidence. `places` lists the positions, within the block, of the commands that threw
   * when this server first applied them.
   */
  addBlock(block: Block, places: readonly number[]): void {
    const { height, members } = block;
    const { clock, context } = this.#ports;
    const comparison = this.#comparison;
    // This server runs a changed `apply` (`acceptChangedOutcomes`) and is still catching up. Its peers may have applied
    // this block with the old code, so its outcomes here cannot be compared with theirs.
    const mayHaveChanged = this.#awaitsRetractions && height > this.#storedAtStart;
    // The application may have kept its state from an earlier disk of this server. `apply` may then skip commands in
    // the blocks up to the one that admitted the present disk.
    const isBeforeAdmission = height <= (context.identity.since ?? Infinity);
    if (mayHaveChanged || isBeforeAdmission) comparison.addGap({ from: height - 1, to: height });
    comparison.addBlock(height, mayHaveChanged ? [] : places);
    this.#periods.add(block);
    const hasNews = places.length > 0 || members !== undefined || (this.#self.hasDigests && hasCommandsIn(block));
    if (hasNews) this.#wake();
    const isUrgent = places.length > 0 && !this.#isSending && !this.#isAlone && comparison.isReportUrgent;
    if (isUrgent) this.#alarm.set(clock.now());
  }

  /** Passes the report of `server`, which the log holds in the block at `height`, to the comparison. */
  hear(server: NodeId, report: Report, height: number): void {
    // Ignore reports in the part of the log whose state this server has only copied. They may come from another
    // cluster, such as the one whose backup this cluster was restored from.
    if (height <= this.#comparison.copiedUpTo) return;
    const { retractedUpTo } = this.#comparison;
    this.#comparison.hear(server, report);
    // The report has retracted earlier evidence, which may include this server's last digest. Allow a new digest.
    if (this.#comparison.retractedUpTo > retractedUpTo) this.#digested = 0;
  }

  /**
   * Retracts the earlier evidence, because `acceptChangedOutcomes` has replaced an outcome of the block at `height`.
   */
  acceptChange(height: number): void {
    this.#comparison.acceptChange(height, this.#startGap.to);
  }

  /**
   * Moves the comparison forward to the height of a snapshot.
   *
   * @param saved - The comparison that the snapshot holds. Undefined if it holds none, as in releases up to 0.4.0.
   * @param isRestored - True if the snapshot has replaced the application's state, and false if the state already
   *   included it.
   */
  skipTo(height: number, saved: SavedComparer | undefined, isRestored: boolean): void {
    const before = this.#comparison;
    this.#periods.skipTo(saved?.lastChange);
    if (!isRestored) return before.skipTo(height);
    if (this.finding && saved?.disk !== this.#self.disk) this.#warnOfReplacement(height);
    // A snapshot of a height that this server had applied before its start is assumed to hold this server's own state.
    // So if that snapshot holds no comparison, keep any verdict against this server.
    const wasAppliedHere = height <= this.#startGap.from;
    const verdict = wasAppliedHere ? { verdict: before.verdict, isFinal: before.isFinal } : {};
    this.#comparison = new Comparison(this.#self, saved ?? { ...comparisonFrom(height), ...verdict });
    if (saved && saved.disk !== this.#self.disk) this.#comparison.markAsCopied(saved.lastChange.height || height);
    if (this.#startGap.to > height) this.#comparison.addGap({ from: height, to: this.#startGap.to });
    this.#digested = 0;
  }

  /**
   * Updates this server's divergence status from the comparison, and saves and logs a change of `finding`. Call between
   * blocks.
   */
  review(): void {
    const comparison = this.#comparison;
    // A verdict becomes final only once the server has caught up, because a later block may retract the evidence.
    if (comparison.verdict && this.#host.hasLatestLog) comparison.confirmVerdict();
    const wasInDoubt = this.isInDoubt;
    this.#tracker.follow(comparison);
    // Save every change of `isInDoubt`. If this server is removed from the cluster, its next start must know whether
    // its state may be wrong, so that it does not rejoin with that state.
    if (this.isInDoubt !== wasInDoubt) this.#host.save();
    this.#publishFinding();
    if (this.#host.hasLatestLog) this.#tracker.warnOfPeers(comparison);
    this.#wake();
  }

  /** Called after the replay. Logs any divergence that is already known, and starts the timer that sends reports. */
  goLive(): void {
    this.#tracker.logFinding();
    if (this.#awaitsRetractions) this.#host.catchUp();
    this.#wake();
  }

  end(): void {
    this.#alarm.set(undefined);
  }

  #wake(): void {
    if (this.#alarm.isSet || this.#isAlone || this.#host.hasEnded) return;
    this.#alarm.set(this.#ports.clock.now() + reportMs);
  }

  /** Takes any digest and sends any report that is due. The timer is set again only while there is work left. */
  #tick(): void {
    if (!this.#host.isLive) return; // `goLive` will set the timer again
    if (!this.#host.isAtHead) return this.#wake();
    if (this.#periods.isIdle) this.#takeDigest();
    const tracker = this.#tracker;
    tracker.follow(this.#comparison);
    if (tracker.name === 'suspected') this.#host.catchUp();
    else this.#sendReport();
    this.#publishFinding();
    if (this.#isDigestDue || tracker.name === 'differing') this.#wake();
  }

  #sendReport(): void {
    if (this.#isSending) return;
    const report = this.#comparison.reportDue(this.#tracker.name === 'disputed');
    if (!report) return;
    const stop = this.#host.announce({ type: 'report', report }, () => {
      this.#isSending = false;
      this.#wake();
    });
    // `announce` returns undefined if it cannot send, as when there is no leader. The next tick then tries again.
    if (stop) this.#isSending = true;
    else this.#wake();
  }

  #takeDigest(): void {
    if (!this.#isDigestDue) return;
    const { height } = this.#periods.lastChange;
    this.#digested = height;
    const value = this.#readDigest();
    if (value === undefined) return;
    this.#comparison.addDigest(height, value);
    this.review();
  }

  #readDigest(): string | Uint8Array | undefined {
    try {
      const value: unknown = this.#machine.digest!();
      if (isUint8Array(value)) return value;
      if (['string', 'number', 'bigint'].includes(typeof value)) return String(value);
      throw new TypeError(`expected a string, a number or bytes, got ${typeof value}`);
    } catch (error) {
      const message = `digest failed, so this state is not compared: ${messageOf(error)}`;
      if (!this.#hasDigestFailed) this.#ports.report('error', 'digest-failed', message);
      this.#hasDigestFailed = true;
      return undefined;
    }
  }

  /** Logs a change of the divergence status, and writes it to disk at once, so that a restart does not forget it. */
  #publishFinding(): void {
    const hasChanged = this.#tracker.announce(this.#comparison);
    if (!hasChanged) return;
    this.#host.save();
    this.#ports.invoke({ type: 'flush' });
    this.#host.onChange();
  }

  #warnOfReplacement(height: number): void {
    const problem = `a peer's snapshot of block ${height} has replaced the state of ${this.#self.id}, which was in doubt`;
    const message = `${problem}. If the servers now agree, that does not show their state to be right`;
    this.#ports.report('error', 'doubted-state-replaced', message, { height: String(height) });
  }

  get #isDigestDue(): boolean {
    const { identity } = this.#ports.context;
    const { height } = this.#periods.lastChange;
    const isWanted = this.#self.hasDigests && !this.#isAlone && !this.#comparison.verdict;
    if (!isWanted || height <= this.#digested || this.#awaitsRetractions) return false;
    // Wait until this server has passed both the blocks that it may have applied before its start, and the block that
    // admitted its disk. Before that, a state that the application keeps on disk may already include later blocks, so
    // its digest would not belong to this height.
    return this.#host.height >= Math.max(this.#startGap.to, identity.since ?? Infinity);
  }

  /**
   * Whether this server was started with `acceptChangedOutcomes` and has not caught up yet. Until then it takes no
   * digests, and leaves the throws of new blocks out of its evidence, because the blocks ahead may show that its peers
   * have retracted their outcomes.
   */
  get #awaitsRetractions(): boolean {
    return this.#machine.acceptChangedOutcomes === true && !this.#host.hasLatestLog;
  }

  get #isAlone(): boolean {
    return this.#ports.context.log.head.config.members.length < 2;
  }
}
