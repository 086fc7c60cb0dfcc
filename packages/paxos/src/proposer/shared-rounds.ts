import type { NodeId, Random, Time } from '@synod/kernel';
import { RequestWatermarks } from './request-watermarks.js';
import type { Attempt } from './attempt.js';
import type { RoundRequests } from './round-requests.js';
import type { Gathering } from './gathering.js';
import type { Membership } from '../membership/membership.js';
import type { Accepted, PromiseMessage, RoundCoverage } from '../messages.js';
import type { LocalCoverage, Timing } from '../options.js';

/** What sharing needs of the proposer it is part of. */
interface SharingContext {
  readonly self: NodeId;
  readonly members: readonly NodeId[];
  readonly random: Random;
  readonly timing: Pick<Timing, 'roundTimeoutMs'>;
  readonly demand: RoundRequests;
  readonly membership: Pick<Membership<never>, 'wanted'>;
  readonly gathering: Gathering;
}

/**
 * Lets one round serve all requests that were made before it began, on any server. If each server led rounds for its
 * own requests, they would beat one another's ballots, or wait for their turns.
 */
export class SharedRounds {
  readonly #context: SharingContext;
  readonly #watermarks: RequestWatermarks;
  /** Whether this server must lead a round itself, because those of others do not gather the logs that it needs. */
  #mustLead = false;
  /** The other servers that must lead a round themselves. */
  readonly #mustLeadToo = new Set<NodeId>();
  /** When this server last led a round, which asks all peers, including those known to be slow. */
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
    const { demand, membership } = this.#context;
    demand.promised();
    return { wants: demand.needLogs && (this.#mustLead || membership.wanted !== undefined), asked: this.#open };
  }

  /** The fields that it adds to an Accepted. */
  accepting(): Pick<Accepted, 'asked' | 'more'> {
    return { asked: this.#open, more: this.#context.demand.isNew };
  }

  /** Records the requests in a peer's reply, even if the reply is too late for its round. */
  heard(from: NodeId, message: PromiseMessage<unknown> | Accepted): void {
    this.#watermarks.heard(from, message.asked);
    if (message.type !== 'promise') return;
    if (message.wants) this.#mustLeadToo.add(from);
    else this.#mustLeadToo.delete(from);
  }

  /** Called when a round of this server ends its phase 1. */
  led(attempt: Attempt<unknown>, now: Time): void {
    this.#ledAt = now;
    this.#mustLead = attempt.missing(this.#context.demand.gather ?? []).length > 0;
  }

  /** What a round of this server has covered. */
  found({ gathered, more, asked }: Attempt<unknown>): LocalCoverage {
    return this.#served({ asked: asked.get(this.#context.self) ?? 0, gathered, more });
  }

  /** What another server's round has covered of the local requests; undefined if nothing. */
  foundBy(survey: RoundCoverage | undefined, now: Time): LocalCoverage | undefined {
    const { self, demand, gathering, timing } = this.#context;
    if (!survey) return undefined;
    const { gathered, more } = survey;
    if (gathered.includes(self)) demand.heard(gathered, now);
    const asked = this.#watermarks.in(survey);
    if (asked === undefined || !demand.needLogs) return undefined;
    const lacks = (servers: readonly NodeId[]): boolean => servers.some((server) => !gathered.includes(server));
    // A peer counts as slow for only one round timeout, because only this server's own rounds can show that it has
    // recovered.
    const isKnown = now - this.#ledAt < timing.roundTimeoutMs;
    const isWhole = !lacks(isKnown ? gathering.responsive(now) : gathering.connected);
    this.#mustLead = !isWhole || lacks(demand.gather ?? []);
    return isWhole ? this.#served({ asked, gathered, more }) : undefined;
  }

  /**
   * The server that should lead the next round: the first one after this server, in ring order, that must lead one
   * itself. Otherwise this server, if any request still waits.
   */
  next(attempt: Attempt<unknown>): NodeId | undefined {
    const { members, self } = this.#context;
    const at = members.indexOf(self);
    const circle = [...members.slice(at + 1), ...members.slice(0, at)];
    const leads = circle.find((member) => this.#mustLeadToo.has(member));
    // Its next promise renews the claim, so a server that has become unreachable does not get one turn after another.
    if (leads !== undefined) this.#mustLeadToo.delete(leads);
    // A block with a change may replace the leader, so this server does not continue by itself after one.
    if (leads !== undefined || attempt.proposal?.block.change) return leads;
    return this.#isWantedAfter(attempt) ? self : undefined;
  }

  /** Whether any request waits that the attempt does not serve. */
  #isWantedAfter({ asked, proposal, more, grown }: Attempt<unknown>): boolean {
    const isFresh = proposal === undefined || proposal.fresh;
    return grown || this.#watermarks.isAhead(isFresh && !more ? asked : new Map());
  }

  get #open(): number {
    return this.#context.demand.needLogs ? this.#watermarks.open : 0;
  }

  #served(finding: LocalCoverage): LocalCoverage {
    if (!finding.more) this.#watermarks.served(finding.asked);
    return finding;
  }
}
