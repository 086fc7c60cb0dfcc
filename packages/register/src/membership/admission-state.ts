// Decides whether this disk may take part in quorums, and which disks of its peers may. Two majorities are only sure to
// share a write if no node answers from a disk that has forgotten it. `membership.ts` describes how a new disk gets
// admitted.
//
// Terms used here:
//
// - A *peer* is a node that shares a replica set with this one. A *group* is all nodes that such sharing connects.
// - A peer *confirms* a disk by answering that it has stored the disk's identity, which is then *on record*.
// - A *founder* is an initial member. A disk *has a history* once it is tied to a cluster id.
// - A *layout* says which nodes hold and write which keys. A node *has* one, or is *under* one, only after the first
//   change of layout. A replica set is *sealed* while a change moves keys to it (see `layout/layout-keeper.ts`).
// - The *mark* is the configuration id, which changes with every replacement and every stage of a layout.
// - The *hello* is the handshake of a link.
import { compareNatural, quorumSize } from '@synod/kernel';
import type { Admission, ClusterView, Machine, NodeId, Protocol, SynodError } from '@synod/kernel';
import { notReady } from '../checks.js';
import { groupsOf, type Group } from '../layout/groups.js';
import { nodesIn, setsIn, type Layout } from '../layout/layout.js';
import type { RegisterStatus } from '../protocol.js';
import { replicasOf, type ReplicaSet } from '../replica-set.js';
import type { MemberState } from '../replica/records.js';
import type { Registers } from '../replica/registers.js';
import type { ConfigId, Configuration } from './configuration.js';
import type { DiskRegistration } from './disk-registration.js';
import type { Incarnation } from './incarnation.js';
import type { MembershipOptions } from './membership-options.js';

export type ClusterIdSource = Parameters<NonNullable<Machine<Protocol>['useIdSource']>>[0];

/**
 * This node's state of admission, and what follows from it: which replica sets the node may serve, what it states in a
 * handshake, and which disks of peers it counts. This class sends and stores nothing. `Membership` changes its state.
 *
 * Every decision rests on one rule: **a fact counts only when a majority of each affected replica set knows it.**
 *
 * - A disk serves a set only when a majority of that set knows the disk. An initial member waits for all other
 *   replicas.
 * - A replacement ends only when a majority of each of the node's sets, or the only peer in a set of two, has supplied
 *   copies, and so knows of it.
 * - A layout is chosen and opened only by a majority of each set. Some node in it therefore knows of each finished
 *   replacement and of each earlier choice, and the layout is passed on together with those replacements.
 * - A node without keys is in no set, so no read or write depends on it. It is always ready and takes no cluster id.
 *   Its vote on a layout counts for no set, and a replacement of it does not end while it has no keys.
 *
 * The disk that counts for a node is the one that its latest replacement names. Without one, it is the one that the layout
 * names, or that all peers have confirmed at the bootstrap. Every other disk must become a replacement before it serves.
 *
 * | state | stored as | serves | supplies pages | states in its hello |
 * | --- | --- | --- | --- | --- |
 * | founder | `member` | sets whose other replicas have all confirmed it | if all other shared peers have confirmed it | who has confirmed it |
 * | without a cluster id | `member`, with a layout that no peer has sent | nothing | no | the same as a founder or a named disk |
 * | named | `member`, and the layout names it | all its sets | yes | who has confirmed it, and that it needs no confirmation |
 * | replacement | `member`, after `copying` | all its sets | yes | nothing: the mark names it |
 * | lost | `lost` | nothing | no | nothing |
 * | waiting | `waiting` | nothing | no | nothing |
 * | copying | `copying` | nothing | no | nothing |
 *
 * A *page* is a batch of registers for a node that is copying them. The *shared peers* are those peers of this node
 * that the request for the page lists (see `Refill.supply`).
 *
 * No disk serves a set that is sealed. A disk that serves counts a peer's reply only under its own mark, and only if
 * `counts` accepts the peer's disk. A confirmation counts in every state but `waiting`, unless it names another sender
 * than the disk on record. A `copying` disk takes the pages that answer its requests, whichever disk of the peer sends
 * them.
 *
 * Releases up to 0.4.0 admitted a recovered disk by confirmations alone. Such a disk counts as a founder, and `isHealed`,
 * `isSuperseded` and `counts` keep its predecessors out.
 */
