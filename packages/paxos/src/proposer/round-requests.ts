import type { NodeId, Time } from '@synod/kernel';
import type { PeerResponsiveness } from './peer-responsiveness.js';
import type { Attempt } from './attempt.js';
import type { RoundEnd, Timing } from '../options.js';

/** For each entry of a block a quorum has so much longer to accept it, milliseconds: it is sent, checked and written down. */
const entryMs = 0.05;

/** When what is wanted has failed, and how it ends then. */
export interface Failure {
  readonly at: Time;
  readonly end: (now: Time) => RoundEnd;
}

/** What waits for a round: somebody who needs the logs of `gather`, or whom any round serves, or both. */
interface Want {
  readonly gather: readonly NodeId[] | undefined;
  readonly any: boolean;
}

/**
 * What waits for a round of this server, and how long it still does. Answers decide, not attempts: a minority whose members beat
 * one another's ballots for ever, or hear servers that do not hear them, ends in the same time as one that is silent.
 */
export class RoundRequests {
  readonly #responsiveness: PeerResponsiveness;
  readonly #timing: Timing;
  #want: Want | undefined;
  /** When the running want began, or when its phase 2 did: a quorum had answered then, if long ago. */
  #since: Time = 0;
  /** The same for servers that must answer; undefined while none must. */
  #namedSince: Time | undefined;
  /** What a round leaves unserved and is added again in the same step has waited all along: patience goes on. */
  #endedAt: Time | undefined;
  /** The same, for servers that must answer. */
  #namedEndedAt: Time | undefined;
  /** Somebody began to wait since this server last told what it holds. */
  #isNew = false;
  /** The last round went on without a server that must answer. */
  #passedOver = false;

  constructor(responsiveness: PeerResponsiveness, timing: Timing) {
    this.#responsiveness = responsiveness;
    this.#timing = timing;
  }

  /** Somebody waits. */
  get exists(): boolean {
    return this.#want !== undefined;
  }

  get isNew(): boolean {
    return this.exists && this.#isNew;
  }

  /** This server tells what it holds. */
  told(): void {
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

  /** The last moment at which a quorum is known to have answered, or at which it was fair to begin to ask. */
  get since(): Time {
    return Math.max(this.#since, this.#responsiveness.quorum());
  }

  add(gather: readonly NodeId[] | undefined, now: Time): void {
    if (!this.#want && now !== this.#endedAt) this.#since = now;
    if (gather && !this.#want?.gather && now !== this.#namedEndedAt) this.#nameNone();
    if (gather) this.#namedSince ??= now;
    this.#isNew = true;
    this.#want = { gather: gather ?? this.#want?.gather, any: !gather || this.#want?.any === true };
  }

  /** A round ended, or a block came: who still waits is added again. */
  ended({ kind }: RoundEnd, now: Time): void {
    if (!this.#want) return;
    if (kind !== 'no-quorum' && kind !== 'silent') this.#endedAt = now;
    if (kind !== 'silent' && this.#want.gather) this.#namedEndedAt = now;
    this.#want = undefined;
  }

  /** A quorum has promised, and the attempt goes on with whom it has. */
  gathered(attempt: Attempt<unknown>, now: Time): void {
    this.#since = now;
    if (!attempt.gather) return;
    this.#passedOver = attempt.missing(attempt.gather).length > 0;
    if (this.#passedOver) attempt.gather = undefined;
    else this.#namedSince = now;
  }

  /** Whose promises the block of an attempt should wait for. `responsive`: those who are likely to answer soon. */
  awaited(attempt: Attempt<unknown>, responsive: readonly NodeId[]): NodeId[] {
    const named = attempt.missing(attempt.gather ?? []);
    return this.isPatient(attempt) ? named : [...named, ...attempt.missing(responsive)];
  }

  /**
   * Whether an attempt waits for named servers, however long that takes: for nobody's sake but those who named them, or for servers
   * that do answer, but too late for the last round.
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
    // Where a quorum has promised there is one, however long the rest is waited for.
    const isQuorumIn = attempt?.phase === 'prepare' && attempt.heard.reached;
    return this.#want?.any && !isQuorumIn && noQuorum.at < silent.at ? noQuorum : silent;
  }

  /** Who names the servers to gather from waits for each of them: a slow machine must not change what is decided. */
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
