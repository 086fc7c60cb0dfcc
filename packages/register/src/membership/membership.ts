import { compareNatural, quorumSize, SynodError } from '@synod/kernel';
import type { Admission, ClusterView, Effects, NodeId, OperationId, Time } from '@synod/kernel';
import { notReady, replaced } from '../checks.js';
import { DiskRegistration } from './disk-registration.js';
import { copiesNeeded } from './copies-needed.js';
import { admissionsIn, initialConfigId, type ConfigId, type Configuration, type Replacement } from './configuration.js';
import type { Incarnation } from './incarnation.js';
import { nodesIn, numberOf, setsIn, type Layout } from '../layout/layout.js';
import type { MembershipOptions } from './membership-options.js';
import type { Acquainted, ConfigurationMessage, Copy, Introduce, Page } from '../messages.js';
import type { RegisterProtocol, RegisterStatus, ReplaceCommand } from '../protocol.js';
import { registerKeys, type MemberState } from '../replica/records.js';
import { pageFor, Recovery } from './recovery.js';
import type { Registers } from '../replica/registers.js';
import { Replacements } from './replacements.js';
import { replicasOf, type ReplicaSet } from '../replica-set.js';

/**
 * Tracks whether this node is ready, and what it must do first: become known to its peers, and copy what it lost or
 * what the disk that it replaces held.
 */
export class Membership {
  readonly registration: DiskRegistration;
  readonly #options: MembershipOptions;
  readonly #self: NodeId;
  readonly #identity: Incarnation;
  readonly #registers: Registers;
  readonly #configuration: Configuration;
  readonly #replacements: Replacements;
  #others: readonly NodeId[];
  /** The replicas of each set that this node belongs to; undefined if it is not known which sets there are. */
  #ownSets: readonly (readonly NodeId[])[] | undefined;
  #recovery: Recovery;
  #state: MemberState;
  #isHealed = false;
  /** The layout names this disk. */
  #isNamed = false;
  #introducedAt: Time = Number.NEGATIVE_INFINITY;

