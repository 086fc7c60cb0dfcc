import type { NodeId, Time } from '@synod/kernel';
import type { Context } from '../context.js';
import { draftPlan, foundersOf, hasFailed, isChosen, isFullyPledged, statementOf } from './founding-plan.js';
import type { Party, Statement, Statements } from './founding-plan.js';
import { firstHead, memberOf, type Config, type Member, type Plan, type Pledge } from '../model.js';
import { notForElection, type Message } from '../protocol.js';
import { multiKeys, type MultiRecord } from '../records.js';

/**
 * An initial member votes against a bootstrap plan if some server has not agreed to it after this many election
 * timeouts.
 */
const pledgeWaitTimeouts = 5;

/**
 * Lets empty *instances*, which are servers with the option `instance`, bootstrap one cluster
 * (docs/internals/replica.md#bootstrapping):
 *
 * 1. Each states whether all the servers that it knows of are empty.
 * 2. One proposes a plan, which names all of these, and the *founders* (initial members) among them.
 * 3. Each stores a *pledge*, which is a promise to back no other plan, or else rules the plan out.
 * 4. Each founder votes once on whether all have pledged. A majority of yes votes bootstraps the cluster.
 *
 * A pledge is given up only for a plan that can never get that majority. So two groups that share a server cannot both
 * bootstrap a cluster, as long as that server keeps its disk.
 */
export class Founding {
  readonly #context: Context;
  #pledge: Pledge;
  #pledgedAt: Time;
  /**
   * The servers at the discovered addresses. Undefined until discovery succeeds, and whenever it reports a problem,
   * such as an address that does not answer.
   */
  #discovered: readonly NodeId[] | undefined;
  /** The last `pledge` message of each connected peer that has sent one. */
  readonly #heard = new Map<NodeId, Statement>();
  /** The state that this server last announced to its connected peers, and when. */
  #announced: { readonly at: Time; readonly pledge: Pledge; readonly stance: Statement['stance'] } | undefined;

  constructor(context: Context) {
    const stored = context.options.instance && (context.reader.get(multiKeys.pledge) as MultiRecord<'pledge'>);
    this.#context = context;
    this.#pledge = stored ?? { round: 0, plan: undefined, vote: undefined, knowsCluster: false };
    this.#pledgedAt = context.now;
  }

  get pledge(): Pledge {
    return this.#pledge;
  }

