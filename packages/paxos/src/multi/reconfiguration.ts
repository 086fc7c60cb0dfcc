import { SynodError, type NodeId, type Time } from '@synod/kernel';
import { sameBallot, type Ballot } from '../ballot.js';
import { isAwaited, membersAfter, type Join } from './changes.js';
import type { Context } from './context.js';
import { isMajority, memberOf, type Member } from './model.js';
import type { Body, Message } from './protocol.js';

/** The most refused changes that a leader remembers. Beyond that it forgets the oldest. */
const maxRefusals = 1_000;

/** A leader's decisions about the membership: requested changes, servers that ask to join, and their promotion. */
export class Reconfiguration {
  /** The refusals that the machine has yet to send, each to the server through which the request came. */
  readonly declined: { readonly to: NodeId; readonly message: Body<'declined'> }[] = [];
  readonly #context: Context;
  readonly #ballot: Ballot;
  readonly #since: Time;
  /**
   * The errors of refused requests. A delayed copy of such a request must be refused too, because its caller may have
   * been told that it failed.
   */
  readonly #refusals = new Map<string, SynodError>();
  readonly #hasCaughtUp: (member: Member) => boolean;
  #requests: { readonly from: NodeId; readonly message: Body<'change'> }[] = [];
  #join: Join | undefined;
  #promotion: NodeId | undefined;
  #areRolesDue = false;

  constructor(context: Context, ballot: Ballot, hasCaughtUp: (member: Member) => boolean) {
    this.#context = context;
    this.#ballot = ballot;
    this.#since = context.now;
    this.#hasCaughtUp = hasCaughtUp;
  }

  get hasWork(): boolean {
    return this.#areRolesDue || this.#requests.length > 0 || this.#join !== undefined || this.#promotion !== undefined;
  }

  request(from: NodeId, message: Body<'change'>): void {
    const { config } = this.#context.log.head;
    if (sameBallot(message.ballot, this.#ballot) && message.base === config.height)
      this.#requests.push({ from, message });
  }

  join(id: NodeId, { address, learner, sender: { disk } }: Message<'join'>): void {
    const { config } = this.#context.log.head;
    const member = memberOf(config, id);
    const { instance } = this.#context.options;
    const isTaken = instance ? member?.disk === disk : member && !isAwaited(member);
    const isDecided = isTaken || this.#context.formerDisks.has(disk);
    if (isDecided) this.#context.send(id, { type: 'members', disk, config });
    else if (instance) this.#context.roles.join({ type: 'join', id, address, disk, learner });
    else this.#join = { type: 'join', id, address, disk, learner };
  }

  tick(): void {
    const { log, roles, options } = this.#context;
    this.#areRolesDue = roles.isNeeded;
    if (options.instance) return;
    this.#promotion = log.head.config.members.find(
      (member) => member.role === 'joining' && this.#hasCaughtUp(member),
    )?.id;
  }

  /**
   * The membership that the next block should carry, or undefined for no change. At most one requested change is
   * granted. Requests that are neither granted nor refused are dropped, and their senders repeat them.
   */
  next(): Member[] | undefined {
    if (!this.hasWork) return undefined;
    const { config, height } = this.#context.log.head;
    const [requests, join, promotion] = [this.#requests, this.#join, this.#promotion];
    this.#requests = [];
    this.#areRolesDue = false;
    this.#join = this.#promotion = undefined;
    for (const { from, message } of requests) {
      const members = this.#decide(from, message);
      if (members) return this.#withFounderDisks(members);
    }
    const joined = join && membersAfter(config, join, height + 1);
    if (Array.isArray(joined)) return this.#withFounderDisks(joined);
    if (promotion === undefined) {
      const assigned = this.#context.roles.next(this.#hasCaughtUp);
      return assigned && this.#withFounderDisks(assigned);
    }
    const promoted = config.members.map((member): Member => {
      return member.id === promotion ? { ...member, role: 'voter' } : member;
    });
    return isMajority(promoted, (id) => this.#context.isLive(id)) ? this.#withFounderDisks(promoted) : undefined;
  }

  #decide(from: NodeId, { origin, id, change }: Body<'change'>): Member[] | undefined {
    const context = this.#context;
    const { config, height } = context.log.head;
    const key = `${id} ${origin}`;
    let outcome = this.#refusals.get(key) ?? membersAfter(config, change, height + 1);
    if (change.type === 'replace' && Array.isArray(outcome)) {
      // A `replace` may just move an initial member to a new address, on the same disk. The membership might not name
      // that disk yet, so fill it in first, or it would be taken for a new one.
      const members = this.#withFounderDisks(config.members);
      outcome = membersAfter({ ...config, members }, change, height + 1) ?? members;
    }
    if (!(outcome instanceof SynodError)) {
      // Count the replacement as live, because a new disk's messages count as signs of life only once it is admitted.
      const isLive = (server: NodeId): boolean =>
        context.isLive(server) || (change.type === 'replace' && server === change.id);
      if (!outcome || isMajority(outcome, isLive)) return outcome;
      // A new leader may not have heard from all live members yet, so it does not refuse the change at once.
      if (context.now - this.#since < context.tuning.heartbeatMs * 3) return undefined;
      const down = outcome.filter((member) => member.role === 'voter' && !isLive(member.id)).map((member) => member.id);
      const reason = `the change would leave the cluster without a majority, because it cannot reach ${down.join(', ')}`;
      outcome = new SynodError('no_quorum', reason);
    }
    this.#refusals.set(key, outcome);
    if (this.#refusals.size > maxRefusals) this.#refusals.delete(this.#refusals.keys().next().value!);
    const { code, message: reason } = outcome;
    this.declined.push({ to: from, message: { type: 'declined', origin, id, ballot: this.#ballot, code, reason } });
    return undefined;
  }

  /**
   * Fills in the disks of the initial members, as far as this leader knows them, so that servers which join later find
   * them in the log.
   */
  #withFounderDisks(members: readonly Member[]): Member[] {
    const { self, identity, peers } = this.#context;
    return members.map((member) => {
      if (member.since > 0 || member.disk !== '') return member;
      return { ...member, disk: member.id === self ? identity.disk : (peers.get(member.id)?.founderDisk ?? '') };
    });
  }
}
