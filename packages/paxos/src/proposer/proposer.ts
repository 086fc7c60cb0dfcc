import { quorumSize, type NodeId, type Random, type Time } from '@synod/kernel';
import type { PeerResponsiveness } from './peer-responsiveness.js';
import { Attempt } from './attempt.js';
import type { Ballot } from '../ballot.js';
import { Ballots } from './ballots.js';
import type { Block, Entry, ValueCodec } from '../block.js';
import type { Chain } from '../log/chain.js';
import { RoundRequests } from './round-requests.js';
import { Gathering } from './gathering.js';
import type { Membership } from '../membership/membership.js';
import type { Accepted, Commit, Nack, PaxosMessage, PromiseMessage, Withdraw } from '../messages.js';
import type { PaxosEffects, RoundEnd, Timing } from '../options.js';
import { RoundTimeout } from './round-timeout.js';
import { ProposerBackoff } from './proposer-backoff.js';
import { SharedRounds } from './shared-rounds.js';

/** What the proposer needs of the server it is part of. */
export interface ProposerContext<T> {
  readonly self: NodeId;
  readonly members: readonly NodeId[];
  readonly timing: Timing;
  readonly random: Random;
  readonly codec: ValueCodec<T>;
  readonly chain: Chain<T>;
  readonly responsiveness: PeerResponsiveness;
  readonly membership: Pick<Membership<T>, 'wanted'>;
  /** Whether this server may vote. Until then it leads no rounds either. */
  ready(): boolean;
  /** Whether this server may propose the first block with a time. */
  mayDate(): boolean;
  /** See `Application.reconcile`. */
  reconcile?(this: void, entries: readonly Entry<T>[]): readonly Entry<T>[];
  /** Peers whose links are up. */
  readonly linked: ReadonlySet<NodeId>;
  ended(end: RoundEnd, effects: PaxosEffects<T>, now: Time): void;
}

/**
 * The proposer: leads rounds while somebody wants one. Each attempt takes a new ballot and starts with phase 1.
 * (*Paxos Made Simple*, section 2.2.)
 */
export class Proposer<T> {
  readonly #context: ProposerContext<T>;
  readonly #roundTimeout: RoundTimeout;
  readonly #requests: RoundRequests;
  readonly #gathering: Gathering;
  readonly #backoff: ProposerBackoff;
  readonly shared: SharedRounds;
  /** Every ballot that this server sees is recorded here, so that its next one is higher. */
  readonly ballots: Ballots<T>;
  #attempt: Attempt<T> | undefined;
  /** An attempt whose block a quorum has accepted. Its Commit is in flight to all servers, including this one. */
  #chosen: Attempt<T> | undefined;

