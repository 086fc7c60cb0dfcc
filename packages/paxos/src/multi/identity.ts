// Decides which disk may act under a server's id (docs/internals/disks.md).
//
// Paxos relies on an acceptor to remember its promises. A server that returns on an empty disk has forgotten them, so a
// vote must be tied to a disk, and not only to an id. A *founder* is one of the cluster's initial members. Its disk is
// admitted once a majority of the other founders has recorded it. If S1 later returns on an empty disk, any such
// majority includes a server that knows the first disk, and S1 stops. *Instances*, which are servers with the option
// `instance`, agree on their founders' disks instead (`instances/founding.ts`). A later disk is admitted by a block
// that names it.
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

/**
 * The value of `Identity.founders` on a disk that is not a configured initial member. It is part of the stored format.
 */
const noFounders = '';

/**
 * The status of a message's sender, according to this server's log. `member`: its disk is in the membership, and only
 * then can its vote count. `newer`: it was admitted after the last change known here. `unadmitted`: it is a new disk.
 * `former`: it was removed or replaced.
 */
export type Trust = 'member' | 'newer' | 'unadmitted' | 'former';

/**
 * The stage of a disk's admission to the cluster. It is derived from the fields `founders` and `since`.
 *
 * - `newFounder`: the options list it among the founders, but too few of the others have recorded it. It takes no part in the log.
 * - `applicant`: it waits for a block that names it. That is a server which joins or replaces another, or an empty instance.
 * - `founder`: it has been a member from the beginning, which is height 0.
 * - `laterMember`: the block at the height `since` has named it.
 *
 * Once the disk has permanently lost its place in the cluster ({@link Identity.end}), its stage no longer changes.
 */
export type Admission = 'newFounder' | 'applicant' | 'founder' | 'laterMember';

