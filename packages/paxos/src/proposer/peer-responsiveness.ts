import { quorumSize, type NodeId, type Time } from '@synod/kernel';
import { ExpiringValue } from '@synod/kernel/internal/expiring-value';
import { sameBallot, type Ballot } from '../ballot.js';
import type { PaxosMessage } from '../messages.js';

/**
 * Rounds wait for a late peer again after this many times its last delay, or this many times `inTimeMs` if no delay was
 * measured.
 */
const forgivenAfter = 20;
/**
 * Caps a measured delay at this many times `inTimeMs`, because the cause may have been a pause of this server and not
 * the peer.
 */
const maxDelayFactor = 10;

/**
 * How each server answers requests of this one. Only an answer shows that both directions work: a link that is up, or a
 * message that arrives, may be one half of a connection whose other half is dead.
 */
export class PeerResponsiveness {
  readonly #self: NodeId;
  readonly #othersNeeded: number;
  readonly #inTimeMs: number;
  readonly #at = new Map<NodeId, Time>();
  /**
   * For each server, the unanswered Prepare that is being timed. Once that is `inTimeMs` old, the next Prepare replaces
   * it.
   */
  readonly #questions = new Map<NodeId, { readonly ballot: Ballot; readonly at: Time }>();
  /**
   * The last delay of each peer that answered late. A long log on a slow link is late every time. The delay expires,
   * because the peer may only have been paused.
   */
  readonly #lateMs = new Map<NodeId, ExpiringValue>();
  /** When each peer was last marked as late, because a round went on without it or waited long for it. */
  readonly #missedAt = new Map<NodeId, Time>();
  /** The result of `quorum()`. It is computed when an answer arrives, because it is read far more often. */
  #quorum: Time;

  /** `inTimeMs`: an answer that takes longer is late. */
  constructor(self: NodeId, members: readonly NodeId[], inTimeMs: number) {
    this.#self = self;
    this.#inTimeMs = inTimeMs;
    this.#othersNeeded = quorumSize(members.length) - 1;
    this.#quorum = this.#othersNeeded === 0 ? Number.POSITIVE_INFINITY : Number.NEGATIVE_INFINITY;
  }

  /** Notes that a Prepare with this ballot was sent to `nodes`, in order to time their answers. */
  asked(nodes: readonly NodeId[], ballot: Ballot, now: Time): void {
    for (const node of nodes) {
      const question = this.#questions.get(node);
      if (!question || now - question.at >= this.#inTimeMs) this.#questions.set(node, { ballot, at: now });
    }
  }

  heard(from: NodeId, { type, ballot }: PaxosMessage<unknown>, now: Time): void {
    this.#at.set(from, now);
    this.#count(from);
    // A Fetch does not show that a late peer will promise in time. A replacement that waits for its admission fetches
    // each block, and promises nothing.
    if (type === 'fetch' && this.isLate(from, now)) return;
    const question = this.#questions.get(from);
    if (!question || !sameBallot(question.ballot, ballot)) return;
    this.#questions.delete(from);
    const tookMs = now - question.at;
    if (tookMs >= this.#inTimeMs) {
      const lateMs = new ExpiringValue(0);
      lateMs.set(Math.min(tookMs, maxDelayFactor * this.#inTimeMs), now);
      this.#lateMs.set(from, lateMs);
      return;
    }
    this.#missedAt.delete(from);
    this.#lateMs.delete(from);
  }

  /** Forgets the delays of a peer that has reconnected. Earlier requests to it may be lost. */
  linked(node: NodeId): void {
    this.#questions.delete(node);
    this.#missedAt.delete(node);
    this.#lateMs.delete(node);
  }

  /**
   * Marks `node` as late, because a round went on without its promise. It is excused if it has had less than
   * `inTimeMs` to answer, because its link has only just come up.
   */
  missed(node: NodeId, now: Time): void {
    const question = this.#questions.get(node);
    if (question && now - question.at >= this.#inTimeMs) this.#missedAt.set(node, now);
  }

  /**
   * Notes that a round with a quorum waited a further `waitedMs` for the promise of `node`. A long wait marks that peer
   * as late.
   */
  waitedFor(node: NodeId, waitedMs: Time, now: Time): void {
    if (node !== this.#self && waitedMs >= Math.max(this.#inTimeMs, 1)) this.#missedAt.set(node, now);
  }

  /**
   * Notes that a round lost to a rival while it waited for `node`. That marks the peer as late if it has answered
   * nothing since a request that is at least `inTimeMs` old.
   */
  keptWaiting(node: NodeId, now: Time): void {
    const question = this.#questions.get(node);
    if (question && now - question.at >= this.#inTimeMs && this.last(node) < question.at) this.#missedAt.set(node, now);
  }

  /**
   * Whether a peer is likely to be late again: it has not answered in time since it was marked as late. After a while
   * it gets another chance, so that its log is gathered eventually.
   */
  isLate(node: NodeId, now: Time): boolean {
    const at = this.#missedAt.get(node);
    return at !== undefined && now - at < forgivenAfter * Math.max(this.#lateMsOf(node, now), this.#inTimeMs);
  }

  /** How long to wait for those of `nodes` that were late last time; 0 if none was. */
  timeoutMs(nodes: readonly NodeId[], now: Time): Time {
    return Math.max(0, ...nodes.map((node) => 2 * this.#lateMsOf(node, now)));
  }

  /** When `node` last answered; -Infinity if it has not since this process started. */
  last(node: NodeId): Time {
    return this.#at.get(node) ?? Number.NEGATIVE_INFINITY;
  }

  /**
   * The latest time since which a quorum, counting this server, has answered. It is -Infinity if no quorum has answered
   * yet, and Infinity in a cluster of one server.
   */
  quorum(): Time {
    return this.#quorum;
  }

  #lateMsOf(node: NodeId, now: Time): number {
    return this.#lateMs.get(node)?.get(now) ?? 0;
  }

  #count(from: NodeId): void {
    if (from === this.#self || this.#othersNeeded === 0) return;
    const times = [...this.#at].filter(([node]) => node !== this.#self).map(([, at]) => at);
    this.#quorum = times.sort((a, b) => b - a)[this.#othersNeeded - 1] ?? this.#quorum;
  }
}

/**
 * Whether a message counts as evidence that its sender hears this server. A Fetch does, because it is a reaction to a
 * message from this server.
 */
export function isAnswer({ type }: PaxosMessage<unknown>): boolean {
  return type === 'promise' || type === 'nack' || type === 'accepted' || type === 'fetch';
}
