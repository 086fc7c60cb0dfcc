// One node's part in a change of layout. A layout says which nodes hold and write which keys. A change has these steps:
//
// 1. Choose. The nodes of the current layout agree on the next one by Paxos. `change-layout.ts` is the proposer.
// 2. Seal. A node that learns the chosen layout stops serving the keys that move. A sealed layout has `previous` set.
// 3. Copy. Each new replica copies those keys from a majority of their old replica set (`Handover`).
// 4. Open. Once a majority of each new set has copied, the layout is sent round without `previous`, and all keys are
//    served.
//
// This file ensures that a node only moves on to later layouts, and that it stores and forwards each layout together
// with the disk replacements that came with it. Say that S1 gets a new disk, and a key then moves to S1, S2 and S4. If
// S4 learned only the layout, it and the former disk of S1 would be a majority that misses the writes of the new S1 and
// S2.
//
// "History" in a name means the cluster id. A disk is "in the history" once it has that id, and serves nothing before.
import { SynodError, type Effects, type NodeId, type Time } from '@synod/kernel';
import { replacementsSentWith, type Replacement, type StoredLayouts } from '../membership/configuration.js';
import type { ConfigurationMessage, Page } from '../messages.js';
import type { RegisterOptions } from '../options.js';
import type { LayoutCommand, LayoutReport, RegisterProtocol, RegisterResult, RegisterStatus } from '../protocol.js';
import { groupsOf, namesOtherDisks } from './groups.js';
import { Handover, type HandoverParts } from './handover.js';
import { numberOf, stageOf, validateLayout, type Layout } from './layout.js';
import type { Vote } from './vote.js';

interface KeeperParts extends HandoverParts {
  readonly vote: Vote;
  readonly layouts: RegisterOptions['layouts'];
}

/** Learns and spreads layouts, votes on the next one, and copies the keys that a layout gives to this node. */
export class LayoutKeeper {
  readonly #parts: KeeperParts;
  readonly #linked = new Set<NodeId>();
  #handover: Handover | undefined;
  /** The number of the layout on disk. */
  #storedNumber = 0;
  #askedAt: Time = Number.NEGATIVE_INFINITY;

  constructor(parts: KeeperParts) {
    this.#parts = parts;
  }

  get isIdle(): boolean {
    return this.#isInformed && this.isComplete;
  }

  get hasLayout(): boolean {
    return this.#parts.configuration.layout !== undefined;
  }

  /** Whether this node has copied all the keys that its current layout gives it. */
  get isComplete(): boolean {
    const { copiedLayout, layoutNumber } = this.#parts.configuration;
    return copiedLayout >= layoutNumber;
  }

  get status(): Pick<RegisterStatus, 'isSealed' | 'isIncomplete'> {
    const isSealed = this.#parts.configuration.layout?.previous !== undefined;
    return { ...(isSealed && { isSealed }), ...(!this.isComplete && { isIncomplete: true }) };
  }

  /**
   * Activates the stored layout at startup, or the one that the server has fetched from a peer if that is later.
   * Returns false if there is neither, so that the node runs with the layout of its options.
   */
  recover(stored: StoredLayouts | undefined, isNewDisk: boolean): boolean {
    const { layouts, configuration, membership, vote } = this.#parts;
    vote.stored = stored?.vote;
    configuration.copiedLayout = stored?.copiedLayout ?? 0;
    if (stored?.layout) this.#storedNumber = numberOf(stored.layout);
    const layout = stageOf(layouts?.fetched) > stageOf(stored?.layout) ? layouts!.fetched : stored?.layout;
    if (layout) this.#use(layout, stored?.layout ? stored.isInHistory : !isNewDisk && membership.standing.hasHistory);
    return layout !== undefined;
  }

  /**
   * Stores the layout that `recover` has activated. This runs in the first step after a start, because recovery cannot
   * write.
   */
  begin(effects: Effects<RegisterProtocol>): void {
    const { configuration, layouts } = this.#parts;
    if (!configuration.layout) return;
    this.#store(replacementsSentWith({ ...configuration.layout, replaced: layouts?.fetched?.replaced }), effects);
  }

