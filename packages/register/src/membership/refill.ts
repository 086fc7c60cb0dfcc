import type { Effects, NodeId, Time } from '@synod/kernel';
import { numberOf } from '../layout/layout.js';
import type { Copy, Page } from '../messages.js';
import type { RegisterProtocol } from '../protocol.js';
import { copiesNeeded } from './copies-needed.js';
import type { DiskRegistration } from './disk-registration.js';
import type { Incarnation } from './incarnation.js';
import type { MembershipOptions } from './membership-options.js';
import { pageFor, Recovery } from './recovery.js';
import type { Standing } from './standing.js';

/**
 * The rules for filling a disk that follows a lost or replaced one: who may supply pages, which pages count, and when
 * there are enough. `Recovery` does the asking.
 */
export class Refill {
  readonly #options: MembershipOptions;
  readonly #standing: Standing;
  readonly #registration: DiskRegistration;
  #recovery: Recovery;

  constructor(options: MembershipOptions, standing: Standing, registration: DiskRegistration) {
    this.#options = options;
    this.#standing = standing;
    this.#registration = registration;
    this.#recovery = new Recovery({ ...options, resendMs: options.timing.resendMs });
  }

  /** Begins again, with the peers of a new layout. */
  setMembers(members: readonly NodeId[]): void {
    this.#recovery = new Recovery({ ...this.#options, members, resendMs: this.#options.timing.resendMs });
  }

  /** No page that has arrived so far counts towards the end. */
  restart(): void {
    this.#recovery.begin();
  }

  /** Repeats the open question to this peer at the next tick. */
  askAgain(peer: NodeId): void {
    this.#recovery.linked(peer);
  }

  tick(effects: Effects<RegisterProtocol>, now: Time): void {
    if (this.#isCopying) this.#recovery.ask(this.#registration.linked, effects, now);
  }

  /** Answers unless something of this node's own may be lost, known already or still to be found out. */
  supply(to: NodeId, copy: Copy, effects: Effects<RegisterProtocol>): void {
    const standing = this.#standing;
    const common = standing.others.filter((node) => copy.members.includes(node));
    // The lost disk of the node that asks may have been the only one that knew another disk of this node. A healed disk has
    // copied all that its predecessors held, so it can do without that confirmation.
    const witnesses = standing.isHealed ? common.filter((node) => node !== to) : common;
    const hasLostNothing = standing.isAdmitted && standing.isKnownTo(witnesses);
    // Two disks that are both newer than the layout have lost nothing, and must not wait for each other.
    const areBothNewer = !copy.onlySealed && this.#outdatedDiskOf(to) !== undefined;
    if (hasLostNothing || areBothNewer) effects.to(to, pageFor(to, copy, this.#options, this.#registration.peers));
  }

  /** Stores the cells of a page and the disks that it names. Returns false if the page does not count. */
  adopt(from: NodeId, received: Page, effects: Effects<RegisterProtocol>, now: Time): boolean {
    const peers = received.peers.filter(({ node, identity }) => identity !== this.#outdatedDiskOf(node));
    const page = { ...received, peers };
    if (!this.#isCopying || !this.#recovery.answered(from, page)) return false;
    if (this.#standing.state === 'lost' && !this.#isAdmittedBy(from, page, effects)) return false;
    this.#recovery.paged(from, page, effects, now);
    this.#registration.learn(from, page.identity, effects);
    this.#registration.learnFrom(page.peers, effects);
    this.#options.registers.adoptAll(page.cells, effects);
    return true;
  }

  /** See `Recovery.isDisputed`. */
  get isDisputed(): boolean {
    return this.#recovery.isDisputed;
  }

  /** After a loss a quorum is not enough, because any peer may still count what the lost disk has acknowledged. */
  get isCompleteAfterLoss(): boolean {
    const { others } = this.#standing;
    const hasCopiedAll = this.#hasCopied(others, others.length);
    // A peer that still knows the former disk would find it lost again.
    return hasCopiedAll && this.#registration.isKnownTo(others);
  }

  get isCompleteAfterReplacement(): boolean {
    const { others, ownSets } = this.#standing;
    // If the sets are unknown, any peer may be needed for one of them.
    if (!ownSets) return this.#hasCopied(others, others.length);
    return ownSets.every((replicas) => this.#hasCopied(replicas, copiesNeeded(replicas.length)));
  }

  /** The former disk has helped to choose no layout if a majority of the nodes has not even promised. */
  get rulesOutFormerVote(): boolean {
    const { configuration, layouts } = this.#options;
    const layout = configuration.layout ?? layouts?.first;
    if (!layout) return true;
    const nodes = layout.nodes.map(({ id }) => id);
    return this.#hasCopied(nodes, copiesNeeded(nodes.length)) && !this.#recovery.isVoting;
  }

  /**
   * A proposal may be chosen long after it was made, and then names disks that were superseded meanwhile. New nodes take
   * their successors for lost. Whether this disk is such a successor, which its vote for the layout proves.
   */
  get isNewerThanLayout(): boolean {
    const { layout } = this.#options.configuration;
    if (!layout || this.#standing.state !== 'lost' || this.#standing.isNamed) return false;
    const accepted = this.#options.vote.after(numberOf(layout) - 1).accepted?.layout;
    return accepted !== undefined && layout.nodes.every(({ disk }, i) => disk === accepted.nodes[i]?.disk);
  }

  get #isCopying(): boolean {
    const { state } = this.#standing;
    return state === 'lost' || state === 'copying';
  }

  /**
   * A page counts only if its sender had admitted this disk before, and so had stopped counting the lost one. This disk asks for
   * that once all peers can send pages: until then the lost disk may come back, and may be needed. A disk that is newer than
   * the layout asks at once, because its predecessor is superseded already, and a new node sends no page before it is confirmed.
   */
  #isAdmittedBy(from: NodeId, { peers }: Page, effects: Effects<RegisterProtocol>): boolean {
    const known = peers.find(({ node }) => node === this.#options.self)?.identity ?? this.#options.identity;
    if (known !== this.#options.identity) this.#registration.knownAs(from, known, effects);
    this.#registration.takeOver(this.#recovery.canCopyFromAll || this.isNewerThanLayout, effects);
    return known === this.#options.identity;
  }

  /** The disk that the layout names for a peer, if this disk is newer than the layout and knows another one. */
  #outdatedDiskOf(peer: NodeId): Incarnation | undefined {
    if (!this.isNewerThanLayout || peer === this.#options.self) return undefined;
    const named = this.#options.configuration.layout!.nodes.find(({ id }) => id === peer)?.disk;
    return named === this.#standing.diskOf(peer) ? undefined : named;
  }

  #hasCopied(nodes: readonly NodeId[], atLeast: number): boolean {
    return nodes.filter((node) => this.#recovery.copied.has(node)).length >= atLeast;
  }
}
