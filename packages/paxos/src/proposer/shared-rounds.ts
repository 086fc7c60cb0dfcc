// Lets one round serve the requests of all servers. If each server led rounds for its own requests, they would beat one
// another's ballots, or wait for the right to lead.
//
// A round *covers* a request if it began after that request, and gathered the logs that the request's server would have waited
// for. Only then may the ledger conclude that no more money is on its way. A round's *coverage* is what it tells the servers so
// that each can decide this. It travels in the field `survey` of Commit and Withdraw.
//
// An example, in which S1 leads and S2 is short of money:
//
// 1. S1 begins round A. S2 promises, then makes a request, and backs off for A. It numbers the request 7, and reports
//    `asked: 7` in its Accepted.
// 2. A began too early, so its coverage lacks that number. S1 sees that a request is left, and begins round B, whose `asked`
//    holds 7 for S2.
// 3. No promise for B carries an accepted block, so its block is `fresh`: it is made of the logs as they are now. A block that is
//    taken over from an earlier ballot has no coverage, because the logs may have grown since it was made.
// 4. The log of S3 is too long for one promise, which therefore says `more`. So does the coverage of B, and request 7 stays
//    open, because the money may be in the rest. S1 begins round C.
// 5. C is fresh and has no `more`, so it covers request 7.
// 6. Between its promise and its vote for C, S3 gets a request too. Its Accepted says so, in a field that is also called `more`.
//    If that vote arrives before the block is chosen, S1 marks the attempt as `grown`, and leads a round D. That also serves
//    requests without a number, such as that of a client which only waits for its transfer to be committed.
import type { NodeId, Random, Time } from '@synod/kernel';
import { RequestWatermarks } from './request-watermarks.js';
import type { Attempt } from './attempt.js';
import type { RoundRequests } from './round-requests.js';
import type { Gathering } from './gathering.js';
import type { Membership } from '../membership/membership.js';
import type { Accepted, PromiseMessage, RoundCoverage } from '../messages.js';
import type { LocalCoverage, Timing } from '../options.js';

/** The parts of the proposer that `SharedRounds` uses. */
interface SharingContext {
  readonly self: NodeId;
  readonly members: readonly NodeId[];
  readonly random: Random;
  readonly timing: Pick<Timing, 'roundTimeoutMs'>;
  readonly requests: RoundRequests;
  readonly membership: Pick<Membership<never>, 'wanted'>;
  readonly gathering: Gathering;
}

/** One server's part in shared rounds, both as their leader and as a server whose requests they cover. */
export class SharedRounds {
  readonly #context: SharingContext;
  readonly #watermarks: RequestWatermarks;
  /** Whether this server must lead a round itself, because those of others do not gather the logs that it needs. */
  #mustLead = false;
  /** The servers whose last promise asked to lead a round, and that this server has not given the turn since. */
  readonly #mustLeadToo = new Set<NodeId>();
  /** When a round of this server last gathered logs. Such a round asks all peers, including those known to be slow. */
  #ledAt: Time = Number.NEGATIVE_INFINITY;

  constructor(context: SharingContext) {
    this.#context = context;
    this.#watermarks = new RequestWatermarks(context.self, context.random);
  }

  /** Numbers a new local request. Comparing it with a round's coverage shows whether that round began later. */
  ask(): number {
    return this.#watermarks.add();
  }

  /** The highest request number of each server that a round beginning now would cover. */
  get asked(): ReadonlyMap<NodeId, number> {
    return this.#watermarks.all;
  }

