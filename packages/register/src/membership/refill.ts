import type { Effects, NodeId, Time } from '@synod/kernel';
import type { VoteState } from '../layout/vote.js';
import type { Copy, Page } from '../messages.js';
import type { RegisterProtocol } from '../protocol.js';
import { copiesNeeded } from './copies-needed.js';
import type { DiskRegistration } from './disk-registration.js';
import type { MembershipOptions } from './membership-options.js';
import { pageFor, pastTheEnd, Recovery } from './recovery.js';
import type { AdmissionState } from './admission-state.js';

/**
 * The rules for copying data onto a disk that takes the place of a lost or replaced one: which nodes may supply pages,
 * which pages count, and when there are enough. Before the new disk serves, it must hold every completed write of the
 * keys that it shares with peers. `Recovery` sends the requests and tracks their progress.
 */
export class Refill {
  readonly #options: MembershipOptions;
  readonly #standing: AdmissionState;
  readonly #registration: DiskRegistration;
  #recovery: Recovery;

  constructor(options: MembershipOptions, standing: AdmissionState, registration: DiskRegistration) {
    this.#options = options;
    this.#standing = standing;
    this.#registration = registration;
    this.#recovery = new Recovery({ ...options, resendMs: options.timing.resendMs });
  }

  /** Restarts the copy with the peers of a new layout. */
  setMembers(members: readonly NodeId[]): void {
    this.#recovery = new Recovery({ ...this.#options, members, resendMs: this.#options.timing.resendMs });
  }

  /**
   * Restarts the copy from every peer. The cells that were already stored are kept, but their pages do not count as
   * progress.
   */
  restart(): void {
    this.#recovery.begin();
  }

  /** Repeats the outstanding page request to this peer at the next tick. */
  askAgain(peer: NodeId): void {
    this.#recovery.linked(peer);
  }

  tick(effects: Effects<RegisterProtocol>, now: Time): void {
    const { linked } = this.#registration;
    // A `lost` disk may keep no cells (see `adopt`), so it asks for none.
    if (this.#standing.state === 'lost') this.#recovery.ask(linked, effects, now, pastTheEnd);
    else if (this.#isCopying) this.#recovery.ask(linked, effects, now);
  }

  /**
   * Answers a request for a page, but only if this disk is admitted and known to the peers that both nodes share.
   * Otherwise it may itself be the empty successor of a lost disk, and its pages would lack acknowledged writes.
   */
  supply(to: NodeId, copy: Copy, effects: Effects<RegisterProtocol>): void {
    const standing = this.#standing;
    const shared = standing.others.filter((node) => copy.members.includes(node));
    // Before the first change of layout, the requester's own confirmation is not required. A disk that is still copying
    // records no introductions, so it may be unable to confirm this disk until it has received a page.
    const common = this.#options.configuration.layout ? shared : shared.filter((node) => node !== to);
    const hasLostNothing = standing.isAdmitted && standing.isKnownTo(common);
    if (hasLostNothing) effects.to(to, pageFor(to, copy, this.#options, this.#registration.peers));
  }

  /**
   * Records the disks that a page names, and stores its cells if this disk is `copying`. Returns false if the page
   * answers no outstanding request.
   */
  adopt(from: NodeId, page: Page, effects: Effects<RegisterProtocol>, now: Time): boolean {
    if (!this.#isCopying || !this.#recovery.answered(from, page)) return false;
    this.#registration.learn(from, page.identity, effects);
    this.#registration.learnFrom(page.peers, effects);
    // While this disk is `lost`, the sender may still complete writes with the former disk, so a copy could miss them.
    // The page only shows that the sender is able to supply a copy.
    if (this.#standing.state === 'lost') return true;
    this.#recovery.paged(from, page, effects, now);
    this.#options.registers.adoptAll(page.cells, effects);
    return true;
  }

  /** See `Recovery.isDisputed`. */
  get isDisputed(): boolean {
    return this.#recovery.isDisputed;
  }

  /**
   * Whether this `lost` disk may send a *claim*: a replacement record that names it as its node's disk. A claim shuts
   * out the former disk, which could otherwise still return with its data, so it is made only when the copy can
   * succeed. Every peer for which the received pages name a disk must have sent a page itself, and the senders must be
   * enough to copy from.
   */
  get mayClaim(): boolean {
    const canSupply = (peer: NodeId): boolean => this.#recovery.hasAnswered(peer);
    const awaited = this.#standing.others.filter((peer) => this.#recovery.isOnRecord(peer));
    return awaited.every(canSupply) && this.#areEnough(canSupply);
  }

  get isComplete(): boolean {
    const { others, hasKeys, isNamed } = this.#standing;
    // A node without peers has nothing to copy, but copying is also how a majority learns of the replacement. If the
    // replacement ended unnoticed, a later layout could give keys to the former disk, which would then acknowledge
    // writes. So it ends only once a layout names this disk and gives it keys.
    if (others.length === 0) return hasKeys && isNamed;
    return this.#areEnough((peer) => this.#recovery.copied.has(peer));
  }

  /** See `Recovery.votes`. */
  get votes(): readonly VoteState[] {
    return this.#recovery.votes;
  }

  get #isCopying(): boolean {
    const { state } = this.#standing;
    return state === 'lost' || state === 'copying';
  }

  /**
   * Whether the peers that pass `supplies` are enough to copy from, for each of this node's replica sets (see
   * `copiesNeeded`).
   */
  #areEnough(supplies: (peer: NodeId) => boolean): boolean {
    const { others, ownSets } = this.#standing;
    // If the sets are unknown, any peer may be needed for one of them.
    if (!ownSets) return others.every(supplies);
    return ownSets.every((replicas) => replicas.filter(supplies).length >= copiesNeeded(replicas.length));
  }
}
