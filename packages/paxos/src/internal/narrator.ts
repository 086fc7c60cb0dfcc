import { quorumSize, type Input, type NodeId, type Output, type Protocol } from '@synod/kernel';
import type { Narrator } from '@synod/kernel/internal/narrator';
import type { Ballot } from '../ballot.js';
import type { PaxosRecord } from '../encoding/records.js';
import type { PaxosMessage } from '../messages.js';
import { contentsOf, type ShowValue } from './message-contents.js';
import { isOfRound, isVote, reactionTo, type ReplyRelevance } from './reactions.js';

/** Any protocol that is built on `Consensus`. */
interface Narrated<T> extends Protocol {
  message: PaxosMessage<T>;
  record: { readonly kind: string };
}

type Head = Extract<PaxosRecord<unknown>, { kind: 'head' }>;

/** The latest attempt that the server was seen to lead. */
interface LedAttempt {
  readonly ballot: Ballot;
  readonly height: number;
  /** The type of reply that the attempt's current phase waits for; undefined once the attempt is over. */
  readonly awaits: 'promise' | 'accepted' | undefined;
  readonly heard: Set<NodeId>;
}

/** Describes the messages of one server of Paxos, from what that server sends and stores in each step. */
export class PaxosNarrator<T> implements Narrator<Narrated<T>> {
  readonly #self: NodeId;
  readonly #quorum: number;
  readonly #showValue: ShowValue<T>;
  #led: LedAttempt | undefined;
  #height: number | undefined;

  constructor(self: NodeId, members: readonly NodeId[], showValue: ShowValue<T>) {
    this.#self = self;
    this.#quorum = quorumSize(members.length);
    this.#showValue = showValue;
  }

  watch(): void {
    this.#led = undefined;
    this.#height = undefined;
  }

  contentsOf(message: PaxosMessage<T>): string[] {
    return contentsOf(message, this.#showValue);
  }

  follow(input: Input<Narrated<T>>, output: Output<Narrated<T>>): string | undefined {
    const head = output.persist.map(({ value }) => value).findLast(isHead);
    if (head) this.#height = head.height;
    const sentence = input.kind === 'deliver' ? this.#explain(input.from, input.message, output, head) : undefined;
    if (this.#led && head && head.height >= this.#led.height) this.#endAttempt();
    for (const { to, message } of output.send) this.#sent(to, message);
    return sentence;
  }

  #explain(from: NodeId, message: PaxosMessage<T>, { send }: Output<Narrated<T>>, head: Head | undefined): string {
    const standing = this.#standingOf(from, message);
    if (standing === 'counts') this.#count(from, message);
    const reaction = reactionTo(message, {
      from,
      sent: send.map((one) => one.message),
      answers: send.filter(({ to }) => to === from).map((one) => one.message),
      hasGrown: head !== undefined,
      height: this.#height,
      standing,
      heard: this.#led?.heard.size ?? 0,
      hasOwnReply: this.#led?.heard.has(this.#self) ?? false,
      quorum: this.#quorum,
    });
    return `${this.#self} ${reaction}.`;
  }

  #standingOf(from: NodeId, message: PaxosMessage<T>): ReplyRelevance | undefined {
    const led = this.#led;
    if (!led || !isVote(message)) return undefined;
    if (led.awaits === undefined || !isOfRound(message, led)) return 'late';
    if (message.type === 'nack') return 'counts';
    if (message.type !== led.awaits) return 'late';
    return led.heard.has(from) ? 'repeated' : 'counts';
  }

  #count(from: NodeId, { type }: PaxosMessage<T>): void {
    if (type === 'nack') this.#endAttempt();
    else this.#led?.heard.add(from);
  }

  #sent(to: NodeId, message: PaxosMessage<T>): void {
    const { type, ballot, height } = message;
    const isOfAttempt = this.#led !== undefined && isOfRound(message, this.#led);
    if (type === 'status') this.#height = height;
    if (isOfAttempt && (type === 'commit' || type === 'withdraw')) this.#endAttempt();
    // A phase begins with a request to all servers, including this one. If the narrator sees only a resend to peers, it
    // has missed the earlier replies, and so does not track that phase.
    const beginsPhase = to === this.#self && (type === 'prepare' || type === 'accept');
    if (!beginsPhase) return;
    const awaits = type === 'prepare' ? 'promise' : 'accepted';
    const isResent = isOfAttempt && this.#led?.awaits === awaits;
    if (!isResent) this.#led = { ballot, height, awaits, heard: new Set() };
  }

  #endAttempt(): void {
    if (this.#led) this.#led = { ...this.#led, awaits: undefined };
  }
}

function isHead(record: { readonly kind: string } | undefined): record is Head {
  return record?.kind === 'head';
}
