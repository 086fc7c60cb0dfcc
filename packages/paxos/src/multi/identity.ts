// Decides which disk may act under a server's id (docs/internals/disks.md).
//
// Paxos relies on an acceptor to remember its promises. A server that returns on an empty disk has forgotten them, so a vote must
// be tied to a disk, and not only to an id. A founder's disk is admitted once a majority of the other founders has recorded it, so
// that a second disk meets one that knows the first. Every other disk is admitted by a block that names it.
import { invariant, quorumSize, SynodError, type ClusterView, type NodeId } from '@synod/kernel';
import { checkTransition } from '@synod/kernel/internal/transitions';
import { newIdentity } from '../membership/disk-registration.js';
import { endOfMember, notAMember, unknownDisk, type DiskEnd } from './disk-end.js';
import type { Log } from './log.js';
import { isVoter, memberOf, type Config, type Member } from './model.js';
import { notRecorded, stopEchoAt, type Message, type Sender } from './protocol.js';
import { multiKeys, type MultiRecord } from './records.js';
import type { Step } from './step.js';

type Context = Step & { readonly log: Log };

/** The `founders` of a disk that is none of them, and that a block must admit. It is stored. */
const noFounders = '';

/**
 * What the sender of a message is, by this server's log. Only a `member` can vote. `newer`: it was admitted after the
 * last change known here. `unadmitted`: a new disk. `former`: it was removed or replaced.
 */
export type Trust = 'member' | 'newer' | 'unadmitted' | 'former';

/**
 * How far a disk has come. The store holds that as the fields `founders` and `since`.
 *
 * - `newFounder`: the options list it among the founders, but too few of the others have recorded it. It takes no part in the log.
 * - `applicant`: it waits for a block that names it. That is a server which joins or replaces another, or an empty instance.
 * - `founder`: it has been a member from the beginning, which is height 0.
 * - `laterMember`: the block at the height `since` has named it.
 *
 * In each of them the disk can also get its {@link Identity.end}, after which nothing changes any more.
 */
export type Admission = 'newFounder' | 'applicant' | 'founder' | 'laterMember';

/**
 * The admissions that may follow each one while the server runs. None leads back, so a disk that may have voted never passes for
 * a new one. Between two starts, `foundersAtStart` may turn a `newFounder` into an `applicant`, or the reverse.
 *
 * - `newFounder` to `founder`: a majority of the other founders has recorded it, or there is no other.
 * - `applicant` to `founder`: empty instances have agreed to found a cluster.
 * - To `laterMember`: a block names this disk, which the operator may also do for one that is a member already. A `newFounder`
 *   that a block names gives up its list of founders first, and so comes as an `applicant`.
 */
const successors: Readonly<Record<Admission, readonly Admission[]>> = {
  newFounder: ['founder'],
  applicant: ['founder', 'laterMember'],
  founder: ['laterMember'],
  laterMember: ['laterMember'],
};

/** This disk's place in the cluster, and what this server has recorded about the disks of the other founders. */
export class Identity {
  readonly disk: string;
  /** The ids of the founders. Empty on a disk that a block must admit. */
  founders: string;
  /** Counts the starts on this disk. */
  readonly session: number;
  /** The height at which this disk was admitted, if it was. See {@link Member.since}. */
  since: number | undefined;
  /** The newest membership that a peer has reported. The log may not have reached it yet. */
  reported: Config | undefined;
  /** Whether this process has stored blocks or chunks of a peer. */
  hasFetched = false;
  /** Why peers do not record this disk. */
  readonly refusals = new Map<NodeId, string>();
  readonly #context: Context;
  /** The disk that this founder has recorded for each other one. */
  readonly #recorded = new Map<NodeId, string>();
  /** The founders that have confirmed their record of this disk since its start. */
  readonly #confirmedBy = new Set<NodeId>();
  /** The disks of the instances with which this process has founded the cluster. */
  #founding: readonly string[] | undefined;
  #end: DiskEnd | undefined;

