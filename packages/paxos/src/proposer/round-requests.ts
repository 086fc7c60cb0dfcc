import type { NodeId, Time } from '@synod/kernel';
import type { PeerResponsiveness } from './peer-responsiveness.js';
import type { Attempt } from './attempt.js';
import type { RoundEnd, Timing } from '../options.js';

/** Extra milliseconds per entry that a quorum gets to accept a block, because each must be sent, checked and stored. */
const entryMs = 0.05;

/** When the pending requests time out, and with which result. */
export interface Failure {
  readonly at: Time;
  readonly end: (now: Time) => RoundEnd;
}

/**
 * The pending requests: some need the logs of `gather`, and if `any` is set, some are served by any round. With
 * `onlyFinish`, none needs a log.
 */
interface Want {
  readonly gather: readonly NodeId[] | undefined;
  readonly any: boolean;
  readonly onlyFinish?: true;
}

/**
 * The requests that wait for a round of this server, and their timeouts. Timeouts depend on answers, not attempts, so a
 * minority times out equally fast whether it is silent, duels for ever, or has one-way links.
 */
export class RoundRequests {
  readonly #responsiveness: PeerResponsiveness;
  readonly #timing: Timing;
  #want: Want | undefined;
  /** When the current requests began to wait, or when phase 2 began, which shows that a quorum had answered. */
  #since: Time = 0;
  /** The same for servers that must answer; undefined while none must. */
  #namedSince: Time | undefined;
  /** When the last round ended. A request that is added again in the same step keeps its original timeout. */
  #endedAt: Time | undefined;
  /** The same, for servers that must answer. */
  #namedEndedAt: Time | undefined;
  /** Whether a request has arrived since this server's last promise. */
  #isNew = false;
  /** The last round went on without a server that must answer. */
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

  /** Called when this server sends its log with a promise. */
  promised(): void {
    this.#isNew = false;
  }

  /** Another server's round has gathered from these, and from this server. */
  heard(gathered: readonly NodeId[], now: Time): void {
    this.#since = now;
    if (this.gather?.every((node) => gathered.includes(node))) this.#namedSince = now;
  }

  /** Servers whose logs somebody needs. */
  get gather(): readonly NodeId[] | undefined {
    return this.#want?.gather;
  }

  /** The start of the no-quorum timeout: when a quorum last answered, or when the requests began to wait. */
  get since(): Time {
    return Math.max(this.#since, this.#responsiveness.quorum());
  }

  add(gather: readonly NodeId[] | undefined, now: Time): void {
    if (this.#want?.onlyFinish) this.#want = undefined; // a round that gathers also finishes
    if (!this.#want && now !== this.#endedAt) this.#since = now;
    if (gather && !this.#want?.gather && now !== this.#namedEndedAt) this.#nameNone();
    if (gather) this.#namedSince ??= now;
    this.#isNew = true;
    this.#want = { gather: gather ?? this.#want?.gather, any: !gather || this.#want?.any === true };
  }

  /** Adds a request to finish an undecided block, which any other request includes. */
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
    // A block that is proposed again passes nobody over: the round after it gathers the logs of the named servers.
    if (!attempt.needsLogs) return;
    this.#passedOver = attempt.missing(attempt.gather).length > 0;
    if (this.#passedOver) attempt.gather = undefined;
    else this.#namedSince = now;
  }

  /** The servers whose promises an attempt should wait for. `responsive` lists those that are likely to answer soon. */
  awaited(attempt: Attempt<unknown>, responsive: readonly NodeId[]): NodeId[] {
    const named = attempt.missing(attempt.gather ?? []);
    return this.isPatient(attempt) ? named : [...named, ...attempt.missing(responsive)];
  }

  /**
   * Whether an attempt waits for named servers without a deadline. It does if all requests name servers, or if a named
   * server is alive but was too late for the last round.
   */
  isPatient(attempt: Attempt<unknown>): boolean {
    if (!attempt.gather) return false;
    if (!this.#want?.any) return true;
    return (
      this.#passedOver && attempt.missing(attempt.gather).some((node) => this.#responsiveness.last(node) >= this.#named)
    );
  }

  failure(attempt: Attempt<unknown> | undefined): Failure {
    const gather = attempt ? attempt.gather : this.gather;
    const timeoutMs = this.#timing.noQuorumMs + Math.floor(entryMs * (attempt?.proposal?.block.entries.length ?? 0));
    const noQuorum: Failure = { at: this.since + timeoutMs, end: () => ({ kind: 'no-quorum' }) };
    if (!gather) return noQuorum;
    const silent = this.#silent(attempt?.missing(gather) ?? gather);
    // Once a quorum has promised, waiting for the rest must not end in `no-quorum`.
    const isQuorumIn = attempt?.phase === 'prepare' && attempt.heard.reached;
    return this.#want?.any && !isQuorumIn && noQuorum.at < silent.at ? noQuorum : silent;
  }

  /** A request that names servers waits for each of them, so that a slow machine cannot change what is decided. */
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

  #nameNone(): void {
    this.#namedSince = undefined;
    this.#passedOver = false;
  }
}
