// Runs the comparison of states on one server (docs/internals/replica.md#comparing-states).
//
// Each server collects evidence about its own state: which commands threw, and digests. It puts that into the log as a report, and
// judges itself by the reports that it applies. This file connects the parts to the log and the clock:
//
// - `Periods` says at which heights digests are taken.
// - `Comparison` keeps the evidence and the reports, and lets `judge` decide by them.
// - `Standing` names the result, and tells the operator.
//
// Its own job is to know what is no evidence, because a healthy server must never be taken for diverged.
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
import { Comparison, comparisonFrom, type Self } from './comparison.js';
import { hasCommandsIn, Periods } from './periods.js';
import { Standing } from './standing.js';

/** A report waits this long for more evidence. */
const reportMs = 300;
/** A server that is further behind its own log takes no digests, because the others have long dropped theirs. */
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
  readonly #self: Self;
  readonly #alarm: Alarm;
  readonly #periods: Periods;
  readonly #standing: Standing;
  /** The state may have included these blocks at the start, although their outcomes are not on record. */
  readonly #startGap: Range;
  readonly #storedAtStart: number;
  /** A restored snapshot brings another one. */
  #comparison: Comparison;
  /** The height of the last digest that this process has taken of its present state. */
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
    // A block is applied before its commit is written, so the accepted one may have been.
    const mayBeApplied = log.accepted?.block.height ?? log.head.height;
    this.#startGap = { from: log.applied, to: Math.max(mayBeApplied, after) };
    // A store from a backup holds the comparison of another disk.
    const isOwn = saved?.disk === identity.disk;
    this.#comparison = new Comparison(this.#self, isOwn ? saved : comparisonFrom(Math.max(log.head.height, after)));
    this.#comparison.addGap(this.#startGap);
    this.#standing = new Standing(ports, this.#comparison, isOwn && saved.isDisputed === true);
  }

  /** What was found. A verdict shows only once it is final, and a dispute once it has lasted. */
  get finding(): Divergence | undefined {
    return this.#standing.finding;
  }

  get saved(): SavedComparer {
    const isDisputed = this.finding?.verdict === 'disputed';
    return { ...this.#comparison.saved, disk: this.#self.disk, lastChange: this.#periods.lastChange, isDisputed };
  }

  /** Why the state must not be served or copied. */
  get whyDiverged(): string | undefined {
    const { finding } = this;
    const isRefusing = finding?.verdict === 'diverged' && this.#machine.onDivergence !== 'warn';
    return isRefusing ? finding.message : undefined;
  }

  /** Whether it has a verdict, or knows of a difference in which it may be the one that is wrong. */
  get isInDoubt(): boolean {
    return this.#standing.name !== 'agreeing';
  }

  /** Whether this server knows of a difference that no majority has decided, however new it is. */
  get hasOpenDifference(): boolean {
    return this.#comparison.dispute !== undefined;
  }

  /** Call it before the commands of a block are applied. Returns whether a period has ended there. */
  beforeBlock(block: Block): boolean {
    if (!this.#periods.approach(block)) return false;
    const isFarBehind = this.#ports.context.log.head.time - block.time > behindMs;
    if (!isFarBehind) this.#takeDigest();
    return true;
  }

  /** Takes the next block, with the places of the commands that threw at their first application. */
  addBlock(block: Block, places: readonly number[]): void {
    const { height, members } = block;
    const { clock, context } = this.#ports;
    const comparison = this.#comparison;
    // The others may have applied this block with the code from before the change.
    const mayHaveChanged = this.#awaitsRetractions && height > this.#storedAtStart;
    // The state may come from an earlier disk of this server, and `apply` may skip what it includes.
    const isBeforeAdmission = height <= (context.identity.since ?? Infinity);
    if (mayHaveChanged || isBeforeAdmission) comparison.addGap({ from: height - 1, to: height });
    comparison.addBlock(height, mayHaveChanged ? [] : places);
    this.#periods.add(block);
    const hasNews = places.length > 0 || members !== undefined || (this.#self.hasDigests && hasCommandsIn(block));
    if (hasNews) this.#wake();
    const isUrgent = places.length > 0 && !this.#isSending && !this.#isAlone && comparison.isReportUrgent;
    if (isUrgent) this.#alarm.set(clock.now());
  }

  /** Takes a report from the block at this height. */
  hear(server: NodeId, report: Report, height: number): void {
    // Such a report is about another history, as before the restore of a backup.
    if (height <= this.#comparison.copiedUpTo) return;
    const { retractedUpTo } = this.#comparison;
    this.#comparison.hear(server, report);
    // A retraction has dropped this server's last digest too.
    if (this.#comparison.retractedUpTo > retractedUpTo) this.#digested = 0;
  }

  /** `acceptChangedOutcomes` has replaced an outcome of this block. */
  acceptChange(height: number): void {
    this.#comparison.acceptChange(height, this.#startGap.to);
  }

  /**
   * Goes on after a snapshot that is ahead of this comparison. `saved` is undefined if an earlier release took it.
   *
   * @param isRestored - It has replaced the state. Otherwise the state included it already.
   */
  skipTo(height: number, saved: SavedComparer | undefined, isRestored: boolean): void {
    const before = this.#comparison;
    this.#periods.skipTo(saved?.lastChange);
    if (!isRestored) return before.skipTo(height);
    if (this.finding && saved?.disk !== this.#self.disk) this.#warnOfReplacement(height);
    // This server's own snapshot holds the state that was judged, even if an earlier release took it and left out the verdict.
    const wasAppliedHere = height <= this.#startGap.from;
    const verdict = wasAppliedHere ? { verdict: before.verdict, isFinal: before.isFinal } : {};
    this.#comparison = new Comparison(this.#self, saved ?? { ...comparisonFrom(height), ...verdict });
    if (saved && saved.disk !== this.#self.disk) this.#comparison.markAsCopied(saved.lastChange.height || height);
    if (this.#startGap.to > height) this.#comparison.addGap({ from: height, to: this.#startGap.to });
    this.#digested = 0;
  }

  /** Acts on what the comparison has found. Call it between two blocks. */
  review(): void {
    const comparison = this.#comparison;
    // While a server catches up, a later block may still retract the evidence against it.
    if (comparison.verdict && this.#host.hasLatestLog) comparison.confirmVerdict();
    const wasInDoubt = this.isInDoubt;
    this.#standing.follow(comparison);
    // If this instance is removed now, its next start must know of the doubt.
    if (this.isInDoubt !== wasInDoubt) this.#host.save();
    this.#announce();
    if (this.#host.hasLatestLog) this.#standing.warnOfPeers(comparison);
    this.#wake();
  }

  /** Logs a finding from before the start. */
  goLive(): void {
    this.#standing.logFinding();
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

  /** The timer runs only for as long as something is left to do. */
  #tick(): void {
    if (!this.#host.isLive) return; // `goLive` follows
    if (!this.#host.isAtHead) return this.#wake();
    if (this.#periods.isIdle) this.#takeDigest();
    const standing = this.#standing;
    standing.follow(this.#comparison);
    if (standing.name === 'suspected') this.#host.catchUp();
    else this.#sendReport();
    this.#announce();
    if (this.#isDigestDue || standing.name === 'differing') this.#wake();
  }

  #sendReport(): void {
    if (this.#isSending) return;
    const report = this.#comparison.reportDue(this.#standing.name === 'disputed');
    if (!report) return;
    const stop = this.#host.announce({ type: 'report', report }, () => {
      this.#isSending = false;
      this.#wake();
    });
    // Without a leader it is tried again.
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

  /** A new finding is written at once, so that a restart does not forget it. */
  #announce(): void {
    const hasChanged = this.#standing.announce(this.#comparison);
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
    // Until here the state may be ahead of the log, if `apply` skips what it includes.
    return this.#host.height >= Math.max(this.#startGap.to, identity.since ?? Infinity);
  }

  /** A server that may change outcomes gives no evidence until it has seen what the others have retracted. */
  get #awaitsRetractions(): boolean {
    return this.#machine.acceptChangedOutcomes === true && !this.#host.hasLatestLog;
  }

  get #isAlone(): boolean {
    return this.#ports.context.log.head.config.members.length < 2;
  }
}