  constructor(options: MembershipOptions) {
    const { self, members, timing, identity } = options;
    this.#options = options;
    this.#self = self;
    this.#others = members.filter((member) => member !== self);
    this.#ownSets = options.replicaSets?.map(replicasOf).filter((replicas) => replicas.includes(self));
    this.#identity = identity;
    this.#state = options.standing;
    this.#registers = options.registers;
    this.#configuration = options.configuration;
    this.registration = new DiskRegistration(this.#others, identity);
    this.#replacements = new Replacements({ ...options, others: this.#others });
    this.#recovery = new Recovery({ ...options, resendMs: timing.resendMs });
  }

  /** While a layout is sealed, the node belongs to its former sets as well. */
  setLayout(layout: Layout): void {
    const self = this.#self;
    const sets = setsIn(layout, layout.previous).map(replicasOf);
    this.#ownSets = [...new Map(sets.filter((set) => set.includes(self)).map((set) => [set.join('\n'), set])).values()];
    const members = [...new Set([self, ...this.#ownSets.flat()])].sort(compareNatural);
    this.#others = this.#replacements.others = members.filter((member) => member !== self);
    this.#isNamed = layout.nodes.some(({ id, disk }) => id === self && disk === this.#identity);
    this.registration.setOthers(this.#others);
    this.#recovery = new Recovery({ ...this.#options, members, resendMs: this.#options.timing.resendMs });
  }

  /** Stores what follows from the layout that was set. A node that has waited for it becomes a member. */
  meetLayout(layout: Layout, linked: ReadonlySet<NodeId>, effects: Effects<RegisterProtocol>): void {
    this.registration.meet(nodesIn(layout, layout.previous), linked, effects);
    const admissions = admissionsIn(layout);
    const isNews = ({ node, version }: Replacement): boolean => version > (this.#configuration.of(node)?.version ?? 0);
    this.#take(admissions.filter(isNews), effects);
    this.registration.renew(this.#configuration.replacements, this.#otherReplicas, effects);
    if (this.#state === 'waiting' && (this.#isNamed || !this.#options.replacement)) this.#enter('member', effects);
    this.#endIfComplete(effects);
  }

  readonly isPeer = (node: NodeId): boolean => node === this.#self || this.#others.includes(node);

  /** A founder follows only peers that have recorded it, so that an old disk cannot draw it into another history. */
  isStranger(peer: NodeId): boolean {
    const isFounder = this.#state === 'member' && !this.hasHistory && !this.#configuration.layout;
    return isFounder && !this.registration.isKnownTo([peer]);
  }

  /** Whether it may serve all its sets. */
  get isReady(): boolean {
    return this.#isAdmitted && this.#otherReplicas.every((others) => this.#isKnownTo(others));
  }

  recoverReplacement(replacement: Replacement): void {
    this.#replacements.recover(replacement);
  }

  recoverHealed(): void {
    this.#isHealed = true;
  }

  /** Ends recovery, and reports the disk and the replacements, which the links need before they start. */
  recovered(): void {
    this.#reportDisk();
    this.#replacements.announce();
  }

  /** The first effects of an incarnation: nothing is sent before its incarnation is durable. */
  begin(effects: Effects<RegisterProtocol>): void {
    this.save(effects);
    this.registration.renew(this.#configuration.replacements, this.#otherReplicas, effects);
  }

  get mark(): ConfigId {
    return this.#configuration.mark;
  }

  /** This disk was given to the node in place of another one. */
  get isReplacement(): boolean {
    return this.#configuration.of(this.#self) !== undefined;
  }

  /** The node had another disk before this one. What it issued there may surface at any time. */
  get hadAnother(): boolean {
    return this.isReplacement || this.#isHealed;
  }

  /** Whether this node may answer questions about registers of this set, and ask its own. */
  mayServe(set: ReplicaSet): boolean {
    return this.#isAdmitted && !set.isSealed && this.#isKnownTo(set.others);
  }

  /**
   * What this disk claims in its hello. A replacement claims nothing, because the mark says which disk counts. A layout that
   * names this disk lets it serve without an introduction, so it also claims towards all nodes that a layout may admit it to.
   */
  get admission(): Admission | undefined {
    if (this.#state !== 'member' || this.isReplacement) return undefined;
    const all = nodesIn(this.#configuration.layout, this.#options.layouts?.first).map(({ id }) => id);
    const namedTo = all.filter((node) => node !== this.#self && (this.#isNamed || !this.isPeer(node)));
    const admission = { identity: this.#identity, by: this.registration.knownTo };
    return namedTo.length > 0 ? { ...admission, namedTo } : admission;
  }

  /** See `Machine.hasHistory`. Replica sets need not overlap, so a founder must be known to a majority of all nodes. */
  get hasHistory(): boolean {
    if (this.#configuration.layout) return this.#configuration.isInHistory;
    if (this.#configuration.replacements.length > 0) return true;
    if (this.#state !== 'member') return this.#state === 'lost' && this.#registers.size > 0;
    const needed = this.#registers.size > 0 ? quorumSize(this.#others.length + 1) - 1 : this.#others.length;
    return this.registration.knownTo.length >= needed;
  }

  /** See `Machine.clusterView`. */
  view(): ClusterView & { readonly admittedBy: readonly NodeId[] } {
    const members = [this.#self, ...this.#others];
    const empty = this.#state === 'waiting' || this.#configuration.layout ? 'empty joiner' : 'empty founder';
    const role = !this.hasHistory && this.#registers.size === 0 ? empty : this.#state === 'member' ? 'voter' : 'other';
    const vacant = this.#others.filter((node) => this.diskOf(node) === undefined);
    return { role, members, voters: members, vacant, admittedBy: this.registration.knownTo };
  }

  /** Whether the disk of a peer must be refused for good. */
  isSuperseded(peer: NodeId, identity: Incarnation): boolean {
    return !this.#configuration.of(peer) && this.registration.hasSuperseded(peer, identity);
  }

  /**
   * Whether a peer that claims this admitted disk may be part of a quorum. A node that never met a superseded disk cannot tell
   * which of the two of them is out of date, so it does not refuse that disk, but it does not count it either.
   */
  counts(peer: NodeId, claimed: Incarnation | undefined): boolean {
    if (claimed === undefined || this.#configuration.of(peer)) return true;
    return claimed === (this.registration.identityOf(peer) ?? claimed);
  }

  /** The disk of a node, as far as this one knows. */
  diskOf(node: NodeId): Incarnation | undefined {
    return node === this.#self ? this.#identity : this.registration.identityOf(node);
  }

  /** The error for operations while this node may not serve the set. */
  validate(set: ReplicaSet): SynodError | undefined {
    return this.mayServe(set) ? undefined : notReady(this.#options, set, this.#state);
  }

  /**
   * Whether a request comes from the same configuration, so that the reply means what the sender expects. If not, it
   * sends the known replacements to the sender, so that the node that is behind catches up.
   */
  agrees(from: NodeId, mark: ConfigId, effects: Effects<RegisterProtocol>): boolean {
    if (mark === this.#configuration.mark) return true;
    if (from !== this.#self) this.#replacements.sendTo(from, effects);
    return false;
  }

  get isIdle(): boolean {
    if (this.#state !== 'member') return false;
    return !this.registration.isIncomplete && this.#replacements.isIdle;
  }

  link(peer: NodeId, up: boolean, effects: Effects<RegisterProtocol>): void {
    this.registration.link(peer, up);
    if (!this.registration.linked.has(peer)) return;
    this.#recovery.linked(peer);
    if (this.#state !== 'waiting') this.registration.introduceTo(peer, effects);
    if (this.mark !== initialConfigId) this.#replacements.sendTo(peer, effects);
  }

  tick(effects: Effects<RegisterProtocol>, now: Time): void {
    const { linked } = this.registration;
    if (now - this.#introducedAt >= this.#options.timing.resendMs) {
      this.#introducedAt = now;
      if (this.#state === 'waiting') for (const peer of linked) this.#replacements.sendTo(peer, effects);
      else this.registration.introduce(effects);
    }
    if (this.#isCopying) this.#recovery.ask(linked, effects, now);
    this.#replacements.tick(linked, effects, now);
  }

  introduced(from: NodeId, message: Introduce, effects: Effects<RegisterProtocol>): void {
    // It does not know whom its former disk knew, and must not let empty disks into a history that it has yet to copy.
    const cannotKnow = (this.#state === 'lost' || this.#state === 'waiting') && this.hasHistory;
    if (cannotKnow && !this.#isNewerThanLayout && this.diskOf(from) === undefined) return;
    this.registration.introduced(from, message, effects);
  }

  /**
   * A peer that knows the disk which this one replaces has not heard of that yet. One that waits to replace has introduced
   * itself to nobody: such an answer was for the disk before.
   */
  acquainted(from: NodeId, message: Acquainted, effects: Effects<RegisterProtocol>): void {
    if (this.#state === 'waiting') return;
    if (message.identity !== this.#identity && this.isReplacement) return this.#replacements.sendTo(from, effects);
    const wasKnown = this.registration.isKnownTo([from]);
    const isLost = this.registration.acquainted(from, message, effects);
    if (!wasKnown && !isLost) this.#recovery.linked(from); // its pages count from now on
    if (isLost && this.#state === 'member') this.#enter('lost', effects);
    this.#endIfComplete(effects);
  }

  /** Answers unless something of this node's own may be lost, known already or still to be found out. */
  copy(from: NodeId, copy: Copy, effects: Effects<RegisterProtocol>): void {
    const { mark, members } = copy;
    const common = this.#others.filter((node) => node !== from && members.includes(node));
    if (!this.agrees(from, mark, effects)) return;
    // Two disks that are both newer than the layout have lost nothing, and must not wait for each other.
    const areBothNewer = !copy.onlySealed && this.#outdatedDiskOf(from) !== undefined;
    if (!areBothNewer && (!this.#isAdmitted || !this.#isKnownTo(common))) return;
    effects.to(from, pageFor(from, copy, this.#options, this.registration.peers));
  }

  paged(from: NodeId, received: Page, effects: Effects<RegisterProtocol>, now: Time): void {
    const peers = received.peers.filter(({ node, identity }) => identity !== this.#outdatedDiskOf(node));
    const page = { ...received, peers };
    if (!this.#isCopying || !this.#recovery.answered(from, page)) return;
    if (this.#state === 'lost' && !this.#isAdmittedBy(from, page, effects)) return;
    this.#recovery.paged(from, page, effects, now);
    this.registration.learn(from, page.identity, effects);
    this.registration.learnFrom(page.peers, effects);
    this.#registers.adoptAll(page.cells, effects);
    this.#endIfComplete(effects);
  }

  /** Returns whether quorums are of other disks now. */
  configured(from: NodeId, { replacements }: ConfigurationMessage, effects: Effects<RegisterProtocol>): boolean {
    if (this.isStranger(from) && !replacements.some(({ node }) => node === this.#self)) return false;
    const isNews = this.#take(replacements, effects);
    if (this.#configuration.exceeds(replacements)) this.#replacements.sendTo(from, effects);
    return isNews;
  }

  /** Returns whether quorums are of other disks now. */
  replace(id: OperationId, command: ReplaceCommand, effects: Effects<RegisterProtocol>, now: Time): boolean {
    if (this.#state !== 'member') {
      const error = new SynodError('not_ready', `${this.#self} is not ready yet: send the request to another node`);
      effects.answer(id, { type: 'error', error });
      return false;
    }
    const replacement = this.#replacements.begin(id, command, (node) => this.diskOf(node), effects, now);
    return replacement !== undefined && this.#take([replacement], effects);
  }

  get status(): Omit<RegisterStatus, 'cells' | 'active'> {
    return {
      node: this.#self,
      incarnation: this.#options.incarnation,
      identity: this.#identity,
      standing: this.#state,
      ready: this.isReady,
      replacements: this.#configuration.replacements,
      peers: this.registration.status,
    };
  }

  get #isAdmitted(): boolean {
    const { layout, isInHistory } = this.#configuration;
    return this.#state === 'member' && (!layout || isInHistory);
  }

  /** With whom this node serves registers: the others of each replica set. */
  get #otherReplicas(): readonly (readonly NodeId[])[] {
    return this.#ownSets?.map((replicas) => replicas.filter((node) => node !== this.#self)) ?? [this.#others];
  }

  get #isCopying(): boolean {
    return this.#state === 'lost' || this.#state === 'copying';
  }

  /**
   * A proposal may be chosen long after it was made, and then names disks that were superseded meanwhile. New nodes take
   * their successors for lost. Whether this disk is such a successor, which its vote for the layout proves.
   */
  get #isNewerThanLayout(): boolean {
    const { layout } = this.#configuration;
    if (!layout || this.#state !== 'lost' || this.#isNamed) return false;
    const accepted = this.#options.vote.after(numberOf(layout) - 1).accepted?.layout;
    return accepted !== undefined && layout.nodes.every(({ disk }, i) => disk === accepted.nodes[i]?.disk);
  }

  /** The disk that the layout names for a peer, if this disk is newer than the layout and knows another one. */
  #outdatedDiskOf(peer: NodeId): Incarnation | undefined {
    if (!this.#isNewerThanLayout || peer === this.#self) return undefined;
    const named = this.#configuration.layout!.nodes.find(({ id }) => id === peer)?.disk;
    return named === this.diskOf(peer) ? undefined : named;
  }

  /** A disk that a configuration names is known to all who have that one, and nobody else counts what it says. */
  #isKnownTo(nodes: readonly NodeId[]): boolean {
    return this.isReplacement || this.#isNamed || this.registration.isKnownTo(nodes);
  }

  /** Throws `SynodError` `replaced` if it says that this disk is nobody's. */
  #take(replacements: readonly Replacement[], effects: Effects<RegisterProtocol>): boolean {
    const { mark } = this;
    const former = this.#configuration.of(this.#self);
    const changed = this.#replacements.take(replacements, effects);
    if (this.mark === mark) return false;
    this.registration.renew(changed, this.#otherReplicas, effects);
    const own = this.#configuration.of(this.#self);
    if (own && own.disk !== this.#identity && this.#state !== 'waiting') throw replaced(own, this.#identity);
    // Also one that was the node's before, and does not know what the others did without it.
    const isGivenThisDisk = own?.disk === this.#identity && own.version !== former?.version;
    if (!isGivenThisDisk) this.#recovery.begin();
    else if (this.#isAddedWith(own)) this.#enter('member', effects);
    else this.#enter('copying', effects);
    return true;
  }

  /** A node that a layout has added again takes the place of no disk that held its keys: the handover brings them. */
  #isAddedWith({ node, version, disk }: Replacement): boolean {
    const nodes = this.#configuration.layout?.nodes ?? [];
    return nodes.some((one) => one.id === node && one.version === version && one.disk === disk);
  }

  /**
   * A page counts only if its sender had admitted this disk before, and so had stopped counting the lost one. This disk asks for
   * that once all peers can send pages: until then the lost disk may come back, and may be needed.
   */
  #isAdmittedBy(from: NodeId, { peers }: Page, effects: Effects<RegisterProtocol>): boolean {
    const known = peers.find(({ node }) => node === this.#self)?.identity ?? this.#identity;
    if (known !== this.#identity) this.registration.knownAs(from, known, effects);
    this.registration.takeOver(this.#recovery.canCopyFromAll, effects);
    return known === this.#identity;
  }

  #enter(standing: MemberState, effects: Effects<RegisterProtocol>): void {
    this.registration.takeOver(false, effects);
    this.#state = standing;
    this.#reportDisk();
    this.#recovery.begin();
    this.save(effects);
  }

  #reportDisk(): void {
    const own = this.#configuration.of(this.#self);
    const since = own?.disk === this.#identity ? own.version : 0;
    this.#options.onDisk?.({ identity: this.#identity, since, waits: this.#state === 'waiting' });
  }

  /** Stores the node's own record. */
  save(effects: Effects<RegisterProtocol>): void {
    const { identity, incarnation, vote } = this.#options;
    const layouts = this.#configuration.storedWith(vote.stored);
    effects.put(registerKeys.node, { kind: 'node', identity, incarnation, standing: this.#state, ...layouts });
  }

  #endIfComplete(effects: Effects<RegisterProtocol>): void {
    if (this.#recovery.isDisputed) return this.#recovery.begin();
    if (this.#state === 'lost') {
      // A peer that still knows the former disk would find it lost again.
      if (this.#hasCopied(this.#others, this.#others.length) && this.registration.isKnownTo(this.#others)) {
        this.#isHealed = true;
        effects.put(registerKeys.healed, { kind: 'healed' });
        this.#endCopying(effects);
      }
    } else if (this.#state === 'copying' && this.#hasCopiedEnough) {
      this.#endCopying(effects);
      this.#take([{ ...this.#configuration.of(this.#self)!, done: true }], effects);
    }
  }

  /** The former disk has helped to choose no layout if a majority of the nodes has not even promised. */
  #endCopying(effects: Effects<RegisterProtocol>): void {
    const { layouts, vote } = this.#options;
    const nodes = (this.#configuration.layout ?? layouts?.first)?.nodes.map(({ id }) => id);
    const isSure = !nodes || (this.#hasCopied(nodes, copiesNeeded(nodes.length)) && !this.#recovery.isVoting);
    if (!isSure) vote.forget(this.#configuration.layoutNumber);
    // Under a sealed layout, its peers may not have had the keys that move yet.
    if (!this.#configuration.layout?.previous) this.#configuration.copiedLayout = this.#configuration.layoutNumber;
    this.#enter('member', effects);
  }

  get #hasCopiedEnough(): boolean {
    const sets = this.#ownSets;
    if (!sets) return this.#hasCopied(this.#others, this.#others.length);
    return sets.every((replicas) => this.#hasCopied(replicas, copiesNeeded(replicas.length)));
  }

  #hasCopied(nodes: readonly NodeId[], atLeast: number): boolean {
    return nodes.filter((node) => this.#recovery.copied.has(node)).length >= atLeast;
  }
}
