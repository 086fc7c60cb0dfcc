import { invariant, quorumSize, SynodError, type ClusterView, type NodeId, type Random } from '@synod/kernel';
import { noBallot } from '../ballot.js';
import type { Change } from '../block.js';
import type { Member } from './member.js';
import type { Membership } from './membership.js';
import type { Acquainted, Introduce, PaxosMessage, Snapshot } from '../messages.js';
import type { OwnDisk, PaxosEffects } from '../options.js';
import { paxosKeys, type MemberState } from '../encoding/records.js';

/** The advice for a disk that was lost during the first start, when no majority can change the membership yet. */
export const ifNeverServed =
  'If the cluster has never served, it cannot replace a server: start all its servers on new directories, empty or restored again.';

/**
 * Detects a lost disk. Every disk gets a random identity when it is first used, and does not vote until a majority of
 * the *other* servers has stored that identity. A server that returns with an empty disk has a new identity. Any two
 * majorities of the others share a member, so it meets a peer that knows its old one, and stops: it has forgotten its
 * promises and sequence numbers. (A quorum that includes the server itself would not work: of five, S1 could be known
 * to S2 and S3, and return as a stranger to S4 and S5.)
 *
 * A replacement is admitted differently: it waits for the block that names its disk. The former disk stops voting at
 * that block, so at each height only one disk votes under a name.
 */
export class DiskRegistration<T> {
  readonly #self: NodeId;
  readonly #others: readonly NodeId[];
  readonly #membership: Membership<T>;
  readonly #isReplacement: boolean;
  readonly #known = new Map<NodeId, string>();
  readonly #acquainted = new Set<NodeId>();
  readonly #needed: number;
  #identity: string;
  #state: MemberState | undefined;

  constructor(options: {
    self: NodeId;
    members: readonly NodeId[];
    random: Random;
    membership: Membership<T>;
    replacement?: boolean;
  }) {
    const { self, members, random, membership, replacement = false } = options;
    this.#self = self;
    this.#others = members.filter((member) => member !== self);
    this.#membership = membership;
    this.#isReplacement = replacement;
    this.#needed = this.#others.length === 0 ? 0 : quorumSize(this.#others.length);
    this.#identity = newIdentity(random);
  }

  recoverIdentity(identity: string, standing: MemberState): void {
    this.#identity = identity;
    this.#state = standing;
  }

  recoverPeer(peer: NodeId, identity: string): void {
    this.#known.set(peer, identity);
  }

