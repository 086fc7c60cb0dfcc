import type { NodeId, Random, Time } from '@synod/kernel';
import { ExpiringValue } from '@synod/kernel/internal/expiring-value';
import { compareBallots, noBallot, sameBallot, type Ballot } from '../ballot.js';
import type { Commit } from '../messages.js';
import type { Timing } from '../options.js';

/**
 * Decides how long a proposer waits before its next attempt: for the outcome of a rival's ballot, for the server that
 * was named to lead next, or after a lost *duel*, in which a higher ballot beat its own. Without these waits, two
 * proposers could beat each other's ballots for ever (*Paxos Made Simple*, section 2.4).
 */
export class ProposerBackoff {
  readonly #self: NodeId;
  readonly #timing: Timing;
  readonly #random: Random;
  /** The other server's round, or turn to lead, for which this proposer waits, and the deadline of that wait. */
  #rival: { readonly ballot: Ballot; readonly height: number; readonly until: Time } | undefined;
  /** The ballot that was withdrawn last. A Nack that names it may still arrive, behind a large message. */
  #withdrawn: Ballot = noBallot;
  /** The losses since this proposer last won. They expire, because it may lead no round for a long time. */
  readonly #lostDuels = new ExpiringValue(0);

  constructor({ self, timing, random }: { self: NodeId; timing: Timing; random: Random }) {
    this.#self = self;
    this.#timing = timing;
    this.#random = random;
  }

  /**
   * Returns a random end for a backoff that begins at `from`. The range doubles with each consecutive loss to a rival,
   * up to `backoffMaxMs`.
   */
  randomTimeAfter(from: Time): Time {
    return from + this.#random() * this.#longestMs(from);
  }

  /**
   * Ballot numbers to skip after repeated lost duels, assuming that rivals start one round per millisecond. Without the
   * skip, a proposer that cannot hear a rival would always pick a ballot that is too low.
   */
  missedRounds(now: Time): number {
    return this.#lostDuels.get(now) < 2 ? 0 : Math.ceil(this.#longestMs(now));
  }

  #longestMs(at: Time): number {
    return Math.min(this.#timing.backoffMs * 2 ** this.#lostDuels.get(at), this.#timing.backoffMaxMs);
  }

  /**
   * When this proposer may start, if a rival leads or is to lead next: at the rival's deadline or at `latest`,
   * whichever comes first, plus a random backoff. Undefined if there is no need to wait.
   */
  endOfWaitForRival(now: Time, latest: Time): Time | undefined {
    const until = Math.min(this.#rival?.until ?? now, latest);
    return now < until ? this.randomTimeAfter(until) : undefined;
  }

  /**
   * Yields to another server's round at an uncommitted height, for one round timeout. Only a higher ballot restarts
   * that wait.
   */
  yieldTo(ballot: Ballot, height: number, now: Time): void {
    if (ballot.server === this.#self || sameBallot(ballot, this.#withdrawn)) return;
    if (this.#rival && compareBallots(ballot, this.#rival.ballot) <= 0) return;
    this.#rival = { ballot, height, until: now + this.#timing.roundTimeoutMs };
  }

  /** The server whose round this proposer has last yielded to, unless that round is known to be over. */
  get rival(): NodeId | undefined {
    return this.#rival?.ballot.server;
  }

  /** Whether another server's round, or turn to lead, has neither ended nor used up its time. */
  isRivalAtWork(now: Time): boolean {
    return this.#rival !== undefined && now < this.#rival.until;
  }

  /** Gives the rival's round another timeout, because it is visibly at work. */
  prolong(now: Time): void {
    if (this.#rival) this.#rival = { ...this.#rival, until: now + this.#timing.roundTimeoutMs };
  }

  /**
   * Stops waiting for a rival whose link is down, because it cannot report the end of its round. Returns whether this
   * proposer was waiting for it.
   */
  unlinked(server: NodeId): boolean {
    if (this.#rival?.ballot.server !== server) return false;
    this.#rival = undefined;
    return true;
  }

  /**
   * Stops waiting for the round of `ballot`, which ended without a block. Returns whether this proposer was waiting for
   * it.
   */
  withdrawn(ballot: Ballot): boolean {
    this.#withdrawn = ballot;
    if (!this.#rival || !sameBallot(this.#rival.ballot, ballot)) return false;
    this.#rival = undefined;
    return true;
  }

  /**
   * The block at `height` was committed. If its Commit names another server to lead next, that server gets a short time to
   * begin.
   */
  advanced(height: number, now: Time, message?: Commit): void {
    if (this.#rival && this.#rival.height > height) return; // the next round has begun already
    this.#rival = undefined;
    if (message?.next !== undefined && message.next !== this.#self) this.giveTurn(message.ballot, height, now);
  }

  /** The round of `ballot` is over, and another server is to lead next. */
  giveTurn(ballot: Ballot, height: number, now: Time): void {
    this.#rival = { ballot, height, until: now + this.#timing.turnMs };
  }

  lost(now: Time): void {
    this.#lostDuels.set(this.#lostDuels.get(now) + 1, now);
  }

  won(): void {
    this.#lostDuels.reset();
  }
}
