import type { Effects, NodeId, Time } from '@synod/kernel';
import type { Copy, Page } from '../messages.js';
import type { RegisterProtocol } from '../protocol.js';
import { copiesNeeded } from './copies-needed.js';
import type { DiskRegistration } from './disk-registration.js';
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
    const shared = standing.others.filter((node) => copy.members.includes(node));
    // A disk that has yet to copy records no founder, so it can confirm this one only after this page.
    const common = this.#options.configuration.layout ? shared : shared.filter((node) => node !== to);
    const hasLostNothing = standing.isAdmitted && standing.isKnownTo(common);
    if (hasLostNothing) effects.to(to, pageFor(to, copy, this.#options, this.#registration.peers));
  }

  /** Stores the disks that a page names, and its cells. Returns false if the page answers no open question. */
  adopt(from: NodeId, page: Page, effects: Effects<RegisterProtocol>, now: Time): boolean {
    if (!this.#isCopying || !this.#recovery.answered(from, page)) return false;
    this.#registration.learn(from, page.identity, effects);
    this.#registration.learnFrom(page.peers, effects);
    // Before the claim the sender still counts the lost disk, so the page only shows that it can supply.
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
   * Whether a lost disk may claim its node's place. That is final, and until then the former disk may return. So it waits until
   * every peer can supply pages, except those that have never had a disk.
   */
  get mayClaim(): boolean {
    const canSupply = (peer: NodeId): boolean => this.#recovery.hasAnswered(peer);
    const awaited = this.#standing.others.filter((peer) => this.#recovery.isOnRecord(peer));
    return awaited.every(canSupply) && this.#areEnough(canSupply);
  }

  get isComplete(): boolean {
    const { others, hasKeys, isNamed } = this.#standing;
    // Copying is also what makes a majority know of the replacement. Without peers nobody would, so the former disk could get
    // keys from a later layout, and acknowledge writes. A layout that gives keys to this very disk rules that out.
    if (others.length === 0) return hasKeys && isNamed;
    return this.#areEnough((peer) => this.#recovery.copied.has(peer));
  }

  /** A choice needs a majority of each replica set, so the former disk has helped with none if these peers have not even promised. */
  get rulesOutFormerVote(): boolean {
    return !this.#recovery.isVoting;
  }

  get #isCopying(): boolean {
    const { state } = this.#standing;
    return state === 'lost' || state === 'copying';
  }

  /** Whether the pages of these peers hold all that a former disk may have acknowledged. */
  #areEnough(supplies: (peer: NodeId) => boolean): boolean {
    const { others, ownSets } = this.#standing;
    // If the sets are unknown, any peer may be needed for one of them.
    if (!ownSets) return others.every(supplies);
    return ownSets.every((replicas) => replicas.filter(supplies).length >= copiesNeeded(replicas.length));
  }
}
