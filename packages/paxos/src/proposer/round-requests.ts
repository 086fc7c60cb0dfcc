import type { NodeId, Time } from '@synod/kernel';
import type { PeerResponsiveness } from './peer-responsiveness.js';
import type { Attempt } from './attempt.js';
import type { RoundEnd, Timing } from '../options.js';

/** Extra milliseconds per entry that a quorum gets to accept a block, because each must be checked and stored. */
const entryMs = 0.05;

/** When the pending requests time out, and with which result. */
export interface Failure {
  readonly at: Time;
  readonly end: (now: Time) => RoundEnd;
}

/**
 * A summary of the pending requests. `gather` lists the servers whose logs a request needs, which this file calls the
 * *named* servers; a later list replaces an earlier one. `any` is true if some request names no servers. `onlyFinish`
 * is set if no request needs logs, and the round is only to commit a block that was accepted earlier.
 */
interface Want {
  readonly gather: readonly NodeId[] | undefined;
  readonly any: boolean;
  readonly onlyFinish?: true;
}

/**
 * The requests that wait for a round of this server, and their timeouts. A timeout runs from the last answers of the
 * peers, and not from the start of an attempt. So new attempts do not postpone the timeout on a server that no majority
 * answers.
 */
export class RoundRequests {
  readonly #responsiveness: PeerResponsiveness;
  readonly #timing: Timing;
  #want: Want | undefined;
  /**
   * When the current requests began to wait, or when a quorum was last seen to work: at the end of phase 1, or by a
   * peer's round that gathered this server's log.
   */
  #since: Time = 0;
  /** When the wait for the servers in `gather` began, or when a round last gathered all their logs. */
  #namedSince: Time | undefined;
  /**
   * When a round last ended without failing. A request that is added again in the same step keeps its original timeout.
   */
  #endedAt: Time | undefined;
  /**
   * When a round last ended, other than with `silent`, while a request had a `gather` list. If such a request is added
   * again in the same step, its timeout keeps running.
   */
  #namedEndedAt: Time | undefined;
  /** Whether a request has arrived since this server's last promise. */
  #isNew = false;
  /** Whether the last round went on without the promise of a server in `gather`. */
  #passedOver = false;

  constructor(responsiveness: PeerResponsiveness, timing: Timing) {
    this.#responsiveness = responsiveness;
    this.#timing = timing;
  }

  /** Whether any request is pending. */
  get exists(): boolean {
    return this.#want !== undefined;
  }

  /** Whether a request is pending that needs the logs gathered. */
  get needLogs(): boolean {
    return this.exists && !this.#want?.onlyFinish;
  }

  get isNew(): boolean {
    return this.needLogs && this.#isNew;
  }

  /** Called when this server sends a promise. */
  promised(): void {
    this.#isNew = false;
  }

  /**
   * Restarts the no-quorum timeout, because another server's round has gathered this server's log and those in
   * `gathered`. The timeout for the servers in `gather` restarts too if all of them were included.
   */
  heard(gathered: readonly NodeId[], now: Time): void {
    this.#since = now;
    if (this.gather?.every((node) => gathered.includes(node))) this.#namedSince = now;
  }