export class AdmissionState {
  state: MemberState;
  /** Whether this disk took a lost disk's place under a release up to 0.4.0, which stored no replacement for that. */
  isHealed = false;
  /** Whether the current layout lists this node with this disk's identity. */
  isNamed = false;
  /** The peers. Under a layout, these are the nodes that share a replica set with this one. */
  others: readonly NodeId[];
  /** The replicas of each set that this node belongs to; undefined if it is not known which sets there are. */
  ownSets: readonly (readonly NodeId[])[] | undefined;
  /** Tells whether this disk can get a cluster id yet. The kernel's loop sets it, so it is undefined without a loop. */
  idSource: ClusterIdSource | undefined;
  /** The nodes that shared keys connect with this one. Undefined without the option `layouts` or a stored layout. */
  #group: Group | undefined;
  readonly #options: MembershipOptions;
  readonly #self: NodeId;
  readonly #identity: Incarnation;
  readonly #registers: Registers;
  readonly #configuration: Configuration;
  readonly #registration: DiskRegistration;

  constructor(options: MembershipOptions, others: readonly NodeId[], registration: DiskRegistration) {
    const { self } = options;
    this.state = options.standing;
    this.others = others;
    this.ownSets = options.replicaSets?.map(replicasOf).filter((replicas) => replicas.includes(self));
    if (options.layouts) this.#group = groupsOf(options.layouts.first).get(self) ?? new Set();
    this.#options = options;
    this.#self = self;
    this.#identity = options.identity;
    this.#registers = options.registers;
    this.#configuration = options.configuration;
    this.#registration = registration;
  }

