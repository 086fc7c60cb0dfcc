// Keeps a server that has lost its disk from answering as if it still had its data. Say that S1 and S2 acknowledge a
// write, and S2 restarts on an empty disk. If S2 served at once, a read from S2 and S3 would miss that write.
//
// Every disk therefore has a random identity, which its peers keep on record. S2 rejoins in these steps:
//
// 1. The empty disk cannot tell a loss from a first start. It begins as a `member`, which serves nothing until its
//    peers have confirmed it, and introduces itself to them (`link`).
// 2. A peer answers with the disk that it has on record for S2 (`introduced`). That is another one, so S2 becomes
//    `lost` (`acquainted`).
// 3. S2 asks each peer for an empty page, only to learn whether the peer can supply a copy (`Refill.mayClaim`).
//    It waits for every peer that is known to have a disk. The cluster has not changed yet, so the former disk could
//    still return.
// 4. S2 sends its peers a *claim*: a replacement record that names the new disk under the next version of S2
//    (`#advance`). A peer stores the claim and sends it back (`configured`). That changes the peer's configuration id,
//    called the *mark*. Requests are answered only under the same mark, so this peer forms no further quorum with the
//    former disk.
// 5. When the claim comes back, S2 stores it and becomes `copying` (`#take`). It copies the registers of each of its
//    replica sets from enough peers to make a majority of the whole set, or from the only peer in a set of two
//    (`copiesNeeded`), all under the new mark. These peers overlap every quorum that the former disk was part of, so
//    the copy has every completed write. A key whose only replica was the lost disk has no copy, and is lost.
// 6. S2 becomes a `member` again, tells its peers that the replacement is done, and serves (`#advance`).
//
// A disk that the operator starts as a replacement sends no claim. It is `waiting` until a `replace` command, sent to
// another node, creates the replacement record. That record changes the mark as in step 4, and steps 5 and 6 follow.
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
import { AdmissionState } from './admission-state.js';

/**
 * The states that may follow each one. Every state may lead to `copying`, because a new replacement can name this disk
 * at any time.
 */
const successors: Readonly<Record<MemberState, readonly MemberState[]>> = {
  member: ['lost', 'copying', 'member'],
  lost: ['copying', 'member'],
  waiting: ['member', 'copying'],
  copying: ['member', 'lost', 'copying'],
};

/**
 * Moves this node from one `MemberState` to the next. `AdmissionState` says what it may do in each.
 *
 * - `member` to `lost`: a peer that has not confirmed this disk has another on record, or none. Or this disk has no
 *   cells, and another has claimed the node's place.
 * - `copying` to `lost`: another disk has claimed the node's place.
 * - Any state to `copying`: a replacement names this disk. A `lost` disk asks for that itself, and a `waiting` disk
 *   waits for the operator.
 * - Any state to `member`: a layout adds a once replaced node again with this disk (`#isAddedWith`).
 * - `copying` to `member`: the `Refill` is complete.
 * - `lost` to `member`: a layout leaves the node without peers, so there is nothing to copy.
 * - `waiting` to `member`: a layout arrives that names this disk. Without the option `replacement`, any layout will do.
 */
