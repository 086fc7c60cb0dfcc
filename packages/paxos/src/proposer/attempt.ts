import { invariant, Quorum, quorumSize, type NodeId, type Time } from '@synod/kernel';
import { transferMs } from '@synod/kernel/internal/slow-link-figures';
import { compareBallots, sameBallot, showBallot, type Ballot } from '../ballot.js';
import { makeBlock, sizeOfEntries, type Block, type Change, type Entry, type ValueCodec } from '../block.js';
import type { Chain } from '../log/chain.js';
import { blockTime } from './block-time.js';
import type { Accept, Prepare, PromiseMessage, RoundCoverage } from '../messages.js';
import { assertNoFork } from '../fork.js';

/** How often the resend interval of a phase doubles, at most. */
const mostDoublings = 3;

/** One attempt of a proposer to get a block chosen: a ballot of its own, phase 1, then phase 2. */
export class Attempt<T> {
  readonly ballot: Ballot;
  readonly height: number;
  /**
   * The servers whose logs the block must include. If undefined, the attempt gathers from those that are reachable. It
   * is also reset to undefined when the attempt goes on without one of the required servers.
   */
  gather: readonly NodeId[] | undefined;
  /** Each server's latest request number, as far as it was known when the attempt began (see `RequestWatermarks`). */
  readonly asked: ReadonlyMap<NodeId, number>;
  /** Whether the attempt serves only to commit a block that was accepted earlier. It then proposes no new block. */
  readonly onlyFinishes: boolean;
  readonly promises = new Map<NodeId, PromiseMessage<T>>();
  /** The servers that have answered the current phase. */
  heard: Quorum;
  /** When the attempt, having a quorum of promises, began its limited wait for the other reachable servers. */
  quorumAt: Time | undefined;
  /** The deadline of the wait that began at `quorumAt`. Undefined before that wait, and in phase 2. */
  gatherUntil: Time | undefined;
  /** When the Prepare or Accept is next resent to the servers that have not answered. */
  resendAt: Time;
  #resends = 0;
  readonly #resendMs: number;
  /** How long the message of the running phase may take to cross a link. */
  transferMs = 0;
  /** The block that phase 2 proposes. Undefined in phase 1. */
  proposal: Proposal<T> | undefined;
  /**
   * Whether an Accepted has reported that its sender got a new request after its promise, so that another round is
   * needed.
   */
  grown = false;

  constructor(fields: {
    ballot: Ballot;
    height: number;
    gather: readonly NodeId[] | undefined;
    asked: ReadonlyMap<NodeId, number>;
    onlyFinishes?: boolean;
    members: readonly NodeId[];
    now: Time;
    resendMs: number;
  }) {
    this.ballot = fields.ballot;
    this.height = fields.height;
    this.gather = fields.gather;
    this.asked = fields.asked;
    this.onlyFinishes = fields.onlyFinishes ?? false;
    this.#resendMs = fields.resendMs;
    this.resendAt = fields.now + fields.resendMs;
    this.heard = new Quorum(fields.members);
  }

  get phase(): 'prepare' | 'accept' {
    return this.proposal === undefined ? 'prepare' : 'accept';
  }

  /** The servers that have promised. */
  get gathered(): NodeId[] {
    return [...this.promises.keys()];
  }

  /**
   * Whether the logs in further promises could still enter the block. They cannot if the attempt only finishes an
   * earlier block, or once a promise carries an accepted block, because Paxos then requires an accepted block to be
   * proposed unchanged.
   */
  get needsLogs(): boolean {
    if (this.onlyFinishes) return false;
    return [...this.promises.values()].every((promise) => promise.accepted === undefined);
  }

  /** Whether some server's local log was too long to fit into its promise. */
  get more(): boolean {
    return [...this.promises.values()].some((promise) => promise.more);
  }

  /**
   * The logs that this attempt has gathered, and the requests that were made before it began. Peers use this to see
   * whether it has served them.
   */
  get coverage(): RoundCoverage {
    const { gathered, more, asked } = this;
    return { gathered, more, asked: [...asked] };
  }

  /** The message of the current phase. */
  get request(): Prepare | Accept<T> {
    const { ballot, height, proposal } = this;
    return proposal ? { type: 'accept', ballot, height, block: proposal.block } : { type: 'prepare', ballot, height };
  }

  get wakeAt(): Time {
    return Math.min(this.resendAt, this.gatherUntil ?? Number.POSITIVE_INFINITY);
  }

  /** Restarts the resend timer when the request of a phase is sent for the first time. */
  sent(now: Time): void {
    this.#resends = 0;
    this.resendAt = now + this.transferMs + this.#resendMs;
  }

