import { compareNatural, quorumSize, type Effects, type NodeId } from '@synod/kernel';
import type { LayoutNode } from '../layout/layout.js';
import type { Replacement } from './configuration.js';
import { noDisk, type Incarnation } from './incarnation.js';
import type { Peer } from '../messages.js';
import type { PeerStatus, RegisterProtocol } from '../protocol.js';
import { nameInKey, registerKeys } from '../replica/records.js';

/**
 * Tracks which peers have confirmed this disk, and which disk is on record for each peer. Before an initial member
 * serves a replica set, *all* other replicas of that set store its disk's identity. A node that starts with an empty
 * disk therefore learns from any of them that it had a former disk. An ordinary introduction does not overwrite a
 * record. A replacement does, including one that a release up to 0.4.0 asks for in its introduction, and so do the
 * pages that a recovering disk receives.
 */
export class DiskRegistration {
  #others: ReadonlySet<NodeId>;
  readonly #identity: Incarnation;
  /** Identities of the peers' disks. */
  readonly #peers = new Map<NodeId, Incarnation>();
  /** Former disks of peers, whose successors this node admitted while it ran a release up to 0.4.0. */
  readonly #superseded = new Set<Incarnation>();
  /** The peers that have confirmed that they have this disk on record. */
  readonly #knownTo = new Set<NodeId>();
  /** Caches the last list for which `isKnownTo` was true, because nearly every operation asks about the same one. */
  #allKnow: readonly NodeId[] | undefined;
  /**
   * Peers whose confirmation of this disk may have come from a former disk of theirs. They are sent another
   * introduction, and their earlier confirmation stays valid meanwhile.
   */
  readonly #renewed = new Set<NodeId>();
  readonly #linked = new Set<NodeId>();
  /** The peers that have accepted a link with this disk since the node started. */
  readonly #met = new Set<NodeId>();

  constructor(others: readonly NodeId[], identity: Incarnation) {
    this.#others = new Set(others);
    this.#identity = identity;
  }

  setOthers(others: readonly NodeId[]): void {
    this.#others = new Set(others);
  }