  link(peer: NodeId, up: boolean, effects: Effects<RegisterProtocol>): void {
    if (up) this.#linked.add(peer);
    else this.#linked.delete(peer);
    if (up) this.#handover?.askAgain(peer);
    // Nodes that share a replica set with this one get the layout from `Membership.link`. All others get it here.
    if (up && !this.#parts.membership.standing.isPeer(peer)) this.tell(peer, effects);
  }

  /**
   * Once the layout has changed, sends the configuration to a node that shares no replica set with this one. Such a
   * node may run with an outdated cluster file, in which the two are still peers. The message includes the layout only
   * if this disk has the cluster id.
   */
  tell(node: NodeId, effects: Effects<RegisterProtocol>): void {
    const { configuration } = this.#parts;
    if (configuration.layout) effects.to(node, configuration.message);
  }

  tick(effects: Effects<RegisterProtocol>, now: Time): void {
    this.#noteCopy(effects);
    this.#handover?.tick(this.#linked, effects, now);
    if (this.#isInformed || now - this.#askedAt < this.#parts.resendMs) return;
    // Sending this node's configuration also asks for news: a node that has a later layout answers with its own.
    this.#askedAt = now;
    effects.toAll(this.#linked, this.#parts.configuration.message);
  }

  paged(from: NodeId, page: Page, effects: Effects<RegisterProtocol>, now: Time): void {
    this.#handover?.paged(from, page, effects, now);
    this.#noteCopy(effects);
  }

  restart(): void {
    this.#handover?.restart();
  }

  /**
   * Handles the layout in another node's configuration message. Adopts a later layout, although a node that is
   * bootstrapping ignores some senders (see `AdmissionState.isStranger` and `#isRelievedBy`). Answers an earlier layout
   * with its own, if this disk has the cluster id. Returns whether the message has given this node a later layout or
   * the cluster id.
   */
  heard(from: NodeId, message: ConfigurationMessage, effects: Effects<RegisterProtocol>): boolean {
    const { configuration, membership, layouts } = this.#parts;
    const { layout, replacements, sender } = message;
    const [own, theirs] = [stageOf(configuration.layout), stageOf(layout)];
    if (theirs < own && configuration.isInHistory) effects.to(from, configuration.message);
    if (!layout || !layouts) return false;
    if (own === 0 && membership.standing.isStranger(from, sender) && !this.#isRelievedBy(layout)) return false;
    if (theirs <= own && configuration.isInHistory) return false;
    const latest = theirs > own ? layout : configuration.layout!;
    const isInHistory = membership.standing.hasHistory || this.#mayTakeIdFrom(from, latest);
    if (theirs <= own && !isInHistory) return false;
    this.#take(latest, replacements, isInHistory, effects);
    return true;
  }

  /**
   * Handles a request of the proposer. Adopts the layout `learn` if it is later and belongs to this cluster. If there
   * is a ballot, and the node is ready and has that layout open, it then votes on the next layout (see `Vote.cast`).
   * Returns this node's report.
   */
  invoke({ learn, ballot, proposal }: LayoutCommand, effects: Effects<RegisterProtocol>): RegisterResult {
    const { layouts, configuration, membership, vote } = this.#parts;
    const error = layouts
      ? ((learn && validateLayout(learn)) ?? (proposal && validateLayout(proposal)))
      : new SynodError('invalid_argument', 'this node was started without the option `layouts`');
    if (error) return { type: 'error', error };
    if (learn && stageOf(learn) > stageOf(configuration.layout) && this.#belongsTo(learn)) {
      this.#take(learn, replacementsSentWith(learn), membership.standing.hasHistory, effects);
    }
    const own = this.#layout;
    const isCurrent = learn?.fingerprints.join() === own.fingerprints.join() && !own.previous;
    if (ballot && isCurrent && membership.standing.isReady) {
      vote.cast(numberOf(own), ballot, proposal);
      membership.save(effects);
    }
    return { type: 'layout', report: this.#report };
  }

  /**
   * False while this node must keep asking others for their layout: its own is sealed and may have been opened
   * meanwhile, or it has keys to serve and still lacks the cluster id, which comes with a peer's layout.
   */
  get #isInformed(): boolean {
    const { layout, isInHistory } = this.#parts.configuration;
    if (!layout) return true;
    const lacksId = !isInHistory && this.#parts.membership.standing.hasKeys;
    return !lacksId && !layout.previous;
  }

  /**
   * Whether this disk is empty, and the layout lists its node but gives it no keys, not even ones to hand over. Such a
   * layout is accepted even from a node that has not confirmed this disk. With an outdated cluster file, the disk would
   * otherwise wait forever for confirmations from nodes that are not its peers any more. This is safe, because no
   * replica set depends on a node without keys.
   */
  #isRelievedBy(layout: Layout): boolean {
    return this.#isEmpty && this.#belongsTo(layout) && !groupsOf(layout).has(this.#parts.self);
  }

  /**
   * Whether this disk may take its cluster id from this sender of a layout. Each group of nodes that shared keys
   * connect may have a cluster id of its own, so the sender must be in this node's group, unless this node is alone in
   * it.
   */
  #mayTakeIdFrom(peer: NodeId, layout: Layout): boolean {
    const group = groupsOf(layout).get(this.#parts.self);
    // A node without keys needs no id, and can still join any group as long as it has none.
    if (!group) return false;
    // A node that shares its keys with no other node may take any sender's id, because it has no peer to match.
    return group.has(peer) || group.size === 1;
  }

  get #layout(): Layout {
    return this.#parts.configuration.layout ?? this.#parts.layouts!.first;
  }

  get #isEmpty(): boolean {
    const { membership, registers } = this.#parts;
    return !membership.standing.hasHistory && registers.size === 0;
  }

  /**
   * Whether a layout belongs to this disk's cluster. An empty disk only needs to be listed, or to have a layout
   * already. For any other disk, the layout's fingerprints must continue those of the stored layout. If none is stored,
   * the fingerprint of the node's cluster file may be at any position, because the node may have been started with the
   * file of a later layout.
   */
  #belongsTo(layout: Layout): boolean {
    const { self, configuration, membership } = this.#parts;
    const { nodes, fingerprints } = layout;
    if (this.#isEmpty) return nodes.some(({ id }) => id === self) || configuration.layout !== undefined;
    const ownDisk = { node: self, identity: membership.standing.diskOf(self)! };
    // A layout that names only other disks for this node and its peers may come from another bootstrap of the cluster.
    // Refusing it loses nothing, because the layouts of this disk's own cluster also arrive over its links.
    if (namesOtherDisks(layout, [ownDisk, ...membership.registration.peers])) return false;
    const own = this.#layout.fingerprints;
    return configuration.layout ? own.every((one, i) => one === fingerprints[i]) : fingerprints.includes(own[0]!);
  }

  get #report(): LayoutReport {
    const { self, configuration, membership, registers, vote } = this.#parts;
    const layout = this.#layout;
    const replaced = configuration.replacements.map(({ node, address, disk, version, isClaim }) => ({
      id: node,
      address,
      disk,
      version,
      ...(isClaim && { isClaim }),
    }));
    return {
      node: self,
      disk: membership.standing.diskOf(self)!,
      peers: membership.registration.peers,
      layout: { ...layout, replaced },
      isEmpty: this.#isEmpty,
      isReady: membership.standing.isReady,
      hasCopied: layout.previous !== undefined && this.#handover!.isComplete,
      isComplete: this.isComplete,
      cells: registers.size,
      copyPosition: this.#handover?.position ?? 0,
      unlinked: membership.registration.status.flatMap(({ node, linked }) => (linked ? [] : node)),
      replaced,
      ...vote.after(numberOf(layout)),
    };
  }