  /** Ends recovery. Throws `SynodError` `replaced` if the stored chain has replaced this disk. */
  recovered(hasBlocks = true): void {
    if (this.replaced) throw this.replaced;
    // A disk that was waiting to replace another, but has no blocks yet, counts as empty again if it restarts without
    // the option `replacement`.
    if (this.#state === 'replacement' && !this.#isReplacement && !hasBlocks) this.#state = undefined;
  }

  /** The random identity of this disk, as 16 hexadecimal digits. */
  get identity(): string {
    return this.#identity;
  }

  /** Whether this disk may vote and append entries: it has been admitted, and has not been replaced. */
  get ready(): boolean {
    return this.#state === 'established' && !this.#successor;
  }

  /**
   * Whether this disk is a replacement that has not yet appended the block which names it. Meanwhile it fetches the
   * chain, in which the entries under its server's name are those of a former disk.
   */
  get waits(): boolean {
    return this.#state === 'replacement' || (this.#isReplacement && this.#state !== 'established');
  }

  /** Whether this disk has ever been allowed to vote. */
  get wasAdmitted(): boolean {
    return this.#state === 'established';
  }

  /** See `Machine.clusterView`. */
  view(): ClusterView & { readonly admittedBy: readonly NodeId[] } {
    const members = [this.#self, ...this.#others];
    const role = this.wasAdmitted ? 'voter' : this.waits ? 'empty joiner' : 'empty founder';
    const vacant = this.since > 0 ? [] : this.#others.filter((id) => !this.#known.has(id) && !this.#membership.get(id));
    return { role, members, voters: members, vacant, admittedBy: [...this.#acquainted] };
  }

  get own(): OwnDisk {
    const { identity, waits } = this;
    return { identity, since: waits ? 0 : this.since, waits };
  }

  /**
   * The height of the last block that named this disk. The result is 0 if no block did or the disk has been replaced,
   * and infinity while `waits` is true.
   */
  get since(): number {
    if (this.waits) return Number.POSITIVE_INFINITY;
    const own = this.#membership.get(this.#self);
    return own?.disk === this.#identity ? own.height : 0;
  }

  /** The error that ends this server if a block has replaced its disk. */
  get replaced(): SynodError | undefined {
    const { height, disk, address } = this.#successor ?? {};
    return disk === undefined ? undefined : this.#replacedBy(`disk ${disk} at ${address}`, height!);
  }

  /** Whether a change gives this disk's place to another one. */
  isReplacedBy({ server, disk }: Change): boolean {
    return server === this.#self && disk !== this.#identity && this.#state === 'established';
  }

  /**
   * Checks the members of a snapshot. Throws `SynodError` `replaced` if a skipped block admitted this disk a second
   * time: another disk may have held the name in between, and its entries could not be told from those in this log.
   */
  skip(members: Snapshot['members']): void {
    const own = members.find(([server]) => server === this.#self)?.[1];
    if (!this.ready || own?.disk !== this.#identity || own.height <= this.since) return;
    throw new SynodError(
      'replaced',
      `${this.#self} was assigned its disk (${this.#identity}) again in block ${own.height}: another disk may have taken ` +
        'its place in between, so this one can no longer be used. Replace the server, with a new data directory.',
    );
  }

  /**
   * Whether to process a message. A disk that is not ready takes only introductions, a waiting replacement also follows
   * the chain, and a replaced disk takes nothing.
   */
  hears(from: NodeId, { type }: PaxosMessage<T>): boolean {
    if (this.replaced) {
      // `Learner.ended` sends this server a status, which arrives only once the replacement is durable. The server then
      // stops, and will refuse to restart. A message that it had sent to itself earlier can stop it before that write.
      if (from === this.#self) throw this.replaced;
      return false;
    }
    // This disk may be the successor of a lost one, so it stays out of the protocol until enough peers know it.
    if (this.ready || type === 'introduce' || type === 'acquainted') return true;
    return this.waits && (type === 'status' || type === 'commit' || type === 'blocks');
  }

  /**
   * Stores the identity in the first step on an empty disk. A disk that was never admitted becomes a waiting
   * replacement if the option `replacement` is set.
   */
  begin(effects: PaxosEffects<T>): void {
    const isFirst = this.#state === undefined;
    if (!isFirst && !(this.#isReplacement && this.#state === 'new')) return;
    this.#save(this.#isReplacement ? 'replacement' : this.#needed === 0 ? 'established' : 'new', effects);
  }

  /** Called after a committed change. Admits this disk if the change names it. */
  changed(effects: PaxosEffects<T>): void {
    const own = this.#membership.get(this.#self);
    if (own?.disk === this.#identity && this.#state !== 'established') this.#save('established', effects);
  }

  /**
   * Sends this disk's identity to those of `peers` that have not confirmed it since this process started. A waiting
   * replacement sends nothing.
   */
  introduce(peers: Iterable<NodeId>, effects: PaxosEffects<T>): void {
    if (this.waits) return;
    const strangers = [...peers].filter((peer) => this.#others.includes(peer) && !this.#acquainted.has(peer));
    effects.toAll(strangers, {
      type: 'introduce',
      ballot: noBallot,
      height: this.since,
      identity: this.#identity,
      established: this.#state === 'established',
    });
  }

  introduced(from: NodeId, message: Introduce, effects: PaxosEffects<T>): void {
    const member = this.#membership.get(from);
    let identity = member?.disk ?? this.#known.get(from);
    // The first disk that is recorded for a peer normally stays on record. But a new or replacement disk may have met
    // the wrong one first: S1 starts on an empty directory by mistake, S2 records that, and S1 returns on its admitted
    // disk. S2 must then correct its record, or its answer would stop S1.
    const isLate = this.#state === 'new' || this.since > 0;
    const isOverruled = !member && message.established && isLate && identity !== message.identity;
    if (identity === undefined || isOverruled) {
      // A replacement does not know which disks its predecessor knew, so it cannot vouch for one that was never
      // admitted.
      if (this.since > 0 && !message.established) return;
      identity = message.identity;
      this.#known.set(from, identity);
      effects.put(paxosKeys.peer(from), { kind: 'peer', identity });
    }
    const height = member?.height ?? 0;
    effects.to(from, { type: 'acquainted', ballot: message.ballot, height, identity });
  }

  acquainted(
    from: NodeId,
    { height, identity }: Acquainted,
    effects: PaxosEffects<T>,
    unproven: readonly NodeId[] = [],
  ): void {
    if (identity !== this.#identity) {
      if (height < this.since) return; // the peer does not know of the replacement yet
      // Ignore an outdated answer from a peer with an empty disk. Such a peer corrects its record as soon as an
      // admitted disk introduces itself, so this answer was meant for an empty disk that ran under this server's name
      // before.
      if (this.wasAdmitted && height === 0 && unproven.includes(from)) return;
      if (this.#state === 'established' && height > 0) throw this.#replacedBy(`disk ${identity}`, height);
      throw new SynodError(
        'disk_lost',
        `${this.#self} starts with a disk that ${from} does not know (${from} remembers another one): ` +
          `its promises and sequence numbers are lost, so it cannot rejoin the cluster. Mount its data directory as it was when it last ran (not an older backup), or replace the server (synod cluster replace). If a majority of the disks is lost, use synod recover or synod restore. ${ifNeverServed}`,
      );
    }
    this.#acquainted.add(from);
    if (this.#state !== 'new') return;
    for (const peer of unproven) this.#acquainted.delete(peer); // these peers must confirm again
    if (height > 0) return this.#save('replacement', effects);
    if (this.#acquainted.size >= this.#needed) this.#save('established', effects);
  }

  /** The member that has replaced this disk, if any. */
  get #successor(): Member | undefined {
    const own = this.#membership.get(this.#self);
    return this.#state === 'established' && own && own.disk !== this.#identity ? own : undefined;
  }

  #replacedBy(successor: string, height: number): SynodError {
    return new SynodError(
      'replaced',
      `${this.#self} was replaced in block ${height} by ${successor}: this disk (${this.#identity}) is no longer a member, ` +
        'and data stored only on it is lost',
    );
  }

  #save(standing: MemberState, effects: PaxosEffects<T>): void {
    invariant(!this.wasAdmitted, 'an admitted disk never changes its state');
    this.#state = standing;
    effects.put(paxosKeys.identity, { kind: 'identity', identity: this.#identity, standing });
  }
}

/** 64 random bits as 16 hexadecimal digits. */
export function newIdentity(random: Random): string {
  const half = () =>
    Math.floor(random() * 2 ** 32)
      .toString(16)
      .padStart(8, '0');
  return half() + half();
}