  /** Forgets the nodes that are no peers any more, and learns the disks that a layout names for new ones. */
  meet(nodes: readonly LayoutNode[], linked: ReadonlySet<NodeId>, effects: Effects<RegisterProtocol>): void {
    for (const node of new Set([...this.#peers.keys(), ...this.#knownTo, ...this.#met])) {
      if (this.#others.has(node)) continue;
      if (this.#peers.delete(node)) effects.put(registerKeys.peer(node), undefined);
      if (this.#knownTo.delete(node)) effects.put(registerKeys.known(node), undefined);
      for (const set of [this.#renewed, this.#linked, this.#met]) set.delete(node);
    }
    for (const { id, disk } of nodes)
      if (disk && this.#others.has(id) && !this.#peers.has(id)) this.learn(id, disk, effects);
    for (const peer of linked) this.link(peer, true);
    this.#allKnow = undefined;
  }

  /** Deletes the recorded disks of all peers, and the peers' confirmations of this disk. */
  forgetPeers(effects: Effects<RegisterProtocol>): void {
    for (const node of this.#peers.keys()) effects.put(registerKeys.peer(node), undefined);
    this.#peers.clear();
    this.forgetConfirmations(effects);
  }

  forgetConfirmations(effects: Effects<RegisterProtocol>): void {
    for (const node of this.#knownTo) effects.put(registerKeys.known(node), undefined);
    this.#knownTo.clear();
    this.#allKnow = undefined;
  }

  /**
   * Loads a stored `peer` record at startup. Its storage key tells whether it names a peer's current disk or a
   * superseded one.
   */
  recoverPeer(key: string, identity: Incarnation): void {
    if (key === registerKeys.superseded(identity)) this.#superseded.add(identity);
    else this.#peers.set(nameInKey(key), identity);
  }

  recoverKnown(peer: NodeId): void {
    this.#knownTo.add(peer);
  }

  /** Whether all these nodes have confirmed this disk. */
  isKnownTo(nodes: readonly NodeId[]): boolean {
    if (nodes === this.#allKnow) return true;
    for (const node of nodes) if (!this.#knownTo.has(node)) return false;
    this.#allKnow = nodes;
    return true;
  }

  /** The peers that have confirmed this disk. */
  get knownTo(): NodeId[] {
    return [...this.#knownTo];
  }

  /**
   * Whether this node admitted a successor of the given disk while it ran a release up to 0.4.0, and has another disk
   * on record for the peer now.
   */
  hasSuperseded(peer: NodeId, identity: Incarnation): boolean {
    // Without a current record, nothing is refused: a node that has stopped being a peer may have been admitted with
    // that disk again, without this node hearing of it.
    const known = this.#peers.get(peer);
    return known !== undefined && known !== identity && this.#superseded.has(identity);
  }

  get linked(): ReadonlySet<NodeId> {
    return this.#linked;
  }

  link(peer: NodeId, up: boolean): void {
    if (!up) this.#linked.delete(peer);
    else if (this.#others.has(peer)) {
      this.#linked.add(peer);
      this.#met.add(peer);
    }
  }

  /**
   * Whether this node, together with those of a set's other replicas that have accepted a link since it started, is a
   * majority of the set.
   */
  hasMetMajority(others: readonly NodeId[]): boolean {
    if (this.#met.size === this.#others.size) return true;
    return others.filter((node) => this.#met.has(node)).length + 1 >= quorumSize(others.length + 1);
  }

  /** The identity of a peer's disk, as far as this node knows. */
  identityOf(peer: NodeId): Incarnation | undefined {
    return this.#peers.get(peer);
  }

  /** Whether a linked peer still needs an introduction. */
  get isIncomplete(): boolean {
    for (const peer of this.#linked) if (!this.#knownTo.has(peer) || this.#renewed.has(peer)) return true;
    return false;
  }

  /**
   * Records the new disks of replaced peers. `sets` lists the other replicas of each of this node's sets.
   *
   * If a whole set with that peer has confirmed this disk, the peer's confirmation stays valid, because its new disk
   * learns this one's identity from the pages that it copies (`learnFrom`). Otherwise the suppliers of those pages may
   * not know this disk, so the confirmation is dropped, and the new disk must give its own.
   */
  renew(
    replacements: readonly Replacement[],
    sets: readonly (readonly NodeId[])[],
    effects: Effects<RegisterProtocol>,
  ): void {
    const served = sets.filter((others) => this.isKnownTo(others));
    for (const { node, disk } of replacements) {
      if (!this.#others.has(node)) continue;
      this.learn(node, disk, effects);
      if (served.some((others) => others.includes(node))) this.#renewed.add(node);
      else if (this.#knownTo.delete(node)) effects.put(registerKeys.known(node), undefined);
    }
    this.#allKnow = undefined;
  }

  /**
   * Records the disks that a page's sender knows for the other nodes. They overwrite what this disk has learned from
   * introductions, because a superseded disk can introduce itself too.
   */
  learnFrom(peers: readonly Peer[], effects: Effects<RegisterProtocol>): void {
    for (const { node, identity } of peers) {
      if (this.#others.has(node)) this.learn(node, identity, effects);
    }
  }

  /** The disk on record for each peer, in natural order of the peers' names. */
  get peers(): Peer[] {
    return [...this.#peers]
      .map(([node, identity]) => ({ node, identity }))
      .sort((a, b) => compareNatural(a.node, b.node));
  }

  introduce(effects: Effects<RegisterProtocol>): void {
    for (const peer of this.#linked) this.introduceTo(peer, effects);
  }

  /** Records the first disk that a peer introduces during the bootstrap. */
  learnFirst(peer: NodeId, identity: Incarnation, effects: Effects<RegisterProtocol>): void {
    // An earlier confirmation from this peer may have come from another of its disks, so this node introduces itself
    // again.
    if (this.#knownTo.has(peer)) this.#renewed.add(peer);
    this.learn(peer, identity, effects);
  }

  /** Tells a peer which of its disks is on record. */
  answer(peer: NodeId, effects: Effects<RegisterProtocol>): void {
    effects.to(peer, { type: 'acquainted', identity: this.#peers.get(peer) ?? noDisk, sender: this.#identity });
  }

  /** Stores this disk as the one on record for the peer, in place of any other. */
  learn(peer: NodeId, identity: Incarnation, effects: Effects<RegisterProtocol>): void {
    if (this.#peers.get(peer) === identity) return;
    this.#peers.set(peer, identity);
    effects.put(registerKeys.peer(peer), { kind: 'peer', identity });
  }

  /**
   * Stores a peer's confirmation of this disk, if it comes from the disk that is on record for that peer. A peer that
   * runs on an empty disk has forgotten this node's first disk, and would confirm any other. A peer of release 0.4.0 or
   * earlier does not name its disk, and is believed.
   */
  confirmed(peer: NodeId, sender: Incarnation | undefined, effects: Effects<RegisterProtocol>): void {
    const isFromOtherDisk = sender !== undefined && sender !== this.#peers.get(peer);
    if (isFromOtherDisk) return;
    this.#renewed.delete(peer);
    if (this.#knownTo.has(peer)) return;
    this.#knownTo.add(peer);
    effects.put(registerKeys.known(peer), { kind: 'known' });
  }

  get status(): PeerStatus[] {
    return [...this.#others].sort(compareNatural).map((node) => ({
      node,
      linked: this.#linked.has(node),
      identity: this.#peers.get(node),
      knowsThis: this.#knownTo.has(node),
    }));
  }

  introduceTo(peer: NodeId, effects: Effects<RegisterProtocol>): void {
    if (this.#knownTo.has(peer) && !this.#renewed.has(peer)) return;
    effects.to(peer, { type: 'introduce', identity: this.#identity, replaces: undefined });
  }
}
