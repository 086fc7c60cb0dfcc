import { SynodError, type Effects, type NodeId, type OperationId, type Time } from '@synod/kernel';
import { checkTransition } from '@synod/kernel/internal/transitions';
import { replaced } from '../checks.js';
import { nodesIn, type Layout } from '../layout/layout.js';
import type { Acquainted, ConfigurationMessage, Copy, Introduce, Page } from '../messages.js';
import type { RegisterProtocol, ReplaceCommand } from '../protocol.js';
import { registerKeys, type MemberState } from '../replica/records.js';
import { admissionsIn, initialConfigId } from './configuration.js';
import type { ConfigId, Configuration, Replacement } from './configuration.js';
import { DiskRegistration } from './disk-registration.js';
import { noDisk, type Incarnation } from './incarnation.js';
import type { MembershipOptions } from './membership-options.js';
import { Refill } from './refill.js';
import { Replacements } from './replacements.js';
import { Standing } from './standing.js';

/** The states that may follow each one. A disk that the operator names again begins to copy again, whatever its state. */
const successors: Readonly<Record<MemberState, readonly MemberState[]>> = {
  member: ['lost', 'copying', 'member'],
  lost: ['copying', 'member'],
  waiting: ['member', 'copying'],
  copying: ['member', 'lost', 'copying'],
};

/**
 * Moves this node from one `MemberState` to the next. `Standing` says what it may do in each.
 *
 * - `member` or `copying` to `lost`: the node has another disk on record, or none.
 * - Any state to `copying`: a replacement gives this disk to the node. A `lost` disk claims one, and a `waiting` one waits for the operator.
 * - `copying` to `member`: the `Refill` is complete.
 * - `lost` to `member`: a layout leaves the node without peers, so there is nothing to copy.
 * - `waiting` to `member`: a layout adds the node, so there is no former disk whose keys it must copy.
 */
export class Membership {
  readonly registration: DiskRegistration;
  readonly standing: Standing;
  readonly #options: MembershipOptions;
  readonly #self: NodeId;
  readonly #identity: Incarnation;
  readonly #configuration: Configuration;
  readonly #replacements: Replacements;
  readonly #refill: Refill;
  #introducedAt: Time = Number.NEGATIVE_INFINITY;

  constructor(options: MembershipOptions) {
    const { self, members, identity } = options;
    const others = members.filter((member) => member !== self);
    this.#options = options;
    this.#self = self;
    this.#identity = identity;
    this.#configuration = options.configuration;
    this.registration = new DiskRegistration(others, identity);
    this.standing = new Standing(options, others, this.registration);
    this.#replacements = new Replacements({ ...options, standing: this.standing });
    this.#refill = new Refill(options, this.standing, this.registration);
  }

  /** Takes its peers from a layout. */
  setLayout(layout: Layout): void {
    const members = this.standing.setLayout(layout);
    this.registration.setOthers(this.standing.others);
    this.#refill.setMembers(members);
  }

