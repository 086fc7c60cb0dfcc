import type { NodeId, Time } from '@synod/kernel';
import type { PeerResponsiveness } from './peer-responsiveness.js';
import type { Attempt } from './attempt.js';
import type { RoundRequests } from './round-requests.js';
import type { Timing } from '../options.js';

/**
 * Decides how long an attempt waits for more promises after a quorum, so that the block also holds the logs of the
 * other servers that answer in time.
 */
export class Gathering {
  readonly #self: NodeId;
  readonly #linked: ReadonlySet<NodeId>;
  readonly #responsiveness: PeerResponsiveness;
  readonly #timing: Timing;
  readonly #requests: RoundRequests;

  constructor(context: {
    readonly self: NodeId;
    readonly linked: ReadonlySet<NodeId>;
    readonly responsiveness: PeerResponsiveness;
    readonly timing: Timing;
    readonly requests: RoundRequests;
  }) {
    this.#self = context.self;
    this.#linked = context.linked;
    this.#responsiveness = context.responsiveness;
    this.#timing = context.timing;
    this.#requests = context.requests;
  }

  get connected(): readonly NodeId[] {
    return [this.#self, ...this.#linked];
  }

  /** The connected servers, without those that were recently too late for a round. */
  responsive(now: Time): readonly NodeId[] {
    return this.connected.filter((node) => !this.#responsiveness.isLate(node, now));
  }

  /** Whether all the promises that are worth waiting for have arrived. */
  isComplete(attempt: Attempt<unknown>, now: Time): boolean {
    if (!attempt.heard.reached) return false;
    if (!attempt.needsLogs) return true;
    if (this.#requests.awaited(attempt, this.responsive(now)).length > 0) {
      this.limit(attempt, now);
      return false;
    }
    // Record how long the last promise took after the quorum. If that was long, the next rounds do not wait for its
    // sender, which would otherwise delay each of them.
    if (attempt.quorumAt !== undefined)
      this.#responsiveness.waitedFor(attempt.gathered.at(-1)!, now - attempt.quorumAt, now);
    return true;
  }

  /**
   * Sets a deadline for the remaining promises once a quorum has promised, unless the attempt must wait for the servers
   * in its `gather`.
   */
  limit(attempt: Attempt<unknown>, now: Time): void {
    if (attempt.gatherUntil !== undefined || !attempt.heard.reached || this.#requests.waitsForNamed(attempt)) return;
    const { gatherMs, noQuorumMs } = this.#timing;
    const timeoutMs = this.#responsiveness.timeoutMs(attempt.missing(this.responsive(now)), now);
    attempt.quorumAt = now;
    // Slow peers can extend the wait to at most half the no-quorum timeout, which must not end a round that has a
    // quorum.
    attempt.gatherUntil = now + Math.max(gatherMs, Math.min(timeoutMs, noQuorumMs / 2));
  }

  /**
   * Called when an attempt has lost to a rival. Notes the peers for which it was still waiting although it had a
   * quorum, because that wait may have caused the loss.
   */
  beaten(attempt: Attempt<unknown>, now: Time): void {
    if (attempt.phase !== 'prepare' || !attempt.heard.reached) return;
    for (const peer of attempt.missing(this.responsive(now))) this.#responsiveness.keptWaiting(peer, now);
  }

  /** Whether the deadline has passed, so that the attempt goes on without the missing promises. */
  isOver(attempt: Attempt<unknown>, now: Time): boolean {
    if (attempt.gatherUntil === undefined || now < attempt.gatherUntil) return false;
    for (const peer of attempt.missing(this.responsive(now))) this.#responsiveness.missed(peer, now);
    return true;
  }
}
