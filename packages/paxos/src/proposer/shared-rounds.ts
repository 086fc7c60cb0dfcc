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
 * One round serves all who asked before it began, wherever they did: whoever leads goes on for them. If each server led
 * rounds for its own, they would beat one another's ballots, or wait for their turns.
 */
export class SharedRounds {
  readonly #context: SharingContext;
  readonly #watermarks: RequestWatermarks;
  /** Rounds of others do not gather what somebody here needs. */
  #mustLead = false;
  /** Other servers that say the same. */
  readonly #mustLeadToo = new Set<NodeId>();
  /** When an own round has last asked all, those too that are known to answer late. */
  #ledAt: Time = Number.NEGATIVE_INFINITY;

  constructor(context: SharingContext) {
    this.#context = context;
    this.#watermarks = new RequestWatermarks(context.self, context.random);
  }

  /** Somebody begins to wait here. Returns the number by which the end of a round tells whether it began later. */
  ask(): number {
    return this.#watermarks.add();
  }

  /** What a round that begins now comes after. */
  get asked(): ReadonlyMap<NodeId, number> {
    return this.#watermarks.all;
  }

  /** What this server tells with a promise. */
  promising(): Pick<PromiseMessage<never>, 'wants' | 'asked'> {
    const { demand, membership } = this.#context;
    demand.told();
    return { wants: demand.exists && (this.#mustLead || membership.wanted !== undefined), asked: this.#open };
  }

  /** What it tells when it accepts. */
  accepting(): Pick<Accepted, 'asked' | 'more'> {
    return { asked: this.#open, more: this.#context.demand.isNew };
  }

  /** Another server has promised, or accepted: perhaps too late for the round, but not for this. */
  heard(from: NodeId, message: PromiseMessage<unknown> | Accepted): void {
    this.#watermarks.heard(from, message.asked);
    if (message.type !== 'promise') return;
    if (message.wants) this.#mustLeadToo.add(from);
    else this.#mustLeadToo.delete(from);
  }

  /** An own round goes on with what it has gathered. */
  led(attempt: Attempt<unknown>, now: Time): void {
    this.#ledAt = now;
    this.#mustLead = attempt.missing(this.#context.demand.gather ?? []).length > 0;
  }

  /** What an own round has found. */
  found({ gathered, more, asked }: Attempt<unknown>): LocalCoverage {
    return this.#served({ asked: asked.get(this.#context.self) ?? 0, gathered, more });
  }

  /** What a round of another server has found for those who asked here before it began; undefined: nothing. */
  foundBy(survey: RoundCoverage | undefined, now: Time): LocalCoverage | undefined {
    const { self, demand, gathering, timing } = this.#context;
    if (!survey) return undefined;
    const { gathered, more } = survey;
    if (gathered.includes(self)) demand.heard(gathered, now);
    const asked = this.#watermarks.in(survey);
    if (asked === undefined || !demand.exists) return undefined;
    const lacks = (servers: readonly NodeId[]): boolean => servers.some((server) => !gathered.includes(server));
    // That somebody answers late is known for as long as a round takes: only own rounds can show that it does no more.
    const isKnown = now - this.#ledAt < timing.roundTimeoutMs;
    const isWhole = !lacks(isKnown ? gathering.responsive(now) : gathering.connected);
    this.#mustLead = !isWhole || lacks(demand.gather ?? []);
    return isWhole ? this.#served({ asked, gathered, more }) : undefined;
  }

  /**
   * Who begins the round after one that ends: of those who must lead one themselves the first after this server, around the
   * circle of all; or this one, if anybody waits.
   */
  next(attempt: Attempt<unknown>): NodeId | undefined {
    const { members, self } = this.#context;
    const at = members.indexOf(self);
    const circle = [...members.slice(at + 1), ...members.slice(0, at)];
    const leads = circle.find((member) => this.#mustLeadToo.has(member));
    // It says so again with its next promise: who is out of reach by then is not given one turn after another.
    if (leads !== undefined) this.#mustLeadToo.delete(leads);
    // Who is replaced by this very block leads nothing after it.
    if (leads !== undefined || attempt.proposal?.block.change) return leads;
    return this.#isWantedAfter(attempt) ? self : undefined;
  }

  /** Whether somebody waits whom an attempt does not serve. */
  #isWantedAfter({ asked, proposal, more, grown }: Attempt<unknown>): boolean {
    const isFresh = proposal === undefined || proposal.fresh;
    return grown || this.#watermarks.isAhead(isFresh && !more ? asked : new Map());
  }

  get #open(): number {
    return this.#context.demand.exists ? this.#watermarks.open : 0;
  }

  #served(finding: LocalCoverage): LocalCoverage {
    if (!finding.more) this.#watermarks.served(finding.asked);
    return finding;
  }
}
