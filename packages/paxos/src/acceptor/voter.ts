import { invariant, type NodeId, type Time } from '@synod/kernel';
import { transferMs } from '@synod/kernel/internal/transfer-time';
import { sameBallot } from '../ballot.js';
import { sizeOfEntries, type Entry } from '../block.js';
import type { CatchUp } from '../learner/catch-up.js';
import type { Accept, Prepare } from '../messages.js';
import type { ConsensusOptions, Limits, PaxosEffects } from '../options.js';
import type { DurableState } from '../encoding/recovery.js';

interface VoterContext<T> extends DurableState<T> {
  readonly options: Pick<ConsensusOptions<T>, 'self' | 'application' | 'codec'>;
  readonly limits: Limits;
  readonly catchUp: CatchUp<T>;
}

/** An answer that carries entries, and until when it may be crossing the link. */
interface Answer {
  readonly request: Pick<Prepare | Accept<unknown>, 'type' | 'ballot' | 'height'>;
  readonly inTransitUntil: Time;
}

/** How long a Commit may lag behind the next round's message. */
const commitLateMs = 20;

/** How a server votes: as its acceptor says, for the one height that is open, with its local log in each promise. */
export class Voter<T> {
  readonly #context: VoterContext<T>;
  /** What was asked for the height after the one that is open: that one is about to be committed here, too. */
  #early: { readonly from: NodeId; readonly message: Prepare | Accept<T>; readonly at: Time } | undefined;
  /** The last promise or refusal that each proposer was sent. */
  readonly #answers = new Map<NodeId, Answer>();

  constructor(context: VoterContext<T>) {
    this.#context = context;
  }

  prepare(from: NodeId, message: Prepare, effects: PaxosEffects<T>, now: Time): void {
    const { options, limits, log: own, acceptor, proposer } = this.#context;
    const { ballot, height } = message;
    if (this.#isAnswerInTransit(from, message, now)) return;
    if (!this.#isOpen(from, message, effects, now)) return;
    if (!acceptor.prepare(message, effects)) return this.#refuse(from, message, effects, now);
    proposer.yieldTo(ballot, height, now);
    const { accepted } = acceptor;
    invariant(
      !accepted || accepted.block.height === height,
      'a server holds an accepted block only for the open height',
    );
    if (!accepted) options.application.promising?.(effects);
    const { log, more } = accepted ? { log: [], more: false } : own.page(limits);
    const time = options.application.timeOfDay?.();
    const rest = { ...proposer.shared.promising(), ...(time !== undefined && { time }) };
    effects.to(from, { type: 'promise', ballot, height, accepted, log, more, ...rest });
    this.#noteAnswer(from, message, accepted?.block.entries ?? log, now);
  }

  accept(from: NodeId, message: Accept<T>, effects: PaxosEffects<T>, now: Time): void {
    const { chain, acceptor, proposer } = this.#context;
    const { ballot, height } = message;
    if (this.#isAnswerInTransit(from, message, now)) return;
    if (!this.#isOpen(from, message, effects, now)) return;
    invariant(chain.fits(message.block), `${from} proposes a block that does not continue our chain`);
    if (!acceptor.accept(message, effects)) return this.#refuse(from, message, effects, now);
    proposer.yieldTo(ballot, height, now);
    effects.to(from, { type: 'accepted', ballot, height, ...proposer.shared.accepting() });
  }

  /** The chain has grown: what came too early is answered now, for nobody asks again soon. */
  opened(effects: PaxosEffects<T>, now: Time): void {
    const early = this.#early;
    if (!early || early.message.height > this.#context.chain.height + 1) return;
    this.#early = undefined;
    if (early.message.height <= this.#context.chain.height) return; // that height is decided, too
    const { from, message } = early;
    if (message.type === 'prepare') this.prepare(from, message, effects, now);
    else this.accept(from, message, effects, now);
  }

  /** Drops the early message of a peer whose link is down. It needs no answer, and cannot be asked for a block. */
  linkDown(peer: NodeId): void {
    this.#answers.delete(peer);
    if (this.#early?.from === peer) this.#early = undefined;
  }

  /** What came early waits for a Commit that does not come: the block is fetched from who has it. */
  wake(effects: PaxosEffects<T>, now: Time): void {
    if (!this.#early || now < this.wakeAt!) return;
    const { from, message } = this.#early;
    this.#early = { from, message, at: Number.POSITIVE_INFINITY };
    this.#context.catchUp.fetch(from, message.height - 1, message.ballot, effects, now);
  }

  get wakeAt(): Time | undefined {
    return this.#early && this.#early.at + commitLateMs;
  }

  /** A server votes only for its own committed height + 1: below it sends the blocks, above it catches up first. */
  #isOpen(from: NodeId, message: Prepare | Accept<T>, effects: PaxosEffects<T>, now: Time): boolean {
    const { acceptor, chain, catchUp, proposer } = this.#context;
    const { ballot, height } = message;
    if (height > chain.height + 1) {
      // The next leader begins at once, and may overtake the Commit that has named it. If this server has
      // not accepted that block, it lacks more than the Commit and must fetch.
      const isNext = height === chain.height + 2 && acceptor.accepted !== undefined;
      if (!isNext) catchUp.fetch(from, height - 1, ballot, effects, now);
      // Or what it fetches would make it begin a round of its own, which beats this one.
      proposer.yieldTo(ballot, height, now);
      this.#early = { from, message, at: isNext ? now : Number.POSITIVE_INFINITY };
      return false;
    }
    if (height <= chain.height) {
      this.#refuse(from, message, effects, now);
      return false;
    }
    return true;
  }

  /** A proposer cannot know how large an answer is, and repeats its request too early for a large one. That needs no second answer. */
  #isAnswerInTransit(to: NodeId, { type, ballot, height }: Answer['request'], now: Time): boolean {
    const answer = this.#answers.get(to);
    if (!answer || now >= answer.inTransitUntil) return false;
    const { request } = answer;
    return request.type === type && request.height === height && sameBallot(request.ballot, ballot);
  }

  #noteAnswer(to: NodeId, { type, ballot, height }: Answer['request'], entries: readonly Entry<T>[], now: Time): void {
    const bytes = sizeOfEntries(entries, this.#context.options.codec);
    this.#answers.set(to, { request: { type, ballot, height }, inTransitUntil: now + transferMs(bytes) });
  }

  #refuse(to: NodeId, request: Prepare | Accept<T>, effects: PaxosEffects<T>, now: Time): void {
    const { acceptor, chain, limits } = this.#context;
    const { ballot, height } = request;
    const blocks = chain.page(height, limits);
    const entries = blocks.flatMap((block) => block.entries);
    this.#noteAnswer(to, request, entries, now);
    effects.to(to, {
      type: 'nack',
      ballot,
      height,
      promised: acceptor.promised,
      promisedFor: acceptor.promisedFor,
      committed: chain.height,
      blocks,
    });
  }
}