  /**
   * Activates and stores a layout, and forwards it to all linked nodes if this disk has the cluster id. `replacements`
   * came with the layout. They are merged first, so that no node learns the layout from this one without them.
   */
  #take(
    layout: Layout,
    replacements: readonly Replacement[],
    isInHistory: boolean,
    effects: Effects<RegisterProtocol>,
  ): void {
    this.#use(layout, isInHistory);
    this.#store(replacements, effects);
    if (isInHistory) effects.toAll(this.#linked, this.#parts.configuration.message);
  }

  #use(received: Layout, isInHistory: boolean): void {
    // Replacements have their own records, which `#store` writes.
    const layout = { ...received };
    delete layout.replaced;
    const { configuration, membership, registers, layouts } = this.#parts;
    configuration.setLayout(layout, isInHistory);
    registers.setLayout(layout);
    membership.setLayout(layout);
    this.#handover = new Handover(this.#parts, layout);
    layouts?.onLayout?.(layout);
  }

  #store(replacements: readonly Replacement[], effects: Effects<RegisterProtocol>): void {
    const { configuration, membership } = this.#parts;
    const isNew = configuration.layoutNumber > this.#storedNumber;
    this.#storedNumber = configuration.layoutNumber;
    membership.save(effects);
    membership.meetLayout(this.#layout, replacements, isNew, this.#linked, effects);
    this.#noteCopy(effects);
  }

  /**
   * If the copy is complete, stores that fact, so that the copy is not repeated once the layout is open. A node that
   * restarts while the layout is still sealed starts its copy again.
   */
  #noteCopy(effects: Effects<RegisterProtocol>): void {
    const { configuration, membership } = this.#parts;
    const { layout, layoutNumber, copiedLayout } = configuration;
    // The handover of a sealed layout copies only the keys that move. If this node never finished copying for the
    // previous layout, it may lack other keys too, so that handover does not make it complete.
    const lacksOthers = copiedLayout < layoutNumber - 1 && !this.#handover?.coversAll;
    if (!this.isComplete && !lacksOthers && this.#handover?.isComplete) {
      configuration.copiedLayout = layoutNumber;
      membership.save(effects);
    }
    // A finished handover is kept while the layout is sealed, because `hasCopied` in this node's report is read from
    // it.
    if (this.isComplete && !layout?.previous) this.#handover = undefined;
  }
}
