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
 * Where this node stands in its cluster, and what follows from that: what it may serve, what it claims, and which disks
 * it counts. It sends and stores nothing, and only `Membership` changes it.
 *
 * One rule says who must know what: **a majority of each replica set**. A disk serves a set only when a majority of it knows
 * that disk, and the first disk of a node even waits for all. A replacement ends only when a majority of each of its sets has
 * supplied copies, and so knows of it. A layout is chosen, and opened, only by a majority of each set, so it meets every such
 * replacement and every earlier vote, and it travels with those replacements. A node without keys is in no set, so nothing may
 * rest on it: it is always ready, it takes no cluster id, its vote is never enough, and its replacement does not end.
 *
 * The disk that counts for a node is the one that its latest replacement names. Without one, it is the one that the layout
 * names, or that all peers have confirmed at the founding. Every other disk must become a replacement before it serves.
 *
 * | state | stored as | serves | supplies pages | claims in its hello |
 * | --- | --- | --- | --- | --- |
 * | founder | `member` | sets whose other replicas have all confirmed it | if all other shared peers have confirmed it | who has confirmed it |
 * | outside the history | `member`, with a layout that no peer has sent | nothing | no | as a founder, or as named |
 * | named | `member`, and the layout names it | all its sets | yes | also that it may serve with all nodes |
 * | replacement | `member`, after `copying` | all its sets | yes | nothing: the mark names it |
 * | lost | `lost` | nothing | no | nothing |
 * | waiting | `waiting` | nothing | no | nothing |
 * | copying | `copying` | nothing | no | nothing |
 *
 * No state serves a set that is sealed. A state that serves counts a peer's vote only under its own mark, and only from the
 * disk that it has on record or that a replacement names. Every state but `waiting` counts a confirmation, and only from the
 * disk on record. `copying` counts all pages under its mark.
 *
 * Releases up to 0.4.0 admitted a recovered disk by confirmations alone. Such a disk counts as a founder, and `isHealed`,
 * `isSuperseded` and `counts` keep its predecessors out.
 */
export class Standing {
  state: MemberState;
  /** This disk has recovered under a release up to 0.4.0. */
  isHealed = false;
  /** The layout names this disk. */
  isNamed = false;
  /** The peers. Under a layout, these are the nodes that share a replica set with this one. */
  others: readonly NodeId[];
  /** The replicas of each set that this node belongs to; undefined if it is not known which sets there are. */
  ownSets: readonly (readonly NodeId[])[] | undefined;
  /** Undefined if no loop runs this machine. */
  idSource: ClusterIdSource | undefined;
  /** The nodes that shared keys connect with this one. Undefined if it is not known which sets there are. */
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

  /** Returns this node and its peers, in natural order. While a layout is sealed, its former sets count as well. */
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

  /** Whether it is a replica of any key, or was until a sealed layout. */
  get hasKeys(): boolean {
    return this.ownSets?.length !== 0;
  }

