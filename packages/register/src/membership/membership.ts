import { quorumSize, SynodError } from '@synod/kernel';
import type { Admission, ClusterView, Effects, NodeId, OperationId, Time } from '@synod/kernel';
import { DiskRegistration } from './disk-registration.js';
import { copiesNeeded } from './copies-needed.js';
import { Configuration, initialConfigId, type ConfigId, type Replacement } from './configuration.js';
import type { Incarnation } from './incarnation.js';
import type { Acquainted, ConfigurationMessage, Copy, Introduce, Page, RequestId } from '../messages.js';
import type { Limits, RegisterOptions, Timing } from '../options.js';
import type { RegisterProtocol, RegisterStatus, ReplaceCommand } from '../protocol.js';
import { registerKeys, type MemberState } from '../replica/records.js';
import { Recovery } from './recovery.js';
import type { Registers } from '../replica/registers.js';
import { Replacements } from './replacements.js';
import { replicasOf, type ReplicaSet } from '../replica-set.js';

interface MembershipOptions extends Pick<
  RegisterOptions,
  'self' | 'members' | 'replicaSets' | 'onReplacements' | 'onDisk'
> {
  readonly incarnation: Incarnation;
  readonly identity: Incarnation;
  readonly standing: MemberState;
  readonly limits: Limits;
  readonly timing: Timing;
  readonly registers: Registers;
  readonly nextRequest: () => RequestId;
}

/**
 * Tracks whether this node is ready, and what it must do first: become known to its peers, and copy what it lost or
 * what the disk that it replaces held.
 */
export class Membership {
  readonly #self: NodeId;
  readonly #others: readonly NodeId[];
  readonly #incarnation: Incarnation;
  readonly #identity: Incarnation;
  readonly #limits: Limits;
  readonly #resendMs: number;
  readonly #registers: Registers;
  readonly #replicaSets: MembershipOptions['replicaSets'];
  readonly #onDisk: MembershipOptions['onDisk'];
  readonly registration: DiskRegistration;
  readonly #configuration = new Configuration();
  readonly #replacements: Replacements;
  readonly #recovery: Recovery;
  #state: MemberState;
  #isHealed = false;
  #introducedAt: Time = Number.NEGATIVE_INFINITY;

