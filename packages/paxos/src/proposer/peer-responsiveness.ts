import { quorumSize, type NodeId, type Time } from '@synod/kernel';
import { sameBallot, type Ballot } from '../ballot.js';
import type { PaxosMessage } from '../messages.js';

/** A late peer is waited for again after this many times its last delay, or else the in-time limit. */
const forgivenAfter = 20;
/** Caps a measured delay at this many times the in-time limit, because this server itself may have been paused. */
const mostPatience = 10;

/**
 * How each server answers requests of this one. Only an answer shows that both directions work: a link that is up, or a
 * message that arrives, may be one half of a connection whose other half is dead.
 */
export class PeerResponsiveness {
  readonly #self: NodeId;
  readonly #othersNeeded: number;
  readonly #inTimeMs: number;
  readonly #at = new Map<NodeId, Time>();
  /** Each server's oldest request that is still unanswered. */
  readonly #questions = new Map<NodeId, { readonly ballot: Ballot; readonly at: Time }>();
  /** The last delay of each peer that answered late. A long log on a slow link is late every time. */
  readonly #lateMs = new Map<NodeId, Time>();
  /** When a round last went on without each peer. */
  readonly #missedAt = new Map<NodeId, Time>();
  /** Cached when an answer arrives, because it is read far more often. */
  #quorum: Time;

  /** `inTimeMs`: an answer that takes longer is late. */
  constructor(self: NodeId, members: readonly NodeId[], inTimeMs: number) {
    this.#self = self;
    this.#inTimeMs = inTimeMs;
    this.#othersNeeded = quorumSize(members.length) - 1;
    this.#quorum = this.#othersNeeded === 0 ? Number.POSITIVE_INFINITY : Number.NEGATIVE_INFINITY;
  }

  /** All were asked to promise a ballot. */
  asked(nodes: readonly NodeId[], ballot: Ballot, now: Time): void {
    for (const node of nodes) {
      const question = this.#questions.get(node);
      if (!question || now - question.at >= this.#inTimeMs) this.#questions.set(node, { ballot, at: now });
    }
  }

  heard(from: NodeId, ballot: Ballot, now: Time): void {
    this.#at.set(from, now);
    this.#count(from);
    const question = this.#questions.get(from);
    if (!question || !sameBallot(question.ballot, ballot)) return;
    this.#questions.delete(from);
    const tookMs = now - question.at;
    if (tookMs >= this.#inTimeMs) {
      this.#lateMs.set(from, Math.min(tookMs, mostPatience * this.#inTimeMs));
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

  /** A round went on without this server. It is not late if its link has come up since it was asked. */
  missed(node: NodeId, now: Time): void {
    if (this.#questions.has(node)) this.#missedAt.set(node, now);
  }

  /** A round that had its quorum waited so long for this server, and then had its answer. */
  waitedFor(node: NodeId, waitedMs: Time, now: Time): void {
    if (node !== this.#self && waitedMs >= Math.max(this.#inTimeMs, 1)) this.#missedAt.set(node, now);
  }

  /** A round was beaten while it waited for this server. That counts, too, if it has been silent for as long as a round waits. */
  keptWaiting(node: NodeId, now: Time): void {
    const question = this.#questions.get(node);
    if (question && now - question.at >= this.#inTimeMs && this.last(node) < question.at) this.#missedAt.set(node, now);
  }

  /**
   * Whether a peer is likely to be late again: it has not answered in time since a round went on without it. After a
   * while it gets another chance, so that its log is gathered eventually.
   */
  isLate(node: NodeId, now: Time): boolean {
    const at = this.#missedAt.get(node);
    return at !== undefined && now - at < forgivenAfter * (this.#lateMs.get(node) ?? this.#inTimeMs);
  }

  /** How long to wait for those of `nodes` that were late last time; 0 if none was. */
  timeoutMs(nodes: readonly NodeId[]): Time {
    return Math.max(0, ...nodes.map((node) => 2 * (this.#lateMs.get(node) ?? 0)));
  }

  /** When `node` last answered; -Infinity if never in this incarnation. */
  last(node: NodeId): Time {
    return this.#at.get(node) ?? Number.NEGATIVE_INFINITY;
  }

  /** Since when a quorum, self included, has answered; -Infinity if none has. A server alone is its own quorum. */
  quorum(): Time {
    return this.#quorum;
  }

  #count(from: NodeId): void {
    if (from === this.#self || this.#othersNeeded === 0) return;
    const times = [...this.#at].filter(([node]) => node !== this.#self).map(([, at]) => at);
    this.#quorum = times.sort((a, b) => b - a)[this.#othersNeeded - 1] ?? this.#quorum;
  }
}

/** Whether a message is only ever sent in response to a request. */
export function isAnswer({ type }: PaxosMessage<unknown>): boolean {
  return type === 'promise' || type === 'nack' || type === 'accepted' || type === 'fetch';
}