  /**
   * Derives this node's replica sets, peers and group from a layout. While the layout is sealed, the sets of the
   * previous one count as well. Returns this node and its peers, in natural order.
   */
  setLayout(layout: Layout): NodeId[] {
    const self = this.#self;
    const sets = setsIn(layout, layout.previous).map(replicasOf);
    const ownSets = sets.filter((set) => set.includes(self));
    const distinct = new Map(ownSets.map((set) => [set.join('\n'), set]));
    const members = [...new Set([self, ...ownSets.flat()])].sort(compareNatural);
    this.ownSets = [...distinct.values()];
    this.others = members.filter((member) => member !== self);
    this.#group = groupsOf(layout).get(self) ?? new Set();
    this.isNamed = layout.nodes.some(({ id, disk }) => id === self && disk === this.#identity);
    return members;
  }

  get mark(): ConfigId {
    return this.#configuration.mark;
  }

  get layoutNumber(): number {
    return this.#configuration.layoutNumber;
  }

  isPeer(node: NodeId): boolean {
    return node === this.#self || this.others.includes(node);
  }

  isInGroup(node: NodeId): boolean {
    return this.#group?.has(node) ?? true;
  }

  /** Whether this node is a replica of any key, counting the keys that a sealed layout is still moving away from it. */
  get hasKeys(): boolean {
    return this.ownSets?.length !== 0;
  }

  /** For each replica set of this node, the other nodes in it. If the sets are unknown, all peers count as one set. */
  get otherReplicas(): readonly (readonly NodeId[])[] {
    return this.ownSets?.map((replicas) => replicas.filter((node) => node !== this.#self)) ?? [this.others];
  }

  /** The disk of a node, as far as this one knows. */
  diskOf(node: NodeId): Incarnation | undefined {
    return node === this.#self ? this.#identity : this.#registration.identityOf(node);
  }

  /** Whether the latest replacement of this node names this disk. */
  get isReplacement(): boolean {
    return this.#configuration.of(this.#self)?.disk === this.#identity;
  }

  /**
   * Whether this disk was admitted as the successor of a lost or replaced one. Unfinished writes of the former disk may
   * still be on a minority or in flight, with timestamps that this disk has never seen.
   */
  get hadAnother(): boolean {
    return this.isReplacement || this.isHealed;
  }

  /** Whether this disk is a `member` and, if it has a layout, has also got the cluster id. */
  get isAdmitted(): boolean {
    const { layout, isInHistory } = this.#configuration;
    return this.state === 'member' && (!layout || isInHistory);
  }

  /**
   * Whether all these nodes accept this disk as this node's. An initial member needs a confirmation from each. A disk
   * that a replacement or the layout names needs none: every node with the same configuration id knows it, and no other
   * node forms a quorum with it.
   */
  isKnownTo(nodes: readonly NodeId[]): boolean {
    if (this.#configuration.of(this.#self)) return this.isReplacement;
    return this.isNamed || this.#registration.isKnownTo(nodes);
  }

  /**
   * Whether this disk is admitted and known to the other replicas of all its sets. A node without keys is always ready.
   */
  get isReady(): boolean {
    if (!this.hasKeys) return true;
    return this.isAdmitted && this.otherReplicas.every((others) => this.isKnownTo(others));
  }

  /** Whether this node may answer requests for the registers of this set, and coordinate operations on them. */
  mayServe(set: ReplicaSet): boolean {
    // A disk must have a cluster id before it serves. Normally it gets one with the confirmations of the set's other
    // replicas. If this node is the only replica, there are none to wait for, so the id is checked directly.
    if (set.others.length === 0 && this.#group && !this.hasHistory) return false;
    return this.isAdmitted && !set.isSealed && this.isKnownTo(set.others);
  }

  /** The error for operations while this node may not serve the set. */
  validate(set: ReplicaSet): SynodError | undefined {
    return this.mayServe(set) ? undefined : notReady(this.#options, set, this.state);
  }

  /**
   * The statement that this disk makes in a link's handshake: its identity, the peers that have confirmed it (`by`),
   * and the nodes with which a layout may let it serve unconfirmed (`namedTo`). Undefined for a disk that is not a
   * member, and for a replacement, which the configuration id in each request already identifies.
   */
  get admission(): Admission | undefined {
    if (this.state !== 'member' || this.isReplacement) return undefined;
    const all = nodesIn(this.#configuration.layout, this.#options.layouts?.first).map(({ id }) => id);
    const namedTo = all.filter((node) => node !== this.#self && (this.isNamed || !this.isPeer(node)));
    let admission: Admission = { identity: this.#identity, by: this.#registration.knownTo };
    if (namedTo.length > 0) admission = { ...admission, namedTo };
    // This disk may have been superseded and then recovered, and an outdated disk of a peer may know only that it was
    // superseded. Naming the peers' disks lets such a peer see that it may be outdated itself (see `isSuperseded`).
    if (this.isHealed) admission = { ...admission, peerDisks: this.#peerDisks };
    return admission;
  }

  get #peerDisks(): ReadonlyMap<NodeId, Incarnation> {
    return new Map(this.#registration.peers.map(({ node, identity }) => [node, identity]));
  }

  /**
   * Whether this disk must meet more nodes of its group before it can get a cluster id. The rule is in the kernel's
   * `group-bootstrap.ts`. While this is true, the node ignores all messages except introductions, because any other
   * could tie it to a cluster. It is false while the node handles a message from a sender that has a cluster id.
   */
  get awaitsGroup(): boolean {
    return this.idSource?.isIdAvailable() === false;
  }

  /**
   * Whether this disk is tied to a cluster, and so needs a cluster id (see `Machine.hasHistory`). For an initial member
   * this becomes true as its peers confirm it.
   */
  get hasHistory(): boolean {
    if (this.#configuration.layout) return this.#configuration.isInHistory;
    if (!this.hasKeys) return false;
    if (this.#configuration.replacements.length > 0) return true;
    if (this.state !== 'member') return this.state === 'lost' && this.#registers.size > 0;
    const confirmations = this.#registration.knownTo.length;
    // Apart from the case below, an empty disk needs the confirmations of all peers. A disk that was restored from a
    // backup already has cells, and needs only enough peers to make a majority with it.
    const needed = this.#registers.size > 0 ? quorumSize(this.others.length + 1) - 1 : this.others.length;
    if (confirmations >= needed) return true;
    // If the group is known, it is enough that one replica set has fully confirmed this disk. Confirmations are ignored
    // until a cluster id is available (`awaitsGroup`), so the disk can take that id here.
    if (!this.#group || confirmations === 0) return false;
    return this.otherReplicas.some((others) => this.#registration.isKnownTo(others));
  }

  /**
   * Whether this node may accept the operator's command to replace a peer. Storing a replacement ties a disk to a
   * cluster id, so a disk without one must first be confirmed by enough peers. Otherwise an empty disk that stands in
   * for a lost one would bootstrap a cluster of its own.
   */
  get mayReplace(): boolean {
    if (this.state !== 'member') return false;
    if (this.hasHistory) return true;
    if (this.idSource?.isIdAvailable(true) === false) return false;
    const forMajority = quorumSize(this.others.length + 1) - 1;
    const withoutReplacedNode = this.others.length - 1;
    return this.#registration.knownTo.length >= Math.min(forMajority, withoutReplacedNode);
  }

  /**
   * Whether this node records the first disk that a peer introduces, and so takes the peer for an initial member. That
   * ends with the first change of layout, after which a peer without a disk on record gets no confirmation. Such a peer
   * becomes `lost`, and must ask for a replacement and copy its data (see `membership.ts`).
   */
  get recordsFounders(): boolean {
    if (this.#configuration.layout) return false;
    // A disk that has the cluster id but has yet to copy lacks its former disk's records of the peers. It could take a
    // peer's empty disk for that peer's first one, and so admit it without data.
    return this.state === 'member' || !this.hasHistory;
  }

  /** See `Machine.clusterView`. */
  view(): ClusterView & { readonly admittedBy: readonly NodeId[] } {
    const members = [this.#self, ...this.others];
    const vacant = this.others.filter((node) => this.diskOf(node) === undefined);
    const { layout = this.#options.layouts?.first } = this.#configuration;
    const listed = nodesIn(layout, layout?.previous).map(({ id }) => id);
    // Under a layout the bootstrap is over, and a disk takes its id from the node that sends it the layout.
    const group = this.#configuration.layout || !this.hasKeys ? undefined : this.#group;
    return {
      role: this.#role,
      members,
      voters: members,
      listed,
      group,
      vacant,
      admittedBy: this.#registration.knownTo,
    };
  }

  /** Whether this disk takes itself for an initial member, and has no cluster id yet. */
  get isBootstrapping(): boolean {
    return this.state === 'member' && !this.hasHistory && !this.#configuration.layout && this.hasKeys;
  }

  /**
   * Whether this node is bootstrapping, and must distrust a configuration from this disk of a peer. It trusts only a
   * disk that it has on record and that has confirmed it, so that a disk left over from an earlier cluster cannot draw
   * it into that cluster. A peer of release 0.4.0 or earlier does not name its disk, so only its confirmation is
   * checked.
   */
  isStranger(peer: NodeId, disk: Incarnation | undefined): boolean {
    const isOtherDisk = disk !== undefined && disk !== this.diskOf(peer);
    return this.isBootstrapping && (isOtherDisk || !this.#registration.isKnownTo([peer]));
  }

  /**
   * Whether a peer's disk must be refused permanently, because this node admitted a successor under a release up to
   * 0.4.0. `knownAs` is the disk that the peer has on record for this node.
   */
  isSuperseded(peer: NodeId, identity: Incarnation, knownAs?: Incarnation): boolean {
    // The peer has another disk on record for this node, so this disk may be the outdated one. The peer is therefore
    // not refused, and `counts` decides whether it takes part in quorums.
    if (knownAs !== undefined && knownAs !== this.#identity) return false;
    return !this.#configuration.of(peer) && this.#registration.hasSuperseded(peer, identity);
  }

  /**
   * Whether a peer's reads, writes and replies are accepted. `claimed` is the disk that the peer named in its
   * handshake. If another disk is on record, this node cannot tell whether the peer or the record is out of date, so it
   * keeps the link but ignores those messages.
   */
  counts(peer: NodeId, claimed: Incarnation | undefined): boolean {
    // A replaced peer needs no check here, because the configuration id in each request already shuts out its former
    // disk.
    if (claimed === undefined || this.#configuration.of(peer)) return true;
    return claimed === (this.#registration.identityOf(peer) ?? claimed);
  }

  get status(): Omit<RegisterStatus, 'cells' | 'active'> {
    return {
      node: this.#self,
      incarnation: this.#options.incarnation,
      identity: this.#identity,
      standing: this.state,
      ready: this.isReady,
      replacements: this.#configuration.moves,
      peers: this.#registration.status,
    };
  }

  get #role(): ClusterView['role'] {
    const isEmpty = !this.hasHistory && this.#registers.size === 0;
    if (!isEmpty) return this.state === 'member' ? 'voter' : 'other';
    const isJoining = this.state === 'waiting' || this.#configuration.layout !== undefined;
    return isJoining ? 'empty joiner' : 'empty founder';
  }
}