/**
 * The admissions that may follow each one while the server runs. None leads back, so a disk that may have voted never passes for
 * a new one. Between two starts, `foundersAtStart` may turn a `newFounder` into an `applicant`, or the reverse.
 *
 * - `newFounder` to `founder`: a majority of the other founders has recorded it, or there is no other.
 * - `applicant` to `founder`: empty instances have agreed to bootstrap a cluster.
 * - To `laterMember`: a block admits this disk. A `replace` change can do that even for a disk that was admitted
 *   before. A `newFounder` that a block admits first gives up its list of founders, which makes it an `applicant`.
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
  /**
   * The ids of the cluster's initial members, separated by spaces. Empty on a disk that is not configured as one of
   * them.
   */
  founders: string;
  /** Counts the starts on this disk. */
  readonly session: number;
  /** The height at which this disk was admitted, if it was. See {@link Member.since}. */
  since: number | undefined;
  /** The newest membership that a peer has reported. The log may not have reached it yet. */
  reported: Config | undefined;
  /** Whether this process has stored blocks or chunks of a peer. */
  hasFetched = false;
  /** For each peer that has refused to record this disk, the reason. */
  readonly refusals = new Map<NodeId, string>();
  readonly #context: Context;
  /** The disk that this server has recorded for each of the other initial members. */
  readonly #recorded = new Map<NodeId, string>();
  /** The initial members that have confirmed, since this process started, that they have this disk on record. */
  readonly #confirmedBy = new Set<NodeId>();
  /**
   * The disks of the initial members, if this process has bootstrapped the cluster as one of several identical
   * instances.
   */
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

  /**
   * Throws `SynodError` if this disk is no longer a member, or if the options name other founders while the membership
   * is still the initial one.
   */
  recovered(): void {
    if (this.end) throw this.end;
    const { options, log } = this.#context;
    // Once the membership has changed, the log says who the members are, and the options may list the present ones.
    if (log.head.config.height > 0) return;
    const given = idsOf(options.founders).join(' ');
    if (!this.#isFounder || given === noFounders || given === this.founders) return;
    throw new SynodError('config', `servers ${this.founders}, not ${given}`);
  }

  /** The error with which this server must stop, if its disk has permanently lost its place in the cluster. */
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

  /**
   * Whether this is an initial member whose disk too few of the others have recorded. It may be an empty disk in place
   * of a lost one, so it must not vote.
   */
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

  /** This server's entry in a membership. Undefined if there is none, or if the entry is for another disk. */
  selfIn(config: Config): Member | undefined {
    const member = memberOf(config, this.#context.self);
    return member && isOn(member, this) ? member : undefined;
  }

  /**
   * Whether this disk may handle a message of the log protocol. A disk that asks to join handles none until it is
   * admitted. Otherwise a stray server from another cluster could fill it with that cluster's blocks.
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

  /**
   * @internal Whether the sender is a member whose disk the log names, or this server has recorded. That is stricter
   * than `trust`, which takes any disk with `since` 0 for that of an initial member.
   */
  isKnownDisk(from: NodeId, { disk }: Sender): boolean {
    const member = memberOf(this.#context.log.head.config, from);
    const known = isUnnamedFounder(member) ? this.#recorded.get(from) : member?.disk;
    return known === disk;
  }

  /** Stores the identity with the new session number. Called in the first step after each start. */
  begin(): void {
    // A cluster's only initial member admits itself, because there is no peer to record its disk.
    if (this.isNew && this.founders === this.#context.self) this.#admit(0);
    else this.#save();
  }

  /** @internal The instances on these disks, this one among them, have agreed to bootstrap the cluster. */
  found(disks: readonly string[]): void {
    this.#founding = disks;
    this.#admit(0);
  }

  /** Asks to be admitted: a founder by the other founders, and a disk with the option `join` by the leader. */
  announce(): void {
    const { linked, options } = this.#context;
    if (this.#isFounder) this.#introduce();
    else if (!this.isAdmitted && options.join) this.#context.send(linked, { type: 'join', ...options.join });
  }

  /** A founder asks this server to record its disk. */
  introduced(from: NodeId, { founders, sender }: Message<'introduce'>): void {
    const context = this.#context;
    const { config } = context.log.head;
    // If a block has named a disk for the sender's id, or removed the id, the log decides and not this server's record.
    // Send an unadmitted disk the membership, from which it learns whether it is admitted or must stop.
    const isDecidedByLog = config.height > 0 && !isUnnamedFounder(memberOf(config, from));
    if (isDecidedByLog && sender.since === undefined) {
      return context.send(from, { type: 'members', disk: sender.disk, config });
    }
    // Only a disk that was started as an initial member may confirm others. One that joins or replaces a server lacks
    // the records of their disks, and could confirm a server that has lost its disk.
    if (!this.#isFounder) return;
    // Record the disk only if both servers list the same initial members, because majorities of two different lists
    // need not overlap.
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
    // An admitted disk ignores a mismatch that an unadmitted peer reports. Such a peer corrects its record as soon as
    // the admitted disk introduces itself, so this is a late answer to an empty disk that ran under this server's id
    // before.
    if (disk !== this.disk && !this.isNew && sender.since === undefined) return;
    if (disk !== this.disk) throw unknownDisk(self, from);
    this.refusals.delete(from);
    this.#confirmedBy.add(from);
    if (!this.isNew) return;
    for (const peer of unproven) this.#confirmedBy.delete(peer); // these peers must confirm again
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

  /**
   * Admits this disk if `config` names it, or ends its membership if `config` has dropped it. A removal takes effect
   * only if `settled` is true: see `isSettled` in `model.ts`. A membership that a peer reports is taken as settled.
   */
  review(config: Config, settled: boolean): void {
    // The end of a disk's membership is final, even if the same step goes on to deliver another membership.
    if (this.#end) return;
    const own = this.selfIn(config);
    if (own) return this.#followAdmission(own);
    // A removed disk keeps running until the new members have committed a further block. Before that, a new leader may
    // need its vote to choose the removal again.
    if (settled) this.#followRemoval(config);
  }

  /** @internal Ends this disk's membership permanently, and stops the server once that is stored. */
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

  /** Asks to be recorded by the founders that have not confirmed this disk since this process started. */
  #introduce(): void {
    const { linked, log } = this.#context;
    const { config } = log.head;
    // Once a block has named this disk, peers know it from the log, and it needs no introduction.
    if (!this.isNew && !isUnnamedFounder(this.selfIn(config))) return;
    const unconfirmed = [...linked].filter((id) => !this.#confirmedBy.has(id));
    // An unadmitted disk also asks the servers that joined later. If no other initial member is left, only they can
    // tell it to stop.
    const asked = this.isNew ? unconfirmed : unconfirmed.filter((id) => memberOf(config, id)?.since === 0);
    if (asked.length > 0) this.#context.send(asked, { type: 'introduce', founders: this.founders });
  }

  /**
   * Records the disk of another founder, normally only if none is on record for it. Returns the one that is on record
   * afterwards.
   */
  #record(id: NodeId, { disk, since }: Sender): string {
    const recorded = this.#recorded.get(id);
    if (recorded === disk) return disk;
    // A record is normally final. But a server that is not admitted yet may have recorded an empty disk on which the
    // peer was started by mistake. It corrects the record when the peer's admitted disk introduces itself.
    const mayCorrect = this.isNew && since === 0;
    // If that introduction comes only after this server's admission, the log must name the disk. A peer that lacks that
    // block still introduces itself, and would stop on hearing of the empty disk.
    const isNamedByLog = memberOf(this.#context.log.head.config, id)?.disk === disk;
    if (recorded !== undefined && !mayCorrect && !isNamedByLog) return recorded;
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
    // There is nothing to do if this admission is known already, or if it is that of an initial member (`since` 0),
    // which does not come from a block.
    if (own.since <= (this.since ?? 0)) return;
    // A block has admitted this disk in place of an initial member's. It lacks that member's records of the other
    // disks, so it must stop acting as an initial member.
    if (this.isNew) this.founders = noFounders;
    this.#admit(own.since);
  }

  #followRemoval(config: Config): void {
    // A membership from before this disk's admission does not list it, but is no removal. The disk sees such
    // memberships while it catches up.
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

/**
 * The state of a disk that was admitted at the height `since`. No block has the height 0, so 0 stands for the
 * bootstrap.
 */
function admissionAt(since: number): Admission {
  return since === 0 ? 'founder' : 'laterMember';
}

/**
 * Whether the given disk is that of `member`. If no block has named an initial member's disk, the one that was admitted
 * at the bootstrap (`since` 0) matches.
 */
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
  // An admitted disk keeps its stored list, whatever the options say.
  if (stored.since !== undefined) return stored.founders;
  // A disk that was never admitted has promised nothing, so it may still join or replace a server.
  if (wanted === noFounders) return noFounders;
  // Keep the stored list, because this disk may have recorded its peers' disks under it. `recovered` throws if the
  // options give another list.
  if (stored.founders !== noFounders) return stored.founders;
  // The disk was first started to join or replace, and the options make it an initial member. Allow that only if it has
  // fetched no blocks, because a cluster must not be bootstrapped on a peer's log.
  return holdsPeersLog(context) ? noFounders : wanted;
}

/**
 * Whether an unadmitted disk holds blocks that it has fetched from a peer. A log that was restored from a backup does
 * not count; it is recognised by a non-empty membership of height 0.
 */
function holdsPeersLog({ reader }: Step): boolean {
  const head = (reader.get(multiKeys.log) as MultiRecord<'log'> | undefined)?.head;
  if (head === undefined || head.height === 0) return false;
  return head.config.height > 0 || head.config.members.length === 0;
}