  /** Doubles the interval after a resend, because a large block takes time and more resends would only slow it down. */
  resent(now: Time): void {
    this.#resends = Math.min(this.#resends + 1, mostDoublings);
    this.resendAt = now + this.transferMs + this.#resendMs * 2 ** this.#resends;
  }

  /** Begins phase 2 by setting `proposal`. It stays in phase 1, and returns false, if there is nothing to propose. */
  propose({ chain, codec, change, members, mayDate = false, reconcile }: ProposalContext<T>, now: Time): boolean {
    const value = this.valueToPropose((owner) => chain.committedSequence(owner), change);
    if (!value || (this.onlyFinishes && value.kind === 'fresh')) return false;
    const { ballot, height } = this;
    if (value.kind === 'accepted') this.proposal = { block: value.block, fresh: false };
    else {
      const { entries: gathered, change: made } = value;
      const entries = reconcile ? reconcile(gathered) : gathered;
      const clocks = [...this.promises.values()].flatMap((promise) => promise.time ?? []);
      const time = blockTime({ clocks, quorum: quorumSize(members.length), previous: chain.time, mayDate });
      const content = { height, previous: chain.hash, ballot, entries, time, ...(made && { change: made }) };
      this.proposal = { block: makeBlock(content, codec), fresh: true };
    }
    this.heard = new Quorum(members);
    this.gatherUntil = undefined;
    this.transferMs = transferMs(sizeOfEntries(this.proposal.block.entries, codec));
    this.sent(now);
    return true;
  }

  /** Whether a reply has this attempt's ballot and height. The phase is not checked. */
  matches(reply: { readonly ballot: Ballot; readonly height: number }): boolean {
    return reply.height === this.height && sameBallot(reply.ballot, this.ballot);
  }

  /** The `nodes` that have not answered the current phase. */
  missing(nodes: Iterable<NodeId>): NodeId[] {
    return [...nodes].filter((node) => !this.heard.has(node));
  }

  /**
   * Chooses the value by rule P2c of *Paxos Made Simple*. If any promise carries an accepted block, the one with the
   * highest ballot must be proposed unchanged, because it may already be chosen. Otherwise the value consists of the
   * gathered logs and `change`. Returns undefined if there is nothing to propose.
   */
  valueToPropose(committedSequence: (owner: NodeId) => number, change?: Change): ValueToPropose<T> | undefined {
    let highest: { readonly ballot: Ballot; readonly block: Block<T> } | undefined;
    for (const { accepted } of this.promises.values()) {
      // If the highest ballot had two blocks, the order of the promises would decide which of them is proposed.
      if (accepted && highest && sameBallot(accepted.ballot, highest.ballot)) {
        assertNoFork(
          accepted.block.hash === highest.block.hash,
          () => `two blocks under ballot ${showBallot(accepted.ballot)}`,
        );
      }
      if (accepted && (!highest || compareBallots(accepted.ballot, highest.ballot) > 0)) highest = accepted;
    }
    if (highest) return { kind: 'accepted', block: highest.block };
    const entries: Entry<T>[] = [];
    for (const [owner, promise] of this.promises) {
      let next = committedSequence(owner) + 1;
      for (const entry of promise.log) {
        if (entry.sequence < next) continue;
        invariant(
          entry.owner === owner && entry.sequence === next,
          () => `${owner} contributed entry ${entry.sequence} of ${entry.owner} where its entry ${next} belongs`,
        );
        entries.push(entry);
        next++;
      }
    }
    if (entries.length === 0 && !change) return undefined;
    return { kind: 'fresh', entries, ...(change && { change }) };
  }
}

/** The inputs, other than the promises, from which an attempt builds its block. */
interface ProposalContext<T> {
  readonly chain: Pick<Chain<T>, 'hash' | 'time' | 'committedSequence'>;
  readonly codec: ValueCodec<T>;
  readonly change: Change | undefined;
  readonly members: readonly NodeId[];
  /** Whether the block may carry a timestamp even though no earlier block has one. */
  readonly mayDate?: boolean;
  reconcile?(this: void, entries: readonly Entry<T>[]): readonly Entry<T>[];
}

export type ValueToPropose<T> =
  | { readonly kind: 'accepted'; readonly block: Block<T> }
  | {
      readonly kind: 'fresh';
      readonly entries: readonly Entry<T>[];
      readonly change?: Change;
    };

/**
 * The block that phase 2 proposes. `fresh` is true if it was built from the gathered logs, and false if it was taken
 * over from an earlier ballot.
 */
export interface Proposal<T> {
  readonly block: Block<T>;
  readonly fresh: boolean;
}