  /** The fields that this server adds to a Promise. */
  promising(): Pick<PromiseMessage<never>, 'wants' | 'asked'> {
    const { requests, membership } = this.#context;
    requests.promised();
    return { wants: requests.needLogs && (this.#mustLead || membership.wanted !== undefined), asked: this.#open };
  }

  /** The fields that this server adds to an Accepted. */
  accepting(): Pick<Accepted, 'asked' | 'more'> {
    return { asked: this.#open, more: this.#context.requests.isNew };
  }

  /** Records the requests in a peer's reply, even if the reply is too late for its round. */
  heard(from: NodeId, message: PromiseMessage<unknown> | Accepted): void {
    this.#watermarks.heard(from, message.asked);
    if (message.type !== 'promise') return;
    if (message.wants) this.#mustLeadToo.add(from);
    else this.#mustLeadToo.delete(from);
  }

  /** Called when a round of this server ends its phase 1, unless the round serves only to finish an earlier block. */
  led(attempt: Attempt<unknown>, now: Time): void {
    this.#ledAt = now;
    this.#mustLead = attempt.missing(this.#context.requests.gather ?? []).length > 0;
  }

  /** Records which local requests a round of this server has covered, and returns that. */
  recordOwnCoverage({ gathered, more, asked }: Attempt<unknown>): LocalCoverage {
    const coverage = { asked: asked.get(this.#context.self) ?? 0, gathered, more };
    this.#record(coverage);
    return coverage;
  }

  /**
   * Records which local requests another server's round has covered, and returns that. Undefined if it has covered
   * none.
   */
  recordPeerCoverage(reported: RoundCoverage | undefined, now: Time): LocalCoverage | undefined {
    const { self, requests } = this.#context;
    if (!reported) return undefined;
    const { gathered, more } = reported;
    // A peer's round that gathered this server's log shows that a majority works, so restart the no-quorum timeout of
    // the local requests.
    if (gathered.includes(self)) requests.heard(gathered, now);
    const asked = this.#watermarks.in(reported);
    if (asked === undefined || !requests.needLogs) return undefined;
    const hasLogsOf = (servers: readonly NodeId[]): boolean => servers.every((server) => gathered.includes(server));
    const hasLogsInReach = hasLogsOf(this.#inReach(now));
    this.#mustLead = !hasLogsInReach || !hasLogsOf(requests.gather ?? []);
    if (!hasLogsInReach) return undefined;
    const coverage = { asked, gathered, more };
    this.#record(coverage);
    return coverage;
  }

  /**
   * The servers whose logs a peer's round must gather to cover this server's requests: the connected ones, without
   * those that are known to be slow.
   */
  #inReach(now: Time): readonly NodeId[] {
    const { gathering, timing } = this.#context;
    // Leave slow peers out only within one round timeout of this server's last round, because only its own rounds can
    // show that a peer has recovered.
    const knowsWhoIsSlow = now - this.#ledAt < timing.roundTimeoutMs;
    return knowsWhoIsSlow ? gathering.responsive(now) : gathering.connected;
  }

  /**
   * The server that should lead the next round: the first one after this server, in ring order, that must lead one
   * itself. Otherwise this server, if the replies have shown that a request still waits and the block replaces no
   * server.
   */
  assignNextTurn(attempt: Attempt<unknown>): NodeId | undefined {
    const { members, self } = this.#context;
    const at = members.indexOf(self);
    const circle = [...members.slice(at + 1), ...members.slice(0, at)];
    const leads = circle.find((member) => this.#mustLeadToo.has(member));
    // Forget that server's wish to lead. It repeats the wish in its next promise if need be, so one that has become
    // unreachable is not named again and again.
    if (leads !== undefined) this.#mustLeadToo.delete(leads);
    // A block with a change may replace the leader, so this server does not continue by itself after one.
    if (leads !== undefined || attempt.proposal?.block.change) return leads;
    return this.#isWantedAfter(attempt) ? self : undefined;
  }

  /** Whether the replies have reported a request that the attempt does not cover. */
  #isWantedAfter({ asked, proposal, more, grown }: Attempt<unknown>): boolean {
    if (grown) return true;
    // An attempt without a proposal has found all logs empty.
    const hasGatheredLogs = proposal === undefined || proposal.fresh;
    const covered = hasGatheredLogs && !more ? asked : new Map<NodeId, number>();
    return this.#watermarks.isAhead(covered);
  }

  /** The value of `asked` in this server's replies: the number of its last open request, or 0 if there is none. */
  get #open(): number {
    return this.#context.requests.needLogs ? this.#watermarks.open : 0;
  }

  #record({ asked, more }: LocalCoverage): void {
    if (!more) this.#watermarks.covered(asked);
  }
}