  constructor(usual: ProposerContext<T>) {
    this.#roundTimeout = new RoundTimeout(usual.timing, usual.members);
    const context = { ...usual, timing: this.#roundTimeout.timing };
    this.#context = context;
    this.ballots = new Ballots(context.self);
    this.#requests = new RoundRequests(context.responsiveness, context.timing);
    this.#backoff = new ProposerBackoff(context);
    this.#gathering = new Gathering({ ...context, demand: this.#requests });
    this.shared = new SharedRounds({ ...context, demand: this.#requests, gathering: this.#gathering });
  }

  /** Somebody waits for a round that this server leads. */
  get wants(): boolean {
    return this.#requests.exists;
  }

  get leading(): { readonly ballot: Ballot; readonly phase: 'prepare' | 'accept' } | undefined {
    return this.#attempt && { ballot: this.#attempt.ballot, phase: this.#attempt.phase };
  }

  /**
   * Requests one round. A caller that still needs one after a round ends or a block arrives must request it again.
   * Nothing starts while an attempt is running.
   */
  requestRound(gather: readonly NodeId[] | undefined, effects: PaxosEffects<T>, now: Time): void {
    this.#requests.add(gather, now);
    if (this.#attempt?.phase === 'prepare') this.#gathering.limit(this.#attempt, now);
    this.startIfIdle(effects, now);
  }

  /** Requests one round that commits the block which was accepted for the open height, if any, and gathers no logs. */
  requestFinish(effects: PaxosEffects<T>, now: Time): void {
    this.#requests.addFinish(now);
    this.startIfIdle(effects, now);
  }

  /** Resends the current phase to a peer that has reconnected, because the first message may be lost. */
  linked(peer: NodeId, effects: PaxosEffects<T>): void {
    const attempt = this.#attempt;
    if (attempt) effects.toAll(attempt.missing([peer]), attempt.request);
  }

  /** Stops waiting for a peer whose link is down. */
  unlinked(peer: NodeId, effects: PaxosEffects<T>, now: Time): void {
    this.proposeIfGathered(effects, now);
    // A server that is itself cut off keeps waiting. If it returned with a ballot for an old height, every peer would
    // send it the same blocks.
    const { members } = this.#context;
    if (this.#gathering.connected.length >= quorumSize(members.length)) this.#backoff.unlinked(peer);
    else this.#roundTimeout.forget();
  }

  /** Starts a requested round, unless one is in flight or backing off. Also called when the server becomes ready. */
  startIfIdle(effects: PaxosEffects<T>, now: Time): void {
    const isIdle = !this.#attempt && !this.#chosen && this.#backoff.until === undefined;
    if (this.wants && isIdle) this.#start(effects, now);
  }

  /** Somebody else leads a round for the open height. */
  yieldTo(ballot: Ballot, height: number, now: Time): void {
    this.#backoff.yieldTo(ballot, height, now);
  }

  /** Another server's round ended without a block. It may still cover this server's requests. */
  withdrawn({ ballot, height, survey }: Withdraw, effects: PaxosEffects<T>, now: Time): void {
    const isWaitedFor = this.#backoff.withdrawn(ballot);
    if (this.#attempt || !this.wants) return;
    if (isWaitedFor) this.#backoff.backOff(now);
    const found = height === this.#context.chain.height + 1 ? this.shared.foundBy(survey, now) : undefined;
    if (found) this.#ended({ kind: 'empty', ...found }, effects, now);
  }

  /**
   * A block was committed, which ends any attempt for its height and any backoff. `message` is its Commit, which may
   * give another server the next turn.
   */
  advanced(now: Time, message?: Commit): void {
    const { height } = this.#context.chain;
    this.#requests.ended({ kind: 'other' }, now);
    this.#backoff.advanced(height, now, message);
    if (this.#chosen && this.#chosen.height <= height) this.#chosen = undefined;
    if (this.#attempt && this.#attempt.height > height) this.#requests.add(undefined, now);
    else {
      if (this.#attempt) this.#gathering.beaten(this.#attempt, now);
      this.#reset();
    }
  }

  /**
   * Proposes once the promises are complete and the previous block is applied here. An attempt may begin before that.
   */
  proposeIfGathered(effects: PaxosEffects<T>, now: Time): void {
    const attempt = this.#attempt;
    if (attempt?.phase !== 'prepare' || attempt.height > this.#context.chain.height + 1) return;
    if (this.#gathering.isComplete(attempt, now)) this.#propose(attempt, effects, now);
  }

  /**
   * Handles a turn that this server no longer needs. If it led the last round it leads another for the other servers;
   * otherwise it withdraws, so that they do not wait for it.
   */
  takeTurn({ ballot, height, next }: Commit, effects: PaxosEffects<T>, now: Time): void {
    const { self } = this.#context;
    if (next !== self || this.wants) return;
    if (ballot.server === self) this.requestRound(undefined, effects, now);
    else this.#sendToOthers({ type: 'withdraw', ballot, height, survey: undefined }, effects);
  }

  promised(from: NodeId, message: PromiseMessage<T>, effects: PaxosEffects<T>, now: Time): void {
    this.shared.heard(from, message);
    this.#roundTimeout.heard(from, message, now);
    const attempt = this.#attempt;
    if (attempt?.phase !== 'prepare' || !attempt.matches(message) || !attempt.heard.add(from)) return;
    attempt.promises.set(from, message);
    this.proposeIfGathered(effects, now);
  }

  /**
   * A block that a quorum has durably accepted is chosen, whatever this server writes. So the Commit goes to all
   * servers at once, including this one, and they store it in parallel. If another round is needed, its Prepare goes
   * out with the Commit.
   */
  accepted(from: NodeId, message: Accepted, effects: PaxosEffects<T>, now: Time): void {
    this.shared.heard(from, message);
    this.#roundTimeout.heard(from, message, now);
    const attempt = this.#attempt;
    if (attempt?.proposal === undefined || !attempt.matches(message)) return;
    attempt.grown ||= message.more;
    if (!attempt.heard.add(from) || !attempt.heard.reached) return;
    const { ballot, height, proposal } = attempt;
    const next = attempt.onlyFinishes ? undefined : this.shared.next(attempt);
    const survey = proposal.fresh ? attempt.survey : undefined;
    effects.toAll(this.#context.members, { type: 'commit', ballot, height, hash: proposal.block.hash, next, survey });
    this.#chosen = attempt;
    this.#attempt = undefined;
    // Whether local requests still need named servers is known only after the block is appended.
    if (next !== this.#context.self || this.#requests.gather) return;
    this.#requests.add(undefined, now);
    this.#begin(height + 1, effects, now);
  }

  /** Its own Commit arrived: returns the block and how the round ends; undefined if that attempt is over. */
  chosen(message: Commit): { readonly block: Block<T>; readonly end: RoundEnd } | undefined {
    const attempt = this.#chosen;
    if (attempt?.proposal === undefined || !attempt.matches(message)) return undefined;
    this.#backoff.won();
    const { block, fresh } = attempt.proposal;
    return { block, end: fresh ? { kind: 'fresh', ...this.shared.found(attempt) } : { kind: 'other' } };
  }

  /** A refusal ends the attempt: its ballot is beaten. (A refusal for height arrives as blocks, see `advanced`.) */
  refused(message: Nack<T>, now: Time): void {
    if (!this.#attempt?.matches(message)) return;
    this.#gathering.beaten(this.#attempt, now);
    const { chain, timing } = this.#context;
    if (message.promisedFor > chain.height) {
      // A rival whose link is down cannot report the end of its round, so it is not waited for.
      if (this.#context.linked.has(message.promised.server)) this.yieldTo(message.promised, message.promisedFor, now);
      this.askAgain(now);
    } else {
      this.#attempt = undefined;
      this.#backoff.waitUntil(now); // that ballot's height is decided, so there is nobody to wait for
    }
    // No peer votes for a server that lacks blocks, so leave time for them to arrive.
    if (message.committed > chain.height) this.#backoff.waitUntil(now + timing.resendMs);
  }

  /** Abandons the attempt, and starts the next after a backoff. */
  askAgain(now: Time): void {
    this.#attempt = undefined;
    this.#chosen = undefined;
    this.#backoff.lost(now);
  }

  wake(effects: PaxosEffects<T>, now: Time): void {
    const attempt = this.#attempt;
    if (!this.wants || this.#chosen) return;
    const failure = this.#requests.failure(attempt);
    if (now >= failure.at) return this.#end(failure.end(now), effects, now);
    if (attempt) return this.#wakeAttempt(attempt, effects, now);
    const { until } = this.#backoff;
    if (until === undefined || now < until) return;
    this.#backoff.waitUntil(undefined);
    this.#start(effects, now);
  }

  get wakeAt(): Time | undefined {
    if (!this.wants || this.#chosen) return undefined;
    const next = this.#attempt ? this.#attempt.wakeAt : this.#backoff.until;
    return Math.min(next ?? Number.POSITIVE_INFINITY, this.#requests.failure(this.#attempt).at);
  }

  #start(effects: PaxosEffects<T>, now: Time): void {
    const { timing, members, chain } = this.#context;
    const { gather } = this.#requests;
    if (gather && new Set(gather).size < quorumSize(members.length)) {
      return this.#end({ kind: 'no-quorum' }, effects, now);
    }
    if (!this.#context.ready()) return;
    if (this.#backoff.yields(now, this.#requests.since + timing.roundTimeoutMs)) return;
    this.#begin(chain.height + 1, effects, now, gather);
  }

  #begin(height: number, effects: PaxosEffects<T>, now: Time, gather?: readonly NodeId[]): void {
    const { timing, members } = this.#context;
    const ballot = this.ballots.next(effects, this.#backoff.missedRounds);
    this.#attempt = new Attempt({
      ballot,
      height,
      gather,
      asked: this.shared.asked,
      onlyFinishes: !this.#requests.needLogs,
      members,
      now,
      resendMs: timing.resendMs,
    });
    this.#context.responsiveness.asked(members, ballot, now);
    this.#roundTimeout.asked('promise', ballot, now);
    effects.toAll(members, this.#attempt.request);
  }

  #propose(attempt: Attempt<T>, effects: PaxosEffects<T>, now: Time): void {
    const { chain, codec, members, membership, reconcile } = this.#context;
    this.#requests.gathered(attempt, now);
    if (!attempt.onlyFinishes) this.shared.led(attempt, now);
    const mayDate = this.#context.mayDate();
    if (!attempt.propose({ chain, codec, change: membership.wanted, members, mayDate, reconcile }, now)) {
      this.#backoff.won();
      if (attempt.onlyFinishes) return this.#endWithNothingToFinish(attempt, effects, now);
      return this.#end({ kind: 'empty', ...this.shared.found(attempt) }, effects, now);
    }
    this.#roundTimeout.asked('accepted', attempt.ballot, now);
    effects.toAll(members, attempt.request);
  }

  #wakeAttempt(attempt: Attempt<T>, effects: PaxosEffects<T>, now: Time): void {
    if (this.#gathering.isOver(attempt, now)) return this.#propose(attempt, effects, now);
    if (now < attempt.resendAt) return;
    attempt.resent(now);
    effects.toAll(attempt.missing(this.#context.members), attempt.request);
  }

  /** Ends without a block, and says so: nobody needs to wait for this ballot. */
  #end(end: RoundEnd, effects: PaxosEffects<T>, now: Time): void {
    const attempt = this.#attempt;
    const isEmpty = end.kind === 'empty';
    if (attempt) {
      const { ballot, height, survey } = attempt;
      this.#sendToOthers({ type: 'withdraw', ballot, height, survey: isEmpty ? survey : undefined }, effects);
    }
    this.#reset();
    const next = attempt && isEmpty ? this.shared.next(attempt) : undefined;
    if (attempt && next !== undefined && next !== this.#context.self)
      this.#backoff.giveTurn(attempt.ballot, attempt.height, now);
    this.#ended(end, effects, now);
    if (next === this.#context.self) this.requestRound(undefined, effects, now);
  }

  /** The logs may hold entries, so this is no empty round, and requests that have come meanwhile need another one. */
  #endWithNothingToFinish({ ballot, height }: Attempt<T>, effects: PaxosEffects<T>, now: Time): void {
    this.#sendToOthers({ type: 'withdraw', ballot, height, survey: undefined }, effects);
    this.#reset();
    if (this.#requests.needLogs) this.startIfIdle(effects, now);
    else this.#requests.ended({ kind: 'other' }, now);
  }

  #ended(end: RoundEnd, effects: PaxosEffects<T>, now: Time): void {
    this.#requests.ended(end, now);
    this.#context.ended(end, effects, now);
  }

  #reset(): void {
    this.#attempt = undefined;
    this.#backoff.waitUntil(undefined);
  }

  #sendToOthers(message: PaxosMessage<T>, effects: PaxosEffects<T>): void {
    const { members, self } = this.#context;
    effects.toAll(
      members.filter((member) => member !== self),
      message,
    );
  }
}
