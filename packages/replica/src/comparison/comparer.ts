import { isUint8Array } from 'node:util/types';
import { Alarm, type NodeId, type Time } from '@synod/kernel';
import type { Block } from '@synod/paxos/multi';
import { messageOf } from '../encoding/message-of.js';
import type { Range, Report } from '../encoding/report.js';
import type { LastChange, SavedComparer } from '../encoding/saved-library-state.js';
import { tagOf } from '../encoding/version-tag.js';
import type { Host } from '../ports/library-host.js';
import type { Ports } from '../ports/ports.js';
import type { StateMachine } from '../ports/state-machine.js';
import type { Divergence } from '../status.js';
import { Comparison, comparisonFrom, type Self } from './comparison.js';
import { disputed, diverged } from './findings.js';

/** A report waits this long for more evidence. */
const reportMs = 300;
/** A period ends with each second of the blocks' times, and in case those stand still, after so many blocks. */
const period = { ms: 1_000, blocks: 8_192 };
/** A server that is further behind its own log takes no digests. */
const behindMs = 10_000;
/** A difference is a dispute if the other voters have not decided it within this time. */
const disputeMs = 3_000;

export type ComparedMachine = Pick<
  StateMachine<never>,
  'digest' | 'version' | 'after' | 'acceptChangedOutcomes' | 'onDivergence'
>;

/**
 * Runs the comparison of a replica: it decides which outcomes are evidence, takes digests at heights that all servers
 * derive from the log, sends the reports, and says what was found.
 */