  /**
   * Explains why this empty instance has not bootstrapped a cluster yet. Undefined if it is not an empty instance, or
   * knows that a cluster exists.
   */
  get problem(): string | undefined {
    if (!this.#isActive || this.#pledge.knowsCluster) return undefined;
    const { voters, found } = this.#context.options.instance!;
    const statements = this.#statements;
    const parties = this.#pledge.plan?.group ?? [];
    const absent = parties.filter((party) => !statementOf(party, statements)).map(({ id }) => id);
    if (absent.length > 0) {
      return `it is bootstrapping a cluster with ${absent.join(', ')}. If they are permanently gone, empty all data directories`;
    }
    if (!found) return 'it sees no cluster, and `found` is false';
    if ([...statements.values()].some(({ knowsCluster }) => knowsCluster)) {
      return 'another instance has seen a cluster that is out of reach';
    }
    const needed = voters === 1 ? 'one empty instance' : `${voters} empty instances`;
    return `bootstrapping a cluster needs ${needed} and an answer from every address, and it sees ${statements.size}`;
  }

  discovered(ids: readonly NodeId[] | undefined): void {
    this.#discovered = ids;
  }

  link(peer: NodeId, up: boolean): void {
    if (up) this.#announced = undefined;
    else this.#heard.delete(peer);
  }

  /**
   * Notes that a member of an existing cluster was seen. This is stored, so that this server does not bootstrap a
   * second cluster when the first is out of reach later.
   */
  sawMember(): void {
    if (this.#isActive && !this.#pledge.knowsCluster) this.#save({ knowsCluster: true });
  }

  receive(from: NodeId, message: Message<'pledge'>): void {
    const { disk } = message.sender;
    if (!this.#isActive) return this.#answerAsMember(from, disk);
    this.#heard.set(from, { ...message, id: from, disk });
    this.#review();
  }

  /**
   * Completes the bootstrap on an initial member that has missed the votes, once a peer reports a membership with its
   * disk.
   */
  membersReported(config: Config): void {
    const { plan } = this.#pledge;
    const isFounder = this.#context.identity.selfIn(config)?.since === 0;
    if (this.#isActive && plan && isFounder) this.#found(plan);
  }

  tick(): void {
    if (!this.#isActive) return;
    if (!this.#pledge.plan) this.#propose();
    this.#review();
  }

  /**
   * Whether this is an empty instance, which may take part in a bootstrap. A restored disk does not: the restore has
   * written its initial members, and they admit it.
   */
  get #isActive(): boolean {
    const { options, identity } = this.#context;
    return options.instance !== undefined && identity.admission === 'applicant';
  }

  /** The ids of this server, its connected peers and the discovered servers. */
  get #view(): NodeId[] {
    const { self, linked } = this.#context;
    return [...new Set([self, ...linked, ...(this.#discovered ?? [])])];
  }

  get #stance(): Statement['stance'] {
    // A cluster may run at an address that has not answered.
    if (this.#discovered === undefined) return 'waits';
    if (!this.#view.every((id) => this.#knowsNoCluster(id))) return 'waits';
    return this.#context.options.instance!.found ? 'founds' : 'consents';
  }

  get #own(): Statement {
    const { self, options, identity } = this.#context;
    const { address } = options.join!;
    return { ...this.#pledge, type: 'pledge', id: self, address, disk: identity.disk, stance: this.#stance };
  }

  get #statements(): Statements {
    return new Map(this.#heard).set(this.#context.self, this.#own);
  }

  /** Whether a server has stated that it knows of no existing cluster. False if it has not been heard. */
  #knowsNoCluster(id: NodeId): boolean {
    const pledge = id === this.#context.self ? this.#pledge : this.#heard.get(id);
    return pledge !== undefined && !pledge.knowsCluster;
  }

  #answerAsMember(to: NodeId, disk: string): void {
    const context = this.#context;
    const { config } = context.log.head;
    if (memberOf(config, to)?.disk === disk) {
      // The sender is a member, but may not know it yet.
      context.send(to, { type: 'members', disk, config });
    } else if (context.identity.isAdmitted) {
      // The header of any message shows the sender that a cluster exists.
      context.send(to, { type: 'probe', at: notForElection });
    }
  }

  #propose(): void {
    const { self, options } = this.#context;
    if (this.#stance !== 'founds') return;
    const statements = this.#statements;
    const servers = this.#view.map((id) => statements.get(id)!);
    const plan = draftPlan(servers, options.instance!.voters);
    if (plan?.group[0]!.id === self) this.#save({ plan });
  }

  #review(): void {
    if (!this.#pledge.plan) this.#consider();
    if (this.#pledge.plan) this.#pursue(this.#pledge.plan);
    this.#announce();
  }

  /**
   * Looks for a peer's plan that names this server, and backs it if it is acceptable. Otherwise this server moves to
   * its next round, which makes the plan fail and frees the servers that back it.
   */
  #consider(): void {
    const plans = [...this.#heard.values()].map(({ plan }) => plan);
    const plan = plans.find((each) => each?.group.some(this.#isOwn));
    if (!plan) return;
    if (this.#agreesTo(plan)) this.#save({ plan });
    else this.#beginNextRound();
  }

  /** Whether an entry of a plan names this disk and its current `Pledge.round`. */
  readonly #isOwn = ({ disk, round }: Party): boolean =>
    disk === this.#context.identity.disk && round === this.#pledge.round;

  #agreesTo(plan: Plan): boolean {
    const stance = this.#stance;
    if (stance === 'waits') return false;
    // With `found: false`, this server lets others bootstrap a cluster, but must not be an initial member.
    if (stance === 'consents' && foundersOf(plan).some(this.#isOwn)) return false;
    // Refuse a plan with fewer voters than this server's option `voters`. The proposer may be configured differently.
    if (plan.founders < this.#context.options.instance!.voters) return false;
    // A server that the plan leaves out would be free to found another cluster.
    return this.#view.every((id) => plan.group.some((party) => party.id === id));
  }

  /**
   * Votes on the plan that this server backs, and acts on its outcome. Only the initial members vote. Any other server
   * stays bound to a chosen plan, and joins the cluster like a later instance.
   */
  #pursue(plan: Plan): void {
    const isFounder = foundersOf(plan).some(({ id }) => id === this.#context.self);
    const hasVoted = this.#pledge.vote !== undefined;
    if (isFounder && !hasVoted) this.#vote(plan);
    const statements = this.#statements;
    if (isFounder && isChosen(plan, statements)) this.#found(plan);
    else if (hasFailed(plan, statements)) this.#beginNextRound();
  }

  #vote(plan: Plan): void {
    const { now, timeoutMs } = this.#context;
    if (isFullyPledged(plan, this.#statements)) {
      this.#save({ vote: true });
    } else if (now - this.#pledgedAt > pledgeWaitTimeouts * timeoutMs) {
      // A server in the plan may be permanently gone. Enough votes against the plan let the others try again without
      // it.
      this.#save({ vote: false });
    }
  }

  /**
   * Sends this server's `pledge` message when its content has changed, and again after each election timeout, because a
   * message may be lost.
   */
  #announce(): void {
    const { now, timeoutMs, linked } = this.#context;
    const { round, plan, vote, knowsCluster, address, stance } = this.#own;
    const last = this.#announced;
    const isUnchanged = last?.pledge === this.#pledge && last.stance === stance;
    if (isUnchanged && now - last.at < timeoutMs) return;
    this.#announced = { at: now, pledge: this.#pledge, stance };
    this.#context.send(linked, { type: 'pledge', round, plan, vote, knowsCluster, address, stance });
  }

  /** Begins an empty log whose voters are the founders, each on the disk that pledged. */
  #found(plan: Plan): void {
    const { log, identity } = this.#context;
    const founders = foundersOf(plan);
    const head = firstHead(founders);
    const members = head.config.members.map((member, i): Member => ({ ...member, disk: founders[i]!.disk }));
    log.skipTo({ ...head, config: { height: 0, members } });
    identity.found(members.map(({ disk }) => disk));
  }

  #beginNextRound(): void {
    this.#save({ round: this.#pledge.round + 1, plan: undefined, vote: undefined });
  }

  #save(change: Partial<Pledge>): void {
    if (change.plan) this.#pledgedAt = this.#context.now;
    this.#pledge = { ...this.#pledge, ...change };
    this.#context.effects.put(multiKeys.pledge, { ...this.#pledge, type: 'pledge' });
  }
}