  constructor(options: MembershipOptions) {
    const { self, members, timing, identity } = options;
    this.#self = self;
    this.#others = members.filter((member) => member !== self);
    this.#incarnation = options.incarnation;
    this.#identity = identity;
    this.#state = options.standing;
    this.#limits = options.limits;
    this.#resendMs = timing.resendMs;
    this.#registers = options.registers;
    this.#replicaSets = options.replicaSets;
    this.#onDisk = options.onDisk;
    this.registration = new DiskRegistration(this.#others, identity);
    const configuration = this.#configuration;
    this.#replacements = new Replacements({ ...options, others: this.#others, configuration });
    this.#recovery = new Recovery({ ...options, configuration, resendMs: timing.resendMs });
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
    this.#save(effects);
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
    return this.#state === 'member' && this.#isKnownTo(set.others);
  }

  /** What this disk claims in its hello. A replacement claims nothing, because the mark says which disk counts. */
  get admission(): Admission | undefined {
    if (this.#state !== 'member' || this.isReplacement) return undefined;
    return { identity: this.#identity, by: this.registration.knownTo };
  }

  /** See `Machine.hasHistory`. Replica sets need not overlap, so a founder must be known to a majority of all nodes. */
  get hasHistory(): boolean {
    if (this.#configuration.replacements.length > 0) return true;
    if (this.#state !== 'member') return this.#state === 'lost' && this.#registers.size > 0;
    const needed = this.#registers.size > 0 ? quorumSize(this.#others.length + 1) - 1 : this.#others.length;
    return this.registration.knownTo.length >= needed;
  }

  /** See `Machine.clusterView`. */
  view(): ClusterView & { readonly admittedBy: readonly NodeId[] } {
    const members = [this.#self, ...this.#others];
    const empty = this.#state === 'waiting' ? 'empty joiner' : 'empty founder';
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
    if (this.mayServe(set)) return undefined;
    const why =
      this.#state === 'waiting'
        ? `its disk ${this.#identity} is waiting for the operator to accept it as the replacement of ${this.#self}`
        : `it must first register with ${set.others.join(', ')} and finish recovery`;
    return new SynodError('not_ready', `${this.#self} is not ready yet: ${why}; nothing was done`);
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
    if (now - this.#introducedAt >= this.#resendMs) {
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
    if (cannotKnow && this.diskOf(from) === undefined) return;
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
  copy(from: NodeId, { request, mark, from: position, members }: Copy, effects: Effects<RegisterProtocol>): void {
    const common = this.#others.filter((node) => node !== from && members.includes(node));
    if (!this.agrees(from, mark, effects) || this.#state !== 'member' || !this.#isKnownTo(common)) return;
    const page = this.#registers.page(position, this.#limits, from);
    const [incarnation, identity, { peers }] = [this.#incarnation, this.#identity, this.registration];
    effects.to(from, { type: 'page', request, incarnation, identity, peers, ...page });
  }

  paged(from: NodeId, page: Page, effects: Effects<RegisterProtocol>, now: Time): void {
    if (!this.#isCopying || !this.#recovery.answered(from, page)) return;
    if (this.#state === 'lost' && !this.#isAdmittedBy(from, page, effects)) return;
    this.#recovery.paged(from, page, effects, now);
    this.registration.learn(from, page.identity, effects);
    this.registration.learnFrom(page.peers, effects);
    for (const { key, cell } of page.cells) {
      const set = this.#registers.setOf(key);
      if (set?.isHere) this.#registers.adopt(key, set, cell, effects);
    }
    this.#endIfComplete(effects);
  }

  /** Returns whether quorums are of other disks now. */
  configured(from: NodeId, { replacements }: ConfigurationMessage, effects: Effects<RegisterProtocol>): boolean {
    // A founder follows only peers that have recorded it, so that an old disk cannot draw it into another history.
    const isStranger = this.#state === 'member' && !this.hasHistory && !this.registration.isKnownTo([from]);
    if (isStranger && !replacements.some(({ node }) => node === this.#self)) return false;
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
      incarnation: this.#incarnation,
      identity: this.#identity,
      standing: this.#state,
      ready: this.#state === 'member' && this.#otherReplicas.every((others) => this.#isKnownTo(others)),
      replacements: this.#configuration.replacements,
      peers: this.registration.status,
    };
  }

  /** The replicas of each set that this node belongs to; undefined if it is not known which sets there are. */
  get #ownSets(): (readonly NodeId[])[] | undefined {
    return this.#replicaSets?.map(replicasOf).filter((replicas) => replicas.includes(this.#self));
  }

  /** With whom this node serves registers: the others of each replica set. */
  get #otherReplicas(): readonly (readonly NodeId[])[] {
    return this.#ownSets?.map((replicas) => replicas.filter((node) => node !== this.#self)) ?? [this.#others];
  }

  get #isCopying(): boolean {
    return this.#state === 'lost' || this.#state === 'copying';
  }

  /** A disk that a configuration names is known to all who have that one, and nobody else counts what it says. */
  #isKnownTo(nodes: readonly NodeId[]): boolean {
    return this.isReplacement || this.registration.isKnownTo(nodes);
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
    if (own?.disk === this.#identity && own.version !== former?.version) this.#enter('copying', effects);
    else this.#recovery.begin();
    return true;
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
    this.#save(effects);
  }

  #reportDisk(): void {
    const own = this.#configuration.of(this.#self);
    const since = own?.disk === this.#identity ? own.version : 0;
    this.#onDisk?.({ identity: this.#identity, since, waits: this.#state === 'waiting' });
  }

  #save(effects: Effects<RegisterProtocol>): void {
    const [identity, incarnation, standing] = [this.#identity, this.#incarnation, this.#state];
    effects.put(registerKeys.node, { kind: 'node', identity, incarnation, standing });
  }

  #endIfComplete(effects: Effects<RegisterProtocol>): void {
    if (this.#recovery.isDisputed) return this.#recovery.begin();
    if (this.#state === 'lost') {
      // A peer that still knows the former disk would find it lost again.
      if (this.#hasCopied(this.#others, this.#others.length) && this.registration.isKnownTo(this.#others)) {
        this.#isHealed = true;
        effects.put(registerKeys.healed, { kind: 'healed' });
        this.#enter('member', effects);
      }
    } else if (this.#state === 'copying' && this.#hasCopiedEnough) {
      this.#enter('member', effects);
      this.#take([{ ...this.#configuration.of(this.#self)!, done: true }], effects);
    }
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

function replaced({ node, disk, address }: Replacement, former: Incarnation): SynodError {
  return new SynodError(
    'replaced',
    `${node} was replaced by disk ${disk} at ${address}: disk ${former} is no longer a member`,
  );
}
