import type { NodeId, Time } from '@synod/kernel';
import type { Context } from '../context.js';
import type { Member } from '../model.js';
import type { Message } from '../protocol.js';

/**
 * The leader's height at each tick is kept for this many election timeouts. An answer to an older heartbeat is compared
 * with the oldest height kept.
 */
const rememberedFor = 8;

/** The leader's committed height when it sent the heartbeat of a tick. */
interface Mark {
  readonly round: number;
  readonly at: Time;
  readonly height: number;
}

/**
 * A leader's view of which members keep up with the log. Under steady writes, a distant member always reports a height
 * that is a round trip old. So each answer is compared with the log as it was one election timeout before the answered
 * heartbeat was sent.
 */
export class Progress {
  readonly #context: Context;
  /** The leader's height at each recent tick, oldest first. Never empty. */
  readonly #marks: Mark[];
  /**
   * The height that each member needs to count as caught up, given the last heartbeat that it answered. A member that
   * is unfit to vote has no entry.
   */
  readonly #due = new Map<NodeId, number>();

  constructor(context: Context) {
    this.#context = context;
    this.#marks = [{ round: 0, at: context.now, height: context.log.head.height }];
  }

  /** Records the leader's height for the heartbeat number `round`, which this tick has just sent. */
  tick(round: number): void {
    const { now, log, timeoutMs } = this.#context;
    this.#marks.push({ round, at: now, height: log.head.height });
    while (now - this.#marks[0]!.at > rememberedFor * timeoutMs) this.#marks.shift();
  }

  acknowledged(from: NodeId, { round, delayMs, sender }: Message<'ack'>): void {
    // A member leaves `delayMs` undefined while it is stopping or has no links to a majority. One without a vote also
    // does so while its application has diverged, or has yet to apply a snapshot or the last change of membership.
    const isFit = delayMs !== undefined && sender.height >= this.#context.log.head.config.height;
    if (isFit) this.#due.set(from, this.#heightDueIn(round));
    else this.#due.delete(from);
  }

  linkDown(peer: NodeId): void {
    this.#due.delete(peer);
  }

  /** Whether a member keeps up well enough to vote, however far away it is. */
  readonly hasCaughtUp = ({ id, since }: Member): boolean => {
    const { self, peers } = this.#context;
    if (id === self) return true;
    const due = this.#due.get(id);
    if (due === undefined || !this.#context.isLive(id)) return false;
    return peers.get(id)!.height >= Math.max(since, due);
  };

  /**
   * Whether a live member is close enough to take over the leadership without a pause. Normally it must have reached
   * the height that the leader had at its last tick but one.
   */
  isCloseBehind(member: Member): boolean {
    // A leader with a busy event loop needs several ticks for a round trip, so under load every reported height seems
    // old. Use the more lenient test then.
    if (this.#context.pauses.isBusy && this.hasCaughtUp(member)) return true;
    const { height } = this.#marks.at(-2) ?? this.#marks[0]!;
    return this.#context.peers.get(member.id)!.height >= height;
  }

  /**
   * The height that a member should have when it answers heartbeat number `round`: the leader's height one election
   * timeout before that heartbeat. The member may still be fetching later blocks.
   */
  #heightDueIn(round: number): number {
    const oldest = this.#marks[0]!;
    const sent = this.#marks.findLast((mark) => mark.round <= round) ?? oldest;
    const due = this.#marks.findLast(({ at }) => at <= sent.at - this.#context.timeoutMs) ?? oldest;
    return due.height;
  }
}