export class Membership {
  readonly registration: DiskRegistration;
  readonly standing: AdmissionState;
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
    this.standing = new AdmissionState(options, others, this.registration);
    this.#replacements = new Replacements({ ...options, standing: this.standing });
    this.#refill = new Refill(options, this.standing, this.registration);
  }

  /**
   * Derives this node's peers and replica sets from a layout, and restarts any refill. This changes only memory.
   * `meetLayout` then updates the stored records of the peers.
   */
  setLayout(layout: Layout): void {
    const members = this.standing.setLayout(layout);
    this.registration.setOthers(this.standing.others);
    this.#refill.setMembers(members);
  }

  /**
   * Updates the stored disks of peers and the replacements after `setLayout`. A new node that was waiting for a layout
   * becomes a member.
   *
   * @param replacements - The replacements that arrived together with the layout.
   * @param isNew - No layout with this number was stored before.
   */
  meetLayout(
    layout: Layout,
    replacements: readonly Replacement[],
    isNew: boolean,
    linked: ReadonlySet<NodeId>,
    effects: Effects<RegisterProtocol>,
  ): void {
    // A disk that has no cluster id yet may have recorded other empty disks as its peers, so its records are dropped.
    // So may one that has yet to copy, because it can get the id together with this layout, or before it.
    const hasYetToCopy = isNew && this.standing.state !== 'member';
    if (!this.#configuration.isInHistory || hasYetToCopy) this.registration.forgetPeers(effects);
    // If a new layout lists this node without naming this disk, the node may have been removed and added again while
    // the disk was away. Its peers have then forgotten the disk, so their old confirmations must not count.
    if (isNew && this.#isPassedOver) this.registration.forgetConfirmations(effects);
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

  /** Whether the stored layout lists this node without naming this disk. */
  get #isPassedOver(): boolean {
    const isListed = this.#configuration.layout?.nodes.some(({ id }) => id === this.#self) ?? false;
    return isListed && !this.standing.isNamed;
  }

  recoverReplacement(replacement: Replacement): void {
    this.#replacements.recover(replacement);
  }

  recoverHealed(): void {
    this.standing.isHealed = true;
  }

  /**
   * Called when all stored records are loaded. Reports this disk and the operator's replacements to the transport,
   * which needs them before it opens links.
   */
  recovered(): void {
    this.#reportDisk();
    this.#replacements.announce();
  }

  /**
   * Runs in the first step after a start. Stores the new incarnation, so that it is durable before any message uses it.
   */
  begin(effects: Effects<RegisterProtocol>): void {
    this.save(effects);
    this.registration.renew(this.#configuration.replacements, this.standing.otherReplicas, effects);
  }

  /**
   * Whether a request carries this node's configuration id, and so may be answered. If not, the two nodes disagree
   * about the disks or the layout. This node then sends its configuration, so that the one that is behind catches up.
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
    // A lost disk claims its place only when its peers have shown that they can supply copies. A peer whose link has
    // changed may be gone, or back without its own disk, so all peers must show that again.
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

  /**
   * Answers a peer's introduction with the disk that is on record for it, unless this node cannot trust its records
   * yet. During the bootstrap, the first disk that a peer introduces is recorded. Returns whether the configuration id
   * has changed, so that running phases must restart.
   */
  introduced(from: NodeId, { identity, replaces }: Introduce, effects: Effects<RegisterProtocol>): boolean {
    const { standing, registration } = this;
    const recorded = standing.diskOf(from);
    if (recorded === undefined && standing.recordsFounders) registration.learnFirst(from, identity, effects);
    // The answer would be "no disk on record", which only a ready node may give. A node that is still recovering may
    // have lost that record with its former disk.
    else if (recorded === undefined && !standing.isReady) return false;
    // Say that S1 (this node) and S2 both start empty, and S1 records the disk of S2. S1 then learns that it is lost,
    // or is replaced on the same disk, and gets the existing cluster's id. If S1 confirmed S2, then S2 would take that
    // id, although neither has the data, and S1 would copy from it.
    const isInitialMember = recorded === identity && !this.#configuration.layout && !this.#configuration.of(from);
    if (isInitialMember && standing.state !== 'member' && standing.hasHistory) return false;
    // A lost disk that runs a release up to 0.4.0 claims its place by naming the recorded disk in `replaces`. This node
    // creates the replacement on its behalf.
    const isClaim = replaces === (recorded ?? noDisk) && standing.isReady && !this.#configuration.of(from);
    const hasNewDisks = isClaim && this.#take([this.#replacements.claimOf(from, identity)], effects);
    registration.answer(from, effects);
    return hasNewDisks;
  }

  /**
   * Handles the answer to this disk's introduction. `identity` is the disk that the peer has on record for this node.
   * If that is this disk, the answer is a confirmation. Otherwise this is where an unconfirmed member learns that it is
   * `lost`.
   */
  acquainted(from: NodeId, { identity, sender }: Acquainted, effects: Effects<RegisterProtocol>): void {
    const { standing, registration } = this;
    // A waiting disk sends no introductions, so this is a late answer to one that the node sent before.
    if (standing.state === 'waiting') return;
    if (identity === this.#identity) {
      registration.confirmed(from, sender, effects);
      // A late copy of an old confirmation may have ended the peer's introductions, so it would never learn that this
      // node has forgotten its disk. The conditions are those for the same answer in `introduced`.
      const isForgotten = standing.diskOf(from) === undefined && !standing.recordsFounders && standing.isReady;
      if (isForgotten) registration.answer(from, effects);
    } else if (standing.isReplacement) {
      // The peer may not have heard of the replacement yet.
      this.#replacements.sendTo(from, effects);
    } else if (standing.state === 'member') {
      // A confirmation outranks other answers, which may be late. But if the layout passes this disk over, and the peer
      // has no disk on record, the confirmation is the late one.
      const isConfirmationOld = identity === noDisk && this.#isPassedOver;
      if (!registration.isKnownTo([from]) || isConfirmationOld) this.#enter('lost', effects);
    }
  }

  copy(from: NodeId, copy: Copy, effects: Effects<RegisterProtocol>): void {
    const { mark } = copy;
    // Pages are supplied only under the requester's configuration id. A page thus proves that this node knows of the
    // replacement, and will acknowledge no further write together with the replaced disk.
    if (!this.agrees(from, mark, effects)) return;
    this.#refill.supply(from, copy, effects);
  }

  paged(from: NodeId, page: Page, effects: Effects<RegisterProtocol>, now: Time): void {
    const isAdopted = this.#refill.adopt(from, page, effects, now);
    if (isAdopted) this.#advance(effects);
  }

  /**
   * Merges the replacements that another node has sent, and answers with this node's if the sender lacks some. A node
   * that is bootstrapping ignores some senders. Returns whether the configuration id has changed, so that running
   * phases must restart.
   */
  configured(
    from: NodeId,
    { replacements, sender }: ConfigurationMessage,
    effects: Effects<RegisterProtocol>,
  ): boolean {
    const concernsThisNode = replacements.some(({ node }) => node === this.#self);
    // During its bootstrap, a node normally accepts replacements only from a peer that has confirmed its disk. But say
    // that S2 is the only peer of S1, and is replaced before its first start. The new S2 confirms no initial member
    // until it has copied from S1. So S1 must accept that replacement without a confirmation.
    const isFromCopyingSuccessor = replacements.some(({ disk, done, isClaim }) => disk === sender && !done && !isClaim);
    const mustFollow = concernsThisNode || (isFromCopyingSuccessor && this.standing.idSource?.isSenderOfGroup);
    if (this.standing.isStranger(from, sender) && !mustFollow) return false;
    // A node that is bootstrapping ignores `replacements` that give the sender another disk than the one it runs on,
    // unless they also concern this node. Say that all servers start on empty disks, and S3 confirms S2. S1 then returns
    // on its old disk, and S3 learns the old cluster id and replacements from it, but none of the data. If S2 accepted
    // those from S3, the empty disks would serve under the old id.
    const isFromLostDisk =
      sender !== undefined && replacements.some(({ node, disk }) => node === from && disk !== sender);
    if (isFromLostDisk && this.standing.isBootstrapping && !concernsThisNode) return false;
    const isNews = this.#take(replacements, effects);
    // A node that shares no replica set with this one ignores replacements that come without a layout. It would only
    // answer with its own configuration again, and the two would exchange messages forever.
    const isHeeded = this.standing.isPeer(from) || this.#configuration.message.layout !== undefined;
    if (isHeeded && this.#configuration.exceeds(replacements)) this.#replacements.sendTo(from, effects);
    return isNews;
  }

  /**
   * Handles the operator's command to give a peer a new disk. Returns whether the configuration id has changed, so that
   * running phases must restart.
   */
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
   * Adds replacements to the configuration, and changes this disk's state if one of them concerns this node. Returns
   * whether the configuration id has changed. Throws `SynodError` `replaced` if this disk must stop (see `#giveWayTo`).
   */
  #take(replacements: readonly Replacement[], effects: Effects<RegisterProtocol>): boolean {
    const { mark } = this.standing;
    const former = this.#configuration.of(this.#self);
    const changed = this.#replacements.take(replacements, effects);
    // A replacement also counts as changed when it finishes. That peer's new disk ignored requests for pages while it
    // was copying, so an outstanding request is repeated without waiting for its timeout.
    for (const { node } of changed) this.#refill.askAgain(node);
    if (this.standing.mark === mark) return false;
    this.registration.renew(changed, this.standing.otherReplicas, effects);
    const own = this.#configuration.of(this.#self);
    if (own && own.disk !== this.#identity) this.#giveWayTo(own, effects);
    // A disk that a replacement names again, under a higher version, is treated as a new one. It may have missed writes
    // while another disk had its place.
    const wasGivenBefore = former?.disk === this.#identity && former.version === own?.version;
    const isGivenThisDisk = own?.disk === this.#identity && !wasGivenBefore;
    // All pages must come from one configuration, so any copying begins again.
    if (!isGivenThisDisk) this.#refill.restart();
    else if (this.#isAddedWith(own)) this.#enter('member', effects);
    else this.#enter('copying', effects);
    return true;
  }

  /**
   * Handles a replacement that names another disk for this node. A waiting disk goes on waiting. Any other disk stops
   * with `SynodError` `replaced` if it is a member with data, or if the operator made the replacement. Otherwise it
   * becomes `lost`, and may claim the place in its turn.
   */
  #giveWayTo(own: Replacement, effects: Effects<RegisterProtocol>): void {
    const { state } = this.standing;
    // A disk that waits may hear of an earlier replacement before its own.
    if (state === 'waiting') return;
    const hasServed = state === 'member' && this.#options.registers.size > 0;
    // The operator may have moved the node, so an empty disk in its former place must not take it back.
    if (hasServed || !own.isClaim) throw replaced(own, this.#identity);
    if (state !== 'lost') this.#enter('lost', effects);
  }

  /**
   * Whether this replacement only records that the layout has added the node again, with a new disk. The node had no
   * keys just before, so there is nothing to restore. It gets its new keys through the layout's `Handover`.
   */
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

  /**
   * Moves on if the pages received so far allow it: a `lost` disk claims its node's place, and a `copying` disk becomes
   * a member.
   */
  #advance(effects: Effects<RegisterProtocol>): void {
    // If the peers disagree about each other's disks, some pages may have come from a superseded disk, so the copy
    // restarts.
    if (this.#refill.isDisputed) return this.#refill.restart();
    const { state, others } = this.standing;
    if (state === 'lost' && others.length === 0) {
      this.#endCopying(effects);
    } else if (state === 'lost' && this.#refill.mayClaim) {
      this.#replacements.claim(this.#identity, effects);
      // Forget the peers' answers. If this claim reaches nobody, it is repeated only when fresh answers satisfy
      // `Refill.mayClaim`.
      this.#refill.restart();
    } else if (state === 'copying' && this.#refill.isComplete) {
      this.#endCopying(effects);
      const own = this.#configuration.of(this.#self)!;
      this.#take([{ ...own, done: true }], effects);
    }
  }

  #endCopying(effects: Effects<RegisterProtocol>): void {
    const { layout, layoutNumber } = this.#configuration;
    for (const theirs of this.#refill.votes) this.#options.vote.inherit(layoutNumber, theirs);
    // While a change of layout is in progress (`previous` is set), the peers may still lack the keys that are moving.
    // This copy may then lack them too, so the layout does not count as copied.
    if (!layout?.previous) this.#configuration.copiedLayout = layoutNumber;
    this.#enter('member', effects);
  }
}