  constructor(context: Context) {
    this.#context = context;
    const stored = context.reader.get(multiKeys.identity) as MultiRecord<'identity'> | undefined;
    this.disk = stored?.disk ?? newIdentity(context.options.random);
    this.session = (stored?.session ?? 0) + 1;
    this.since = stored?.since;
    this.#end = stored?.end;
    this.founders = foundersAtStart(context, stored);
  }

  recoverPeer({ id, disk }: MultiRecord<'peer'>): void {
    this.#recorded.set(id, disk);
  }

  /** Throws `SynodError` if this disk is no longer a member, or if the options name other founders. */
  recovered(): void {
    if (this.end) throw this.end;
    const { options, log } = this.#context;
    // Once the membership has changed, the log says who the members are, and the options may list the present ones.
    if (log.head.config.height > 0) return;
    const given = idsOf(options.founders).join(' ');
    if (!this.#isFounder || given === noFounders || given === this.founders) return;
    throw new SynodError('config', `servers ${this.founders}, not ${given}`);
  }

  /** Why this server must stop. */
  get end(): SynodError | undefined {
    return this.#end && new SynodError(this.#end.code, this.#end.reason);
  }

  /** @internal */
  get admission(): Admission {
    if (this.since === undefined) return this.#isFounder ? 'newFounder' : 'applicant';
    return admissionAt(this.since);
  }

  /** @internal */
  get isAdmitted(): boolean {
    return this.since !== undefined;
  }

  /** A founder that too few others have recorded. It may be an empty disk in place of a lost one, so it must not vote. */
  get isNew(): boolean {
    return this.admission === 'newFounder';
  }

  /** See `Machine.hasHistory`. A replacement fetches the log before it is admitted. */
  get hasHistory(): boolean {
    return this.isAdmitted || this.hasFetched;
  }

  /** The newest membership that this server knows of. */
  get config(): Config {
    const { config } = this.#context.log.head;
    return this.reported && this.reported.height > config.height ? this.reported : config;
  }

  /** See `Machine.clusterView`. */
  view(): ClusterView & { readonly admittedBy: readonly NodeId[] } {
    const { members } = this.config;
    const isVacant = (member: Member): boolean => isUnnamedFounder(member) && !this.#recorded.has(member.id);
    return {
      role: this.#role,
      members: idsOf(members),
      voters: idsOf(members.filter(isVoter)),
      vacant: this.#isFounder ? idsOf(members.filter(isVacant)) : [],
      admittedBy: [...this.#confirmedBy],
      ...(this.#founding && { founding: this.#founding }),
    };
  }

  /** This server in a membership, if that includes this disk. */
  selfIn(config: Config): Member | undefined {
    const member = memberOf(config, this.#context.self);
    return member && isOn(member, this) ? member : undefined;
  }

  /**
   * Whether it handles a message about the log. A disk that asks to join waits for a leader's answer, so that a
   * lone disk with another cluster id cannot fill it.
   */
  takes({ type }: Message): boolean {
    switch (this.admission) {
      case 'newFounder':
        return false;
      case 'applicant':
        if (this.#context.options.join) return false;
        // A replacement fetches the log, in which it will find its admission. Until then it neither promises nor votes.
        return type !== 'prepare' && type !== 'accept';
      case 'founder':
      case 'laterMember':
        return true;
    }
  }

  trust(from: NodeId, sender: Sender): Trust {
    const { config } = this.#context.log.head;
    const member = memberOf(config, from);
    if (member && isOn(member, sender)) return 'member';
    if (sender.since === undefined) return 'unadmitted';
    // This server has only just joined, and its log names nobody yet.
    if (config.members.length === 0) return 'newer';
    return sender.since > config.height ? 'newer' : 'former';
  }

  /** Records this start. */
  begin(): void {
    // A sole founder has nobody to record its disk.
    if (this.isNew && this.founders === this.#context.self) this.#admit(0);
    else this.#save();
  }

  /** @internal The instances on these disks, this one among them, have agreed to found the cluster. */
  found(disks: readonly string[]): void {
    this.#founding = disks;
    this.#admit(0);
  }

  /** Asks to be admitted: a founder by the other founders, and any other disk by the leader. */
  announce(): void {
    const { linked, options } = this.#context;
    if (this.#isFounder) this.#introduce();
    else if (!this.isAdmitted && options.join) this.#context.send(linked, { type: 'join', ...options.join });
  }

  /** A founder asks this server to record its disk. */
  introduced(from: NodeId, { founders, sender }: Message<'introduce'>): void {
    const context = this.#context;
    const { config } = context.log.head;
    // A block has named the disk of this id, or removed the id. The membership shows a new disk where it stands.
    const isDecidedByLog = config.height > 0 && !isUnnamedFounder(memberOf(config, from));
    if (isDecidedByLog && sender.since === undefined) {
      return context.send(from, { type: 'members', disk: sender.disk, config });
    }
    // Another disk does not know which disks the founder of its name has recorded.
    if (!this.#isFounder) return;
    // The majorities of two lists of founders need not overlap.
    const disk = founders === this.founders ? this.#record(from, sender) : notRecorded;
    context.send(from, { type: 'acquainted', founders: this.founders, disk });
  }

  /**
   * A founder says which disk it has recorded for this server.
   *
   * @param unproven - Peers whose confirmation does not count yet, because they may stand in for lost disks themselves.
   */
  acquainted(from: NodeId, { founders, disk, sender }: Message<'acquainted'>, unproven: readonly NodeId[]): void {
    const { self, log } = this.#context;
    if (!this.#isFounder) return;
    if (founders !== this.founders) {
      this.refusals.set(from, `${from} was started with the servers ${founders}, not ${this.founders}`);
      return;
    }
    // A new disk records an admitted one as soon as that asks, so this is its late answer to an empty stand-in.
    if (disk !== this.disk && !this.isNew && sender.since === undefined) return;
    if (disk !== this.disk) throw unknownDisk(self, from);
    this.refusals.delete(from);
    this.#confirmedBy.add(from);
    if (!this.isNew) return;
    for (const peer of unproven) this.#confirmedBy.delete(peer); // they are asked again
    const otherFounders = log.head.config.members.length - 1;
    if (this.#confirmedBy.size >= quorumSize(otherFounders)) this.#admit(0);
  }

  /** A peer reports the membership, because this disk asked to be admitted or is no longer a member. */
  membersReported(from: NodeId, config: Config): void {
    if (!this.isAdmitted && !this.selfIn(config)) throw this.#refusal(from, config);
    if (config.height > (this.reported?.height ?? 0)) this.reported = config;
    this.review(config, true);
  }

  /** @deprecated Use {@link Identity.membersReported}. */
  told(from: NodeId, config: Config): void {
    this.membersReported(from, config);
  }

  /** Follows a membership that admits this disk, or that has settled without it. */
  review(config: Config, settled: boolean): void {
    // The step that has ended this disk may still bring a membership.
    if (this.#end) return;
    const own = this.selfIn(config);
    if (own) return this.#followAdmission(own);
    // Until a removal has settled, this disk may be needed to choose it again.
    if (settled) this.#followRemoval(config);
  }

  /** @internal Ends this disk permanently. */
  endWith(end: DiskEnd): void {
    this.#end = end;
    this.#save();
    // The echo returns once the end is durable, and then stops the server.
    this.#context.send(this.#context.self, { type: 'echo', at: stopEchoAt });
  }

  get #isFounder(): boolean {
    return this.founders !== noFounders;
  }

  get #role(): ClusterView['role'] {
    if (!this.hasHistory) return this.isNew ? 'empty founder' : 'empty joiner';
    if (this.config.height === 0 && this.founders === this.#context.self) return 'sole founder';
    return this.isAdmitted && this.selfIn(this.config)?.role === 'voter' ? 'voter' : 'other';
  }

  /** Asks to be recorded by the founders that have not confirmed this disk since its start. */
  #introduce(): void {
    const { linked, log } = this.#context;
    const { config } = log.head;
    // Once a block has named this disk, the log is its record.
    if (!this.isNew && !isUnnamedFounder(this.selfIn(config))) return;
    const unconfirmed = [...linked].filter((id) => !this.#confirmedBy.has(id));
    // A new disk also asks servers that joined: if no other founder is left, only they can refuse it.
    const asked = this.isNew ? unconfirmed : unconfirmed.filter((id) => memberOf(config, id)?.since === 0);
    if (asked.length > 0) this.#context.send(asked, { type: 'introduce', founders: this.founders });
  }

  /** Records the disk of another founder, unless it has one on record. Returns the one that is on record afterwards. */
  #record(id: NodeId, { disk, since }: Sender): string {
    const recorded = this.#recorded.get(id);
    if (recorded === disk) return disk;
    // The first disk that a new one recorded for this peer may have been empty too. It must not keep the admitted one out.
    const mayCorrect = this.isNew && since === 0;
    if (recorded !== undefined && !mayCorrect) return recorded;
    this.#recorded.set(id, disk);
    this.#context.effects.put(multiKeys.peer(id), { type: 'peer', id, disk });
    return disk;
  }

  /** Why a disk that asked to be admitted must stop, if the answer is a membership without it. */
  #refusal(from: NodeId, config: Config): SynodError {
    const { self, options } = this.#context;
    // On `removed`, an instance tries again with another disk.
    if (options.instance && !this.isNew) return new SynodError('removed', `${from} refuses this disk of ${self}`);
    return memberOf(config, self) ? unknownDisk(self, from) : notAMember(self);
  }

  #followAdmission(own: Member): void {
    // The admission is known already, or it is that of a founder, which no block makes.
    if (own.since <= (this.since ?? 0)) return;
    // A block has put it in a founder's place, but it does not know which disks that founder has recorded.
    if (this.isNew) this.founders = noFounders;
    this.#admit(own.since);
  }

  #followRemoval(config: Config): void {
    // While it catches up, a disk passes the memberships from before its admission.
    if (this.since === undefined || config.height <= this.since) return;
    this.endWith(endOfMember(this.#context.options, this.disk, config));
  }

  #admit(since: number): void {
    const { admission } = this;
    const next = admissionAt(since);
    checkTransition('a disk', successors, admission, next);
    invariant(since >= (this.since ?? 0), 'the height of an admission never falls');
    invariant(!this.#end, 'a disk that has ended is not admitted again');
    this.since = since;
    this.#save();
  }

  #save(): void {
    const { disk, founders, since, session } = this;
    this.#context.effects.put(multiKeys.identity, { type: 'identity', disk, founders, since, session, end: this.#end });
  }
}

/** No block has the height 0, so that stands for the founding. */
function admissionAt(since: number): Admission {
  return since === 0 ? 'founder' : 'laterMember';
}

/** Whether a member runs on this disk. A founder that no block has named runs on the one that the founders admitted. */
function isOn(member: Member, { disk, since }: Pick<Sender, 'disk' | 'since'>): boolean {
  return member.disk === disk || (isUnnamedFounder(member) && since === 0);
}

/** Whether a member is a founder whose disk no block has named. Only the other founders' records identify that disk. */
function isUnnamedFounder(member: Member | undefined): boolean {
  return member?.since === 0 && member.disk === '';
}

function idsOf(servers: readonly Pick<Member, 'id'>[]): NodeId[] {
  return servers.map(({ id }) => id);
}

/** The value of {@link Identity.founders} for this start. */
function foundersAtStart(context: Step, stored: MultiRecord<'identity'> | undefined): string {
  const { founders, replacement } = context.options;
  const wanted = replacement ? noFounders : idsOf(founders).join(' ');
  if (!stored) return wanted;
  // An admitted disk stays what it is, whatever the options say.
  if (stored.since !== undefined) return stored.founders;
  // A disk that was never admitted has promised nothing, so it may still join or replace a server.
  if (wanted === noFounders) return noFounders;
  // It may have recorded other disks for its list of founders. `recovered` refuses another list.
  if (stored.founders !== noFounders) return stored.founders;
  // It was to join and is now to found, but a founding cannot begin with a peer's log.
  return holdsPeersLog(context) ? noFounders : wanted;
}

/** Whether a disk that is not admitted holds blocks from a peer. Those of a restored founder come with the founders' list. */
function holdsPeersLog({ reader }: Step): boolean {
  const head = (reader.get(multiKeys.log) as MultiRecord<'log'> | undefined)?.head;
  if (head === undefined || head.height === 0) return false;
  return head.config.height > 0 || head.config.members.length === 0;
}
