import type { NodeId, Time } from '@synod/kernel';
import type { Context } from '../context.js';
import type { Member } from '../model.js';
import type { Message } from '../protocol.js';

/** Ticks are remembered for so many election timeouts. A slower answer is judged by the oldest one. */
const rememberedFor = 8;

/** The leader's committed height when it sent the heartbeat of a tick. */
interface Mark {
  readonly round: number;
  readonly at: Time;
  readonly height: number;
}

/**
 * A leader's view of which members keep up with the log. Under steady writes, a distant member always reports a height
 * that is a round trip old. So each answer is compared with the log as it was when the heartbeat left.
 */
export class Progress {
  readonly #context: Context;
  /** The oldest first. Never empty. */
  readonly #marks: Mark[];
  /** The height that each member must have, by its last answer. A member that is unfit to vote has no entry. */
  readonly #due = new Map<NodeId, number>();

  constructor(context: Context) {
    this.#context = context;
    this.#marks = [{ round: 0, at: context.now, height: context.log.head.height }];
  }

  /** The heartbeat of a tick was sent in this round. */
  tick(round: number): void {
    const { now, log, timeoutMs } = this.#context;
    this.#marks.push({ round, at: now, height: log.head.height });
    while (now - this.#marks[0]!.at > rememberedFor * timeoutMs) this.#marks.shift();
  }

  acknowledged(from: NodeId, { round, delayMs, sender }: Message<'ack'>): void {
    // A member reports no delay while it is stopping or poorly connected, or its application lacks the state.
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

  /** Whether a live member has reported the height of one to two ticks ago. Only such a one takes over without a pause. */
  isCloseBehind(member: Member): boolean {
    // A busy leader needs several of its own ticks for a round trip, so under writes every report seems old.
    if (this.#context.pauses.isBusy && this.hasCaughtUp(member)) return true;
    const { height } = this.#marks.at(-2) ?? this.#marks[0]!;
    return this.#context.peers.get(member.id)!.height >= height;
  }

  /** A member may lack the blocks of the election timeout before a heartbeat, because it may be fetching them. */
  #heightDueIn(round: number): number {
    const oldest = this.#marks[0]!;
    const sent = this.#marks.findLast((mark) => mark.round <= round) ?? oldest;
    const due = this.#marks.findLast(({ at }) => at <= sent.at - this.#context.timeoutMs) ?? oldest;
    return due.height;
  }
}
