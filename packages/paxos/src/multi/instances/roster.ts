import type { NodeId, Time } from '@synod/kernel';
import type { Join } from '../changes.js';
import type { Log } from '../log.js';
import { isMajority, isVoter, memberOf, type Member } from '../model.js';
import type { Body } from '../protocol.js';
import { mayBecomeReady, mayStop, nextMembers, type Condition, type Situation } from './roles.js';
import type { Step } from '../step.js';

/** A member counts as dead when it has been absent for so many election timeouts. */
const deadAfter = 3;
/** An instance's `presence` report is dropped after this many election timeouts. */
const reportLasts = 8;
/**
 * How long a member whose link is down is expected to return. It equals `resignMs` in `@synod/replica`, the longest
 * time for which a stopping instance waits for its vote to be moved.
 */
const expectedBackMs = 20_000;

/** The last moment at which this server had a link to a member. */
interface Contact {
  readonly at: Time;
  /** Whether the member had reported by then that it was stopping. */
  readonly wasStopping: boolean;
  /** True if there has been no link yet. `at` is then when this server started or learned of the member. */
  readonly isAssumed: boolean;
}

/** What an instance last said about itself. */
interface Report extends Body<'presence'> {
  readonly since: number | undefined;
  readonly at: Time;
  /** Whether the leader has answered this report with `cleared`, the permission to become ready or to stop. */
  isCleared: boolean;
}

/**
 * Collects what a server knows about identical instances (servers with the option `instance`): their reports, their
 * absences and their requests to join. While the server leads, it applies the rules of `roles.ts` to that.
 */
export class Roster {
  readonly #context: Step & { readonly log: Log };
  /** For how many milliseconds each absent member has been absent, keyed by {@link keyOf}. */
  #absentMs = new Map<string, number>();
  /**
   * The last contact with each member, keyed by {@link keyOf}. Unlike `#absentMs`, its age also grows while there is no
   * leader.
   */
  #contacts = new Map<string, Contact>();
  #tickedAt: Time;
  readonly #reports = new Map<NodeId, Report>();
  readonly #joins = new Map<NodeId, Join>();
  /** @internal The peers whose hosts refuse this server's connections, as of the last `discovered` command. */
  notListening: readonly NodeId[] = [];

  constructor(context: Step & { readonly log: Log }) {
    this.#context = context;
    this.#tickedAt = context.now;
  }

  /**
   * Whether a leader must consult the roster at each tick. A leader without the option `instance` assigns no roles
   * here, but must still answer the reports of instances.
   */
  get isNeeded(): boolean {
    return this.#context.options.instance !== undefined || this.#reports.size > 0;
  }