export class Comparer {
  /** What was found. A verdict shows only once it is final, and a dispute once it has lasted. */
  finding: Divergence | undefined;
  readonly #ports: Ports;
  readonly #machine: ComparedMachine;
  readonly #host: Host;
  readonly #self: Self;
  readonly #alarm: Alarm;
  /** The state may have included these blocks at the start, although their outcomes are not on record. */
  readonly #startGap: Range;
  readonly #storedAtStart: number;
  #comparison: Comparison;
  #lastChange: LastChange = { height: 0, time: 0 };
  #changedAt: Time = -Infinity;
  /** The height of the last digest that this process has taken of its present state. */
  #digested = 0;
  #hasDigestFailed = false;
  #isSending = false;
  #disputedSince: Time | undefined;
  #divergedPeers = new Set<NodeId>();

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
    this.#storedAtStart = log.head.height;
    // A block is applied before its commit is written, so the accepted one may have been.
    const mayBeApplied = log.accepted?.block.height ?? log.head.height;
    this.#startGap = { from: log.applied, to: Math.max(mayBeApplied, after) };
    // A store from a backup holds the comparison of another disk.
    const isOwn = saved?.disk === identity.disk;
    this.#comparison = new Comparison(this.#self, isOwn ? saved : comparisonFrom(Math.max(log.head.height, after)));
    this.#comparison.addGap(this.#startGap);
    if (saved) this.#lastChange = saved.lastChange;
    if (isOwn && saved.isDisputed) this.#disputedSince = -Infinity;
    this.finding = this.#find();
  }

  get saved(): SavedComparer {
    const isDisputed = this.finding?.verdict === 'disputed';
    return { ...this.#comparison.saved, disk: this.#self.disk, lastChange: this.#lastChange, isDisputed };
  }

  /** Why the state must not be served or copied. */
  get whyDiverged(): string | undefined {
    const { finding } = this;
    const isRefusing = finding?.verdict === 'diverged' && this.#machine.onDivergence !== 'warn';
    return isRefusing ? finding.message : undefined;
  }

  /** Whether this server knows of a difference that no majority has decided, however new it is. */
  get hasOpenDifference(): boolean {
    return this.#comparison.dispute !== undefined;
  }

  /** Whether the state just before this block is one that all servers compare. */
  beginsPeriod(block: Block): boolean {
    const { height, time } = block;
    const last = this.#lastChange;
    const isLaterSecond = Math.floor(time / period.ms) > Math.floor(last.time / period.ms);
    const isLaterRun = Math.floor(height / period.blocks) > Math.floor(last.height / period.blocks);
    return (isLaterSecond || isLaterRun) && hasCommandsIn(block);
  }

  /** Call it before the block that begins a period. */
  endPeriod({ time }: Block): void {
    const isFarBehind = this.#ports.context.log.head.time - time > behindMs;
    if (!isFarBehind) this.#takeDigest();
  }

  #takeDigest(): void {
    if (!this.#isDigestDue) return;
    const { height } = this.#lastChange;
    this.#digested = height;
    const value = this.#readDigest();
    if (value === undefined) return;
    this.#comparison.addDigest(height, value);
    this.review();
  }

  /** Takes the next block, with the places of the commands that threw at their first application. */
  addBlock(block: Block, places: readonly number[]): void {
    const { height, time, members } = block;
    const hasCommands = hasCommandsIn(block);
    const { identity } = this.#ports.context;
    const comparison = this.#comparison;
    // The others may have applied this block with the code from before the change.
    const mayHaveChanged = this.#awaitsRetractions && height > this.#storedAtStart;
    // The state may come from an earlier disk of this server, and `apply` may skip what it includes.
    const isBeforeAdmission = height <= (identity.since ?? Infinity);
    if (mayHaveChanged || isBeforeAdmission) comparison.addGap({ from: height - 1, to: height });
    comparison.addBlock(height, mayHaveChanged ? [] : places);
    if (hasCommands) {
      this.#lastChange = { height, time };
      this.#changedAt = this.#ports.clock.now();
    }
    const hasNews = places.length > 0 || members !== undefined || (hasCommands && this.#self.hasDigests);
    if (hasNews) this.wake();
    const isUrgent = places.length > 0 && !this.#isSending && !this.#isAlone && comparison.isReportUrgent;
    if (isUrgent) this.#alarm.set(this.#changedAt);
  }

  hear(server: NodeId, report: Report, height: number): void {
    // Such a report is about another history, as before a restore.
    if (height <= this.#comparison.copiedUpTo) return;
    const { retractedUpTo } = this.#comparison;
    this.#comparison.hear(server, report);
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
    this.#lastChange = saved?.lastChange ?? { height: 0, time: 0 };
    if (!isRestored) return before.skipTo(height);
    if (this.finding && saved?.disk !== this.#self.disk) this.#warnOfReplacement(height);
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
    if (comparison.verdict && this.#host.hasCaughtUp) comparison.isFinal = true;
    if (comparison.dispute) this.#disputedSince ??= this.#ports.clock.now();
    else this.#disputedSince = undefined;
    this.#announce(this.#find());
    if (this.#host.hasCaughtUp) this.#warnOfPeers();
    this.wake();
  }

  /** Logs a verdict from before the start. */
  goLive(): void {
    if (this.finding) this.#log(this.finding);
    if (this.#awaitsRetractions) this.#host.catchUp();
    this.wake();
  }

  wake(): void {
    if (this.#alarm.isSet || this.#isAlone || this.#host.hasEnded) return;
    this.#alarm.set(this.#ports.clock.now() + reportMs);
  }

  end(): void {
    this.#alarm.set(undefined);
  }

  /** The timer runs only for as long as something is left to do. */
  #tick(): void {
    if (!this.#host.isLive) return; // `goLive` follows
    if (!this.#host.isAtHead) return this.wake();
    const isIdle = this.#ports.clock.now() - this.#changedAt >= period.ms;
    // Idle servers have the same state, so they need no agreed height.
    if (isIdle) this.#takeDigest();
    const comparison = this.#comparison;
    const isSuspected = comparison.verdict !== undefined && !comparison.isFinal;
    if (isSuspected) this.#host.catchUp();
    else this.#sendReport();
    if (!comparison.dispute) this.#disputedSince = undefined;
    this.#announce(this.#find());
    const isDisputeYoung = this.#disputedSince !== undefined && !this.#isDisputeLasting;
    if (this.#isDigestDue || isDisputeYoung) this.wake();
  }

  #sendReport(): void {
    const report = this.#isSending ? undefined : this.#comparison.reportDue(this.#isDisputeLasting);
    if (!report) return;
    const stop = this.#host.announce({ type: 'report', report }, () => {
      this.#isSending = false;
      this.wake();
    });
    if (stop) this.#isSending = true;
    else this.wake();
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

  #find(): Divergence | undefined {
    const { verdict, isFinal, dispute } = this.#comparison;
    if (verdict && isFinal) return diverged(this.#self.id, verdict);
    return dispute && this.#isDisputeLasting ? disputed(dispute) : undefined;
  }

  #announce(finding: Divergence | undefined): void {
    if (finding?.verdict === this.finding?.verdict) return;
    this.finding = finding;
    if (finding) this.#log(finding);
    else this.#ports.report('info', 'divergence-ended', `${this.#self.id} no longer knows of a difference`);
    this.#host.save();
    this.#ports.invoke({ type: 'flush' });
    this.#host.onChange();
  }

  #log({ verdict, message, firstHeight, lastHeight }: Divergence): void {
    const fields = { from: String(firstHeight), to: String(lastHeight) };
    this.#ports.report(verdict === 'diverged' ? 'error' : 'warn', `state-${verdict}`, message, fields);
  }

  #warnOfReplacement(height: number): void {
    const problem = `a peer's snapshot of block ${height} has replaced the state of ${this.#self.id}, which was in doubt`;
    const message = `${problem}. If the servers now agree, that does not show their state to be right`;
    this.#ports.report('error', 'doubted-state-replaced', message, { height: String(height) });
  }

  #warnOfPeers(): void {
    const peers = this.#comparison.divergedPeers;
    for (const { server, report } of peers) {
      if (this.#divergedPeers.has(server)) continue;
      this.#ports.report('warn', 'peer-diverged', diverged(server, report.verdict!).message, { peer: server });
    }
    this.#divergedPeers = new Set(peers.map(({ server }) => server));
  }

  get #isDigestDue(): boolean {
    const { identity } = this.#ports.context;
    const { height } = this.#lastChange;
    const isWanted = this.#self.hasDigests && !this.#isAlone && !this.#comparison.verdict;
    if (!isWanted || height <= this.#digested || this.#awaitsRetractions) return false;
    // Until here the state may be ahead of the log, if `apply` skips what it includes.
    return this.#host.height >= Math.max(this.#startGap.to, identity.since ?? Infinity);
  }

  get #awaitsRetractions(): boolean {
    return this.#machine.acceptChangedOutcomes === true && !this.#host.hasCaughtUp;
  }

  get #isDisputeLasting(): boolean {
    return this.#ports.clock.now() - (this.#disputedSince ?? Infinity) >= disputeMs;
  }

  get #isAlone(): boolean {
    return this.#ports.context.log.head.config.members.length < 2;
  }
}

function hasCommandsIn({ batches }: Block): boolean {
  return batches.some(({ count }) => count > 0);
}
