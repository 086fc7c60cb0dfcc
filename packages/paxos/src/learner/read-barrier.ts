import { quorumSize, type NodeId, type Random, type Time } from '@synod/kernel';
import type { DurableState } from '../encoding/recovery.js';
import type { PromiseMessage, Status } from '../messages.js';
import type { PaxosEffects, Timing } from '../options.js';

interface BarrierContext<T> extends DurableState<T> {
  readonly options: { readonly self: NodeId; readonly members: readonly NodeId[]; readonly random: Random };
  readonly timing: Pick<Timing, 'resendMs'>;
  /** Peers whose links are up. */
  readonly linked: ReadonlySet<NodeId>;
  readonly status: () => Status;
}

/** Where a server stood at some moment after the poll began. */
interface Position {
  readonly height: number;
  /** It had accepted a block above `height`. */
  readonly hasAccepted: boolean;
}

interface Poll {
  readonly number: number;
  /** Ballots of this server above this round were made after the poll began. */
  readonly round: number;
  readonly positions: Map<NodeId, Position>;
  resendAt: Time;
  /** It has lasted for one resend interval, so a Commit that was in flight would have arrived. */
  isOverdue: boolean;
}

/**
 * Finds out when this server holds every block that was chosen before a read began. It polls the others for their
 * heights and accepted blocks, and has passed once a majority had neither committed nor accepted a block above its
 * own height: a chosen block was accepted by a majority, and any two majorities share a server.
 *
 * A poll writes nothing. The usual catch-up fetches the missing blocks, and only an undecided one takes a round.
 */
export class ReadBarrier<T> {
  readonly #context: BarrierContext<T>;
  /** The peers that have answered a poll since their links came up. Releases up to 0.3.0 never do. */
  readonly #answering = new Set<NodeId>();
  #lastNumber: number | undefined;
  #poll: Poll | undefined;

  constructor(context: BarrierContext<T>) {
    this.#context = context;
  }

  /** Whether this server holds every block that was chosen before `begin`. */
  get hasPassed(): boolean {
    const { options, chain } = this.#context;
    const isHeld = ({ height, hasAccepted }: Position): boolean => height + (hasAccepted ? 1 : 0) <= chain.height;
    return this.#positions().filter(isHeld).length >= quorumSize(options.members.length);
  }

  get wakeAt(): Time | undefined {
    return this.#poll?.resendAt;
  }

  /** Starts a poll in place of the last one. The server must be ready. */
  begin(effects: PaxosEffects<T>, now: Time): void {
    const { options, timing, chain, acceptor, proposer } = this.#context;
    // Each incarnation starts at a random number, because answers to the previous one may still be in flight.
    this.#lastNumber = (this.#lastNumber ?? Math.floor(options.random() * 2 ** 32) * 2 ** 20) + 1;
    const own = { height: chain.height, hasAccepted: acceptor.accepted !== undefined };
    this.#poll = {
      number: this.#lastNumber,
      round: proposer.ballots.issued,
      positions: new Map([[options.self, own]]),
      resendAt: now + timing.resendMs,
      isOverdue: false,
    };
    this.#ask(this.#poll, this.#context.linked, effects);
  }

  /** Ends the poll, because it has passed or nobody waits for it. */
  end(): void {
    this.#poll = undefined;
  }

  linkUp(peer: NodeId, effects: PaxosEffects<T>): void {
    this.#answering.delete(peer);
    if (this.#poll) this.#ask(this.#poll, [peer], effects);
  }

  /** Answers a peer's poll, or records its answer to this server's. */
  heard(from: NodeId, { height, poll, answer }: Status, effects: PaxosEffects<T>): void {
    const { acceptor, registration, status } = this.#context;
    // A replacement follows the chain before it votes, but knows nothing of what the former disk has accepted.
    if (poll !== undefined && registration.ready) {
      effects.to(from, { ...status(), answer: { poll, hasAccepted: acceptor.accepted !== undefined } });
    }
    if (!answer) return;
    this.#answering.add(from);
    if (answer.poll === this.#poll?.number) this.#record(from, { height, hasAccepted: answer.hasAccepted });
  }

  /** A promise of a later ballot says as much as an answer, and every release gives one. */
  promised(from: NodeId, { ballot, height, accepted }: PromiseMessage<T>): void {
    if (!this.#poll || ballot.round <= this.#poll.round) return;
    this.#record(from, { height: height - 1, hasAccepted: accepted !== undefined });
  }

  wake(effects: PaxosEffects<T>, now: Time): void {
    const poll = this.#poll;
    if (!poll || now < poll.resendAt) return;
    poll.resendAt = now + this.#context.timing.resendMs;
    poll.isOverdue = true;
    this.#ask(poll, this.#context.linked, effects);
    this.finishIfStuck(effects, now);
  }

  /** Requests a round if a block stays undecided, or a peer may answer no polls. Each new block cancels that request. */
  finishIfStuck(effects: PaxosEffects<T>, now: Time): void {
    const { chain, linked, proposer } = this.#context;
    if (!this.#poll?.isOverdue || this.hasPassed) return;
    const isUndecided = this.#positions().some(({ height, hasAccepted }) => hasAccepted && height === chain.height);
    const mayBeOutdated = [...linked].some((peer) => !this.#answering.has(peer) && !this.#positionOf(peer));
    if (isUndecided || mayBeOutdated) proposer.requestFinish(effects, now);
  }

  #ask({ number }: Poll, peers: Iterable<NodeId>, effects: PaxosEffects<T>): void {
    const silent = [...peers].filter((peer) => !this.#positionOf(peer));
    effects.toAll(silent, { ...this.#context.status(), poll: number });
  }

  /** Keeps the first position of a server. Waiting for later ones could last for as long as the chain grows. */
  #record(server: NodeId, position: Position): void {
    if (!this.#positionOf(server)) this.#poll?.positions.set(server, position);
  }

  #positions(): Position[] {
    return this.#context.options.members.flatMap((server) => this.#positionOf(server) ?? []);
  }

  /** A position below a server's replacement is that of the former disk, which has no part in later blocks. */
  #positionOf(server: NodeId): Position | undefined {
    const position = this.#poll?.positions.get(server);
    const admitted = this.#context.membership.get(server)?.height ?? 0;
    return position && position.height >= admitted ? position : undefined;
  }
}