  /**
   * Drops old reports, and updates the members' contacts and absences. `leader` is undefined unless this server leads
   * or hears the leader directly.
   */
  tick(leader: NodeId | undefined): void {
    const { self, now, timeoutMs, tuning, options } = this.#context;
    // Cap the elapsed time, so that a pause of this process does not count as an absence of the other members.
    const elapsedMs = Math.min(now - this.#tickedAt, 2 * tuning.heartbeatMs);
    this.#tickedAt = now;
    for (const [id, { at }] of this.#reports) {
      if (now - at > reportLasts * timeoutMs) this.#reports.delete(id);
    }
    if (options.instance) this.#noteContacts();
    if (leader !== self) this.#joins.clear();
    // Count absences only while there is a leader. Without one, this server may itself be the one that is cut off.
    if (leader !== undefined && options.instance) this.#countAbsences(leader, elapsedMs);
  }

  report(from: NodeId, since: number | undefined, presence: Body<'presence'>): void {
    const last = this.#reports.get(from);
    const isOfEarlierStart = last !== undefined && last.since === since && last.session > presence.session;
    if (isOfEarlierStart) return;
    this.#reports.set(from, { ...presence, since, at: this.#context.now, isCleared: false });
    // Update the contact at once, because a stopping instance may be gone before the next tick.
    const member = memberOf(this.#context.log.head.config, from);
    if (member && member.since === since) this.#contacts.set(keyOf(member), this.#contactWith(member));
  }

  join(request: Join): void {
    this.#joins.set(request.id, request);
  }

  /**
   * The membership that the next block should carry, or undefined for no change. Call this only when no block is in
   * flight, and a further block has been committed since the last change.
   */
  next(hasCaughtUp: (member: Member) => boolean): Member[] | undefined {
    const context = this.#context;
    const situation = this.#situation(hasCaughtUp);
    // Requests to join can be dropped, because an instance repeats its request until it is admitted.
    this.#joins.clear();
    const members = context.options.instance && nextMembers(situation);
    if (!members) {
      // Let instances become ready or stop only when no change is due, because they may have to wait for that very
      // change.
      this.#answerReports(situation);
      return undefined;
    }
    // Without a majority of the new voters, no further block could be committed.
    return isMajority(members, (id) => context.isLive(id)) ? members : undefined;
  }

  /**
   * @internal Whether a future leader could still move this server's vote to another member. A stopping server without
   * a leader keeps waiting while that holds, because the majority may be out of reach only for a moment.
   */
  get mayYetLoseVote(): boolean {
    const { self } = this.#context;
    const situation = this.#situation(() => false);
    const own = situation.members.find(({ id }) => id === self);
    if (!own || mayStop(situation, own)) return false;
    return isMajority(situation.members, (id) => id === self || situation.conditions.get(id)!.isWithinReach);
  }

  /**
   * @internal The other members that have not reported that they are stopping, if this server is a voter and the
   * connected ones among them are not a majority of the voters. Otherwise empty.
   */
  get strandedByStop(): Member[] {
    const { self, log, linked } = this.#context;
    const { members } = log.head.config;
    const isOwnVote = members.some((member) => member.id === self && isVoter(member));
    const staying = members.filter((member) => member.id !== self && !this.#hasSaidThatItStops(member));
    const haveMajority = isMajority(members, (id) => linked.has(id) && staying.some((member) => member.id === id));
    return isOwnVote && !haveMajority ? staying : [];
  }

  #noteContacts(): void {
    const { log, linked } = this.#context;
    const contacts = new Map<string, Contact>();
    for (const member of log.head.config.members) {
      const last = this.#contacts.get(keyOf(member));
      // A disconnected member keeps its last contact. One that has none yet gets an assumed contact, so that it has
      // time to connect.
      contacts.set(keyOf(member), last && !linked.has(member.id) ? last : this.#contactWith(member));
    }
    this.#contacts = contacts;
  }

  #contactWith(member: Member): Contact {
    const { now, linked } = this.#context;
    return { at: now, wasStopping: this.#reportOf(member)?.phase === 'stopping', isAssumed: !linked.has(member.id) };
  }

  #hasSaidThatItStops(member: Member): boolean {
    return this.#contacts.get(keyOf(member))?.wasStopping === true;
  }

  #isWithinReach(member: Member): boolean {
    const { now, linked } = this.#context;
    if (linked.has(member.id)) return true;
    const contact = this.#contacts.get(keyOf(member));
    if (!contact) return true; // the member was admitted since the last tick
    // Do not expect a member that this server has never reached, and at whose address nothing listens. Such a member
    // has probably stopped before it could tell this server, as the first instances in a rolling update do.
    if (contact.isAssumed && this.notListening.includes(member.id)) return false;
    return !contact.wasStopping && now - contact.at < expectedBackMs;
  }

  /**
   * Adds the elapsed time to the absence of each silent member. Followers count absences too, so that a new leader need
   * not start from zero.
   */
  #countAbsences(leader: NodeId, elapsedMs: number): void {
    const context = this.#context;
    const absentMs = new Map<string, number>();
    for (const member of context.log.head.config.members) {
      if (context.isLive(member.id)) continue;
      // Followers normally send each other nothing, so between them a link counts as a sign of life.
      if (leader !== context.self && context.linked.has(member.id)) continue;
      const key = keyOf(member);
      absentMs.set(key, (this.#absentMs.get(key) ?? 0) + elapsedMs);
    }
    this.#absentMs = absentMs;
  }

  #situation(hasCaughtUp: (member: Member) => boolean): Situation {
    const { self, log, options } = this.#context;
    const { members } = log.head.config;
    return {
      leader: self,
      height: log.head.height,
      members,
      conditions: new Map(members.map((member) => [member.id, this.#conditionOf(member, hasCaughtUp(member))])),
      joins: [...this.#joins.values()],
      wantedVoters: options.instance?.voters ?? 0,
      mostVoters: log.mostVoters.count,
    };
  }

  #conditionOf(member: Member, hasCaughtUp: boolean): Condition {
    const context = this.#context;
    const report = this.#reportOf(member);
    const isLive = context.isLive(member.id);
    const absentMs = this.#absentMs.get(keyOf(member)) ?? 0;
    return {
      isLive,
      isWithinReach: this.#isWithinReach(member),
      isDead: !isLive && absentMs >= deadAfter * context.timeoutMs,
      hasExpired: !isLive && absentMs >= (context.options.instance?.removeAfterMs ?? Infinity),
      hasCaughtUp,
      isStopping: report?.phase === 'stopping',
      address: report?.address ?? member.address,
    };
  }

  /**
   * Sends `cleared` to the instances that may become ready or stop. Their reports are kept, so that a stopping one is
   * not made a voter afterwards.
   */
  #answerReports(situation: Situation): void {
    for (const member of situation.members) {
      const report = this.#reportOf(member);
      if (!report || report.isCleared || !this.#mayProceed(situation, member, report)) continue;
      report.isCleared = true;
      const { session, phase } = report;
      this.#context.send(member.id, { type: 'cleared', since: member.since, session, phase });
    }
  }

  #mayProceed(situation: Situation, member: Member, { phase }: Report): boolean {
    switch (phase) {
      case 'starting':
        return mayBecomeReady(situation, member);
      case 'stopping':
        // Only a leader with the option `instance` makes another server a voter in place of a stopping member. Under any
        // other leader, the member has nothing to wait for.
        return !this.#context.options.instance || mayStop(situation, member);
      case 'serving':
        // The instance only reports its address, and expects no answer.
        return false;
    }
  }

  /** The member's last report. One from another disk under the same id is ignored. */
  #reportOf({ id, since }: Member): Report | undefined {
    const report = this.#reports.get(id);
    return report?.since === since ? report : undefined;
  }
}

/** A map key for a member. It includes the height of admission, so that two disks under one id get different keys. */
function keyOf({ id, since }: Member): string {
  return `${since} ${id}`;
}