  /** Restarts the timeouts, because a long message that a round waits for is still arriving. */
  extend(now: Time): void {
    this.#since = now;
    if (this.#namedSince !== undefined) this.#namedSince = now;
  }

  /** The servers whose logs a pending request needs; undefined if no request names any. */
  get gather(): readonly NodeId[] | undefined {
    return this.#want?.gather;
  }

  /**
   * The start of the no-quorum timeout: when a quorum was last seen to work, or when the requests began to wait if that
   * is later.
   */
  get since(): Time {
    return Math.max(this.#since, this.#responsiveness.quorum());
  }

  add(gather: readonly NodeId[] | undefined, now: Time): void {
    if (this.#want?.onlyFinish) this.#want = undefined; // a full round also commits any accepted block
    if (!this.#want && now !== this.#endedAt) this.#since = now;
    if (gather && !this.#want?.gather && now !== this.#namedEndedAt) this.#resetNamedWait();
    if (gather) this.#namedSince ??= now;
    this.#isNew = true;
    this.#want = { gather: gather ?? this.#want?.gather, any: !gather || this.#want?.any === true };
  }

  /**
   * Requests a round that only commits an accepted but undecided block. Any round does that, so a pending request makes
   * this unnecessary.
   */
  addFinish(now: Time): void {
    if (this.#want) return;
    if (now !== this.#endedAt) this.#since = now;
    this.#want = { gather: undefined, any: true, onlyFinish: true };
  }

  /** Clears the requests when a round ends or a block arrives. Those that still wait are added again. */
  ended({ kind }: RoundEnd, now: Time): void {
    if (!this.#want) return;
    if (kind !== 'no-quorum' && kind !== 'silent') this.#endedAt = now;
    if (kind !== 'silent' && this.#want.gather) this.#namedEndedAt = now;
    this.#want = undefined;
  }

  /** A quorum has promised, and the attempt goes on with the promises that it has. */
  gathered(attempt: Attempt<unknown>, now: Time): void {
    this.#since = now;
    if (!attempt.gather) return;
    // An attempt that proposes an earlier block again uses no logs, so no server in `gather` counts as left out. The
    // following round gathers their logs.
    if (!attempt.needsLogs) return;
    this.#passedOver = attempt.missing(attempt.gather).length > 0;
    if (this.#passedOver) attempt.gather = undefined;
    else this.#namedSince = now;
  }

  /** The servers whose promises an attempt should wait for. `responsive` lists those that are likely to answer soon. */
  awaited(attempt: Attempt<unknown>, responsive: readonly NodeId[]): NodeId[] {
    const named = attempt.missing(attempt.gather ?? []);
    return this.waitsForNamed(attempt) ? named : [...named, ...attempt.missing(responsive)];
  }

  /**
   * Whether an attempt waits for the servers in its `gather` without the usual gathering deadline. It does if all
   * pending requests name servers, or if the last round left such a server out and a missing one is known to answer.
   */
  waitsForNamed(attempt: Attempt<unknown>): boolean {
    if (!attempt.gather) return false;
    if (!this.#want?.any) return true;
    return (
      this.#passedOver && attempt.missing(attempt.gather).some((node) => this.#responsiveness.last(node) >= this.#named)
    );
  }

  failure(attempt: Attempt<unknown> | undefined): Failure {
    const gather = attempt ? attempt.gather : this.gather;
    const workMs = Math.floor(entryMs * (attempt?.proposal?.block.entries.length ?? 0));
    const timeoutMs = this.#timing.noQuorumMs + workMs + (attempt?.transferMs ?? 0);
    const noQuorum: Failure = { at: this.since + timeoutMs, end: () => ({ kind: 'no-quorum' }) };
    if (!gather) return noQuorum;
    const silent = this.#silent(attempt?.missing(gather) ?? gather);
    // Once a quorum has promised, waiting for the rest must not end in `no-quorum`.
    const isQuorumIn = attempt?.phase === 'prepare' && attempt.heard.reached;
    return this.#want?.any && !isQuorumIn && noQuorum.at < silent.at ? noQuorum : silent;
  }

  /**
   * The timeout for servers whose logs a request needs. Each may be silent for `silentMs`, and then the request fails.
   * Going on without a slow server would let its speed change the request's result.
   */
  #silent(awaited: readonly NodeId[]): Failure {
    return {
      at: Math.min(...awaited.map((node) => this.#silentAt(node))),
      end: (now) => ({ kind: 'silent', missing: awaited.filter((node) => this.#silentAt(node) <= now) }),
    };
  }

  #silentAt(node: NodeId): Time {
    return Math.max(this.#named, this.#responsiveness.last(node)) + this.#timing.silentMs;
  }

  get #named(): Time {
    return this.#namedSince ?? this.#since;
  }

  #resetNamedWait(): void {
    this.#namedSince = undefined;
    this.#passedOver = false;
  }
}