  /** With whom this node serves registers: the others of each replica set. */
  get otherReplicas(): readonly (readonly NodeId[])[] {
    return this.ownSets?.map((replicas) => replicas.filter((node) => node !== this.#self)) ?? [this.others];
  }

  /** The disk of a node, as far as this one knows. */
  diskOf(node: NodeId): Incarnation | undefined {
    return node === this.#self ? this.#identity : this.#registration.identityOf(node);
  }

  /** This disk was given to the node in place of another one. */
  get isReplacement(): boolean {
    return this.#configuration.of(this.#self)?.disk === this.#identity;
  }

  /** The node had another disk before this one. What it issued there may surface at any time. */
  get hadAnother(): boolean {
    return this.isReplacement || this.isHealed;
  }

  /** Whether this disk has nothing left to copy, and belongs to the history of its layout if it has one. */
  get isAdmitted(): boolean {
    const { layout, isInHistory } = this.#configuration;
    return this.state === 'member' && (!layout || isInHistory);
  }

  /** A disk that a configuration names is known to all who have that one, and nobody else counts what it says. */
  isKnownTo(nodes: readonly NodeId[]): boolean {
    if (this.#configuration.of(this.#self)) return this.isReplacement;
    return this.isNamed || this.#registration.isKnownTo(nodes);
  }

  /** Whether it may serve all its sets. */
  get isReady(): boolean {
    if (!this.hasKeys) return true;
    return this.isAdmitted && this.otherReplicas.every((others) => this.isKnownTo(others));
  }

  /** Whether this node may answer questions about registers of this set, and ask its own. */
  mayServe(set: ReplicaSet): boolean {
    // The confirmations of any other set bring a cluster id with them. This one needs none, and so must wait for the id itself.
    if (set.others.length === 0 && this.#group && !this.hasHistory) return false;
    return this.isAdmitted && !set.isSealed && this.isKnownTo(set.others);
  }

  /** The error for operations while this node may not serve the set. */
  validate(set: ReplicaSet): SynodError | undefined {
    return this.mayServe(set) ? undefined : notReady(this.#options, set, this.state);
  }

  /**
   * What this disk claims in its hello. A replacement claims nothing, because the mark says which disk counts. A layout that
   * names this disk lets it serve without an introduction, so it also claims towards all nodes that a layout may admit it to.
   */
  get admission(): Admission | undefined {
    if (this.state !== 'member' || this.isReplacement) return undefined;
    const all = nodesIn(this.#configuration.layout, this.#options.layouts?.first).map(({ id }) => id);
    const namedTo = all.filter((node) => node !== this.#self && (this.isNamed || !this.isPeer(node)));
    let admission: Admission = { identity: this.#identity, by: this.#registration.knownTo };
    if (namedTo.length > 0) admission = { ...admission, namedTo };
    // This disk may have been superseded before it recovered, and an outdated disk of a peer may remember only that.
    if (this.isHealed) admission = { ...admission, peerDisks: this.#peerDisks };
    return admission;
  }

  get #peerDisks(): ReadonlyMap<NodeId, Incarnation> {
    return new Map(this.#registration.peers.map(({ node, identity }) => [node, identity]));
  }

  /**
   * Whether this disk must wait for more of its group before anything may give it a history, and with that a cluster id.
   * Until then it only answers introductions. The rule is in the kernel's `group-bootstrap.ts`.
   */
  get awaitsGroup(): boolean {
    return this.idSource?.isIdAvailable() === false;
  }

  /** See `Machine.hasHistory`. An initial member has one before it serves any set. */
  get hasHistory(): boolean {
    if (this.#configuration.layout) return this.#configuration.isInHistory;
    if (!this.hasKeys) return false;
    if (this.#configuration.replacements.length > 0) return true;
    if (this.state !== 'member') return this.state === 'lost' && this.#registers.size > 0;
    const confirmations = this.#registration.knownTo.length;
    // A restored disk has cells before it has served, and takes its id as soon as a majority of its peers knows it.
    const needed = this.#registers.size > 0 ? quorumSize(this.others.length + 1) - 1 : this.others.length;
    if (confirmations >= needed) return true;
    // In a known group, a confirmation is accepted only once an id is available, so the first complete set may bring that id.
    if (!this.#group || confirmations === 0) return false;
    return this.otherReplicas.some((others) => this.#registration.isKnownTo(others));
  }

  /**
   * Whether this node may begin a replacement. That gives a history to a disk without one, so such a disk must first be
   * known to its peers. Otherwise the successor of a lost disk would found a cluster of its own.
   */
  get mayReplace(): boolean {
    if (this.state !== 'member') return false;
    if (this.hasHistory) return true;
    if (this.idSource?.isIdAvailable(true) === false) return false;
    const forMajority = quorumSize(this.others.length + 1) - 1;
    const withoutReplacedNode = this.others.length - 1;
    return this.#registration.knownTo.length >= Math.min(forMajority, withoutReplacedNode);
  }

  /** Whether this node records the first disk that a peer introduces. Under a layout, such a peer must claim its place. */
  get recordsFounders(): boolean {
    if (this.#configuration.layout) return false;
    // It does not know whom its former disk knew, and must not let empty disks into a history that it has yet to copy.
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
   * A founder follows only disks that have recorded it, so that an old disk cannot draw it into another history. A peer of
   * release 0.4.0 or earlier does not name its disk, and is believed.
   */
  isStranger(peer: NodeId, disk: Incarnation | undefined): boolean {
    const isOtherDisk = disk !== undefined && disk !== this.diskOf(peer);
    return this.isBootstrapping && (isOtherDisk || !this.#registration.isKnownTo([peer]));
  }

  /** Whether the disk of a peer must be refused for good. `knownAs` is the disk by which it knows this node. */
  isSuperseded(peer: NodeId, identity: Incarnation, knownAs?: Incarnation): boolean {
    // Each knows the other by another disk, so neither can tell which is out of date. See `counts`.
    if (knownAs !== undefined && knownAs !== this.#identity) return false;
    return !this.#configuration.of(peer) && this.#registration.hasSuperseded(peer, identity);
  }

  /**
   * Whether a peer that claims this admitted disk may be part of a quorum. A node that never met a superseded disk cannot tell
   * which of the two of them is out of date, so it does not refuse that disk, but it does not count it either.
   */
  counts(peer: NodeId, claimed: Incarnation | undefined): boolean {
    // For a peer that was replaced, the mark of each message says which disk counts.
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