  /**
   * Stores what follows from the layout that was set. A node that has waited for it becomes a member.
   *
   * @param replacements - Those that have come with the layout.
   * @param isNew - No layout with this number was stored before.
   */
  meetLayout(
    layout: Layout,
    replacements: readonly Replacement[],
    isNew: boolean,
    linked: ReadonlySet<NodeId>,
    effects: Effects<RegisterProtocol>,
  ): void {
    // A disk outside the history may have met only other empty disks.
    if (!this.#configuration.isInHistory) this.registration.forgetPeers(effects);
    // The node may have been removed and added again while this disk was away.
    const isPassedOver = layout.nodes.some(({ id }) => id === this.#self) && !this.standing.isNamed;
    if (isNew && isPassedOver) this.registration.forgetConfirmations(effects);
    this.registration.meet(nodesIn(layout, layout.previous), linked, effects);
    const admissions = admissionsIn(layout);
    const isNews = ({ node, version }: Replacement): boolean => version > (this.#configuration.of(node)?.version ?? 0);
    this.#take([...admissions.filter(isNews), ...replacements], effects);
    this.registration.renew(this.#configuration.replacements, this.standing.otherReplicas, effects);
    // A disk that is to replace another goes on waiting, unless the layout itself names it.
    const isAdded = this.standing.isNamed || !this.#options.replacement;
    if (this.standing.state === 'waiting' && isAdded) this.#enter('member', effects);
    this.#advance(effects);
  }

  recoverReplacement(replacement: Replacement): void {
    this.#replacements.recover(replacement);
  }

  recoverHealed(): void {
    this.standing.isHealed = true;
  }

  /** Ends recovery, and reports the disk and the replacements, which the links need before they start. */
  recovered(): void {
    this.#reportDisk();
    this.#replacements.announce();
  }

  /** The first effects of an incarnation: nothing is sent before its incarnation is durable. */
  begin(effects: Effects<RegisterProtocol>): void {
    this.save(effects);
    this.registration.renew(this.#configuration.replacements, this.standing.otherReplicas, effects);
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
    if (!this.standing.hasKeys) return true;
    if (this.standing.state !== 'member') return false;
    return !this.registration.isIncomplete && this.#replacements.isIdle;
  }

  link(peer: NodeId, up: boolean, effects: Effects<RegisterProtocol>): void {
    this.registration.link(peer, up);
    // The peer may be gone, or back without its disk, so a claim must not rest on its earlier answer.
    if (this.standing.state === 'lost' && this.standing.isPeer(peer)) this.#refill.restart();
    if (!this.registration.linked.has(peer)) return;
    this.#refill.askAgain(peer);
    if (this.standing.state !== 'waiting') this.registration.introduceTo(peer, effects);
    if (this.standing.mark !== initialConfigId) this.#replacements.sendTo(peer, effects);
  }

  tick(effects: Effects<RegisterProtocol>, now: Time): void {
    const { linked } = this.registration;
    if (now - this.#introducedAt >= this.#options.timing.resendMs) {
      this.#introducedAt = now;
      if (this.standing.state === 'waiting') {
        // A peer that knows more replacements answers with them, and one of those may name this disk.
        for (const peer of linked) this.#replacements.sendTo(peer, effects);
      } else {
        this.registration.introduce(effects);
      }
    }
    this.#refill.tick(effects, now);
    this.#replacements.tick(linked, effects, now);
  }

  /** Answers an introduction. Returns whether quorums are of other disks now. */
  introduced(from: NodeId, { identity, replaces }: Introduce, effects: Effects<RegisterProtocol>): boolean {
    const { standing, registration } = this;
    const recorded = standing.diskOf(from);
    if (recorded === undefined && standing.recordsFounders) registration.learnFirst(from, identity, effects);
    // Its former disk may have known one, so only a node that holds all that it should can say that there is none.
    else if (recorded === undefined && !standing.isReady) return false;
    // A lost disk may have recorded this peer while both were empty, and got the old cluster id since. A confirmation would
    // now hand that id to the peer, although neither has the data.
    const isInitialMember = recorded === identity && !this.#configuration.layout && !this.#configuration.of(from);
    if (isInitialMember && standing.state === 'lost' && standing.hasHistory) return false;
    // This is how a lost disk claims its place if it runs a release up to 0.4.0. It then copies as a replacement.
    const isClaim = replaces === (recorded ?? noDisk) && standing.isReady && !this.#configuration.of(from);
    const hasNewDisks = isClaim && this.#take([this.#replacements.claimOf(from, identity)], effects);
    registration.answer(from, effects);
    return hasNewDisks;
  }

  acquainted(from: NodeId, { identity, sender }: Acquainted, effects: Effects<RegisterProtocol>): void {
    const { standing, registration } = this;
    // A waiting disk has introduced itself to nobody, so the answer was for the disk before.
    if (standing.state === 'waiting') return;
    if (identity === this.#identity) {
      registration.confirmed(from, sender, effects);
    } else if (standing.isReplacement) {
      // The peer has not heard of the replacement yet.
      this.#replacements.sendTo(from, effects);
    } else if (standing.state === 'member' && !registration.isKnownTo([from])) {
      this.#enter('lost', effects);
    }
  }

  copy(from: NodeId, copy: Copy, effects: Effects<RegisterProtocol>): void {
    const { mark } = copy;
    // A page must prove that its sender has stopped counting the disk that was replaced.
    if (!this.agrees(from, mark, effects)) return;
    this.#refill.supply(from, copy, effects);
  }

  paged(from: NodeId, page: Page, effects: Effects<RegisterProtocol>, now: Time): void {
    const isAdopted = this.#refill.adopt(from, page, effects, now);
    if (isAdopted) this.#advance(effects);
  }

  /** Returns whether quorums are of other disks now. */
  configured(
    from: NodeId,
    { replacements, sender }: ConfigurationMessage,
    effects: Effects<RegisterProtocol>,
  ): boolean {
    const concernsThisNode = replacements.some(({ node }) => node === this.#self);
    // Say that S2 is the only peer of S1, and is replaced before its first start. The new S2 confirms nobody until it has
    // copied from S1, so S1 must follow it without a confirmation.
    const isFromCopyingSuccessor = replacements.some(({ disk, done, isClaim }) => disk === sender && !done && !isClaim);
    const mustFollow = concernsThisNode || (isFromCopyingSuccessor && this.standing.idSource?.isSenderOfGroup);
    if (this.standing.isStranger(from, sender) && !mustFollow) return false;
    // Say that all servers start on empty disks, and S3 confirms S2 before an old disk tells it that S3 had another one. S3
    // then has the old cluster id, but none of the data. If S2 followed it, the empty disks would serve under that id.
    const isFromLostDisk =
      sender !== undefined && replacements.some(({ node, disk }) => node === from && disk !== sender);
    if (isFromLostDisk && this.standing.isBootstrapping && !concernsThisNode) return false;
    const isNews = this.#take(replacements, effects);
    // A node that is no peer takes replacements only with a layout. Without one it would send its own again, without end.
    const isHeeded = this.standing.isPeer(from) || this.#configuration.message.layout !== undefined;
    if (isHeeded && this.#configuration.exceeds(replacements)) this.#replacements.sendTo(from, effects);
    return isNews;
  }

  /** Returns whether quorums are of other disks now. */
  replace(id: OperationId, command: ReplaceCommand, effects: Effects<RegisterProtocol>, now: Time): boolean {
    if (!this.standing.mayReplace) {
      const error = new SynodError('not_ready', `${this.#self} is not ready yet: send the request to another node`);
      effects.answer(id, { type: 'error', error });
      return false;
    }
    const replacement = this.#replacements.begin(id, command, (node) => this.standing.diskOf(node), effects, now);
    if (replacement === undefined) return false;
    return this.#take([replacement], effects);
  }

  /**
   * Adds replacements to the configuration, and returns whether quorums are of other disks now. Throws `SynodError`
   * `replaced` if they give this node another disk.
   */
  #take(replacements: readonly Replacement[], effects: Effects<RegisterProtocol>): boolean {
    const { mark } = this.standing;
    const former = this.#configuration.of(this.#self);
    const changed = this.#replacements.take(replacements, effects);
    // A disk that has finished copying can supply pages from now on.
    for (const { node } of changed) this.#refill.askAgain(node);
    if (this.standing.mark === mark) return false;
    this.registration.renew(changed, this.standing.otherReplicas, effects);
    const own = this.#configuration.of(this.#self);
    if (own && own.disk !== this.#identity) this.#giveWayTo(own, effects);
    // This includes a disk that was the node's before, because it does not know what the others did without it.
    const wasGivenBefore = former?.disk === this.#identity && former.version === own?.version;
    const isGivenThisDisk = own?.disk === this.#identity && !wasGivenBefore;
    // All pages must come from one configuration, so any copying begins again.
    if (!isGivenThisDisk) this.#refill.restart();
    else if (this.#isAddedWith(own)) this.#enter('member', effects);
    else this.#enter('copying', effects);
    return true;
  }

  /** The configuration names another disk for this node. Throws `SynodError` `replaced` unless this one may still succeed it. */
  #giveWayTo(own: Replacement, effects: Effects<RegisterProtocol>): void {
    const { state } = this.standing;
    // A disk that waits may hear of an earlier replacement before its own.
    if (state === 'waiting') return;
    const hasServed = state === 'member' && this.#options.registers.size > 0;
    // The operator may have moved the node, so an empty disk in its former place must not take it back.
    if (hasServed || !own.isClaim) throw replaced(own, this.#identity);
    if (state !== 'lost') this.#enter('lost', effects);
  }

  /** A node that a layout has added again takes the place of no disk that held its keys: the handover brings them. */
  #isAddedWith({ node, version, disk }: Replacement): boolean {
    const nodes = this.#configuration.layout?.nodes ?? [];
    return nodes.some((one) => one.id === node && one.version === version && one.disk === disk);
  }

  #enter(state: MemberState, effects: Effects<RegisterProtocol>): void {
    checkTransition('a disk', successors, this.standing.state, state);
    this.standing.state = state;
    this.#reportDisk();
    this.#refill.restart();
    this.save(effects);
  }

  #reportDisk(): void {
    const own = this.#configuration.of(this.#self);
    const since = own?.disk === this.#identity && !own.isClaim ? own.version : 0;
    this.#options.onDisk?.({ identity: this.#identity, since, waits: this.standing.state === 'waiting' });
  }

  /** Stores the node's own record. */
  save(effects: Effects<RegisterProtocol>): void {
    const { identity, incarnation, vote } = this.#options;
    const layouts = this.#configuration.storedWith(vote.stored);
    effects.put(registerKeys.node, { kind: 'node', identity, incarnation, standing: this.standing.state, ...layouts });
  }

  /** Takes the next step of a recovery or a replacement, if the pages so far allow it. */
  #advance(effects: Effects<RegisterProtocol>): void {
    // Some pages may have come from a superseded disk.
    if (this.#refill.isDisputed) return this.#refill.restart();
    const { state, others } = this.standing;
    if (state === 'lost' && others.length === 0) {
      this.#endCopying(effects);
    } else if (state === 'lost' && this.#refill.mayClaim) {
      this.#replacements.claim(this.#identity, effects);
      // If no peer gets the claim, the next one must rest on fresh answers.
      this.#refill.restart();
    } else if (state === 'copying' && this.#refill.isComplete) {
      this.#endCopying(effects);
      const own = this.#configuration.of(this.#self)!;
      this.#take([{ ...own, done: true }], effects);
    }
  }

  #endCopying(effects: Effects<RegisterProtocol>): void {
    const { layout, layoutNumber } = this.#configuration;
    if (!this.#refill.rulesOutFormerVote) this.#options.vote.forget(layoutNumber);
    // Under a sealed layout, its peers may not have had the keys that move yet.
    if (!layout?.previous) this.#configuration.copiedLayout = layoutNumber;
    this.#enter('member', effects);
  }
}
