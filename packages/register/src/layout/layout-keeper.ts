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

/** A node's part in changes of layout: it learns and spreads layouts, votes on the next one, and copies what moves to it. */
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

  /** Whether this node has copied all that its layout gives it. */
  get isComplete(): boolean {
    const { copiedLayout, layoutNumber } = this.#parts.configuration;
    return copiedLayout >= layoutNumber;
  }

  get status(): Pick<RegisterStatus, 'isSealed' | 'isIncomplete'> {
    const isSealed = this.#parts.configuration.layout?.previous !== undefined;
    return { ...(isSealed && { isSealed }), ...(!this.isComplete && { isIncomplete: true }) };
  }

  /** Takes the stored layout, or the later one that the node has fetched before its start. Returns whether there is one. */
  recover(stored: StoredLayouts | undefined, isNewDisk: boolean): boolean {
    const { layouts, configuration, membership, vote } = this.#parts;
    vote.stored = stored?.vote;
    configuration.copiedLayout = stored?.copiedLayout ?? 0;
    if (stored?.layout) this.#storedNumber = numberOf(stored.layout);
    const layout = stageOf(layouts?.fetched) > stageOf(stored?.layout) ? layouts!.fetched : stored?.layout;
    if (layout) this.#use(layout, stored?.layout ? stored.isInHistory : !isNewDisk && membership.standing.hasHistory);
    return layout !== undefined;
  }

  /** The first effects of an incarnation. */
  begin(effects: Effects<RegisterProtocol>): void {
    const { configuration, layouts } = this.#parts;
    if (!configuration.layout) return;
    this.#store(replacementsSentWith({ ...configuration.layout, replaced: layouts?.fetched?.replaced }), effects);
  }

  link(peer: NodeId, up: boolean, effects: Effects<RegisterProtocol>): void {
    if (up) this.#linked.add(peer);
    else this.#linked.delete(peer);
    // The membership sends it to the nodes that share a set with this one.
    if (up && !this.#parts.membership.standing.isPeer(peer)) this.tell(peer, effects);
  }

  /** Sends the layout to a node that shares no set with this one. If that introduces itself, it has an outdated file. */
  tell(node: NodeId, effects: Effects<RegisterProtocol>): void {
    const { configuration } = this.#parts;
    if (configuration.layout) effects.to(node, configuration.message);
  }

  tick(effects: Effects<RegisterProtocol>, now: Time): void {
    this.#noteCopy(effects);
    this.#handover?.tick(this.#linked, effects, now);
    if (this.#isInformed || now - this.#askedAt < this.#parts.resendMs) return;
    // A peer that knows more answers with it.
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

  /** Handles a peer's layout. Returns whether this node's has changed. */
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

  /** Learns the command's layout, and then votes on its successor if there is a ballot. */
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

  /** Whether it has no reason to expect another layout from its peers. */
  get #isInformed(): boolean {
    const { layout, isInHistory } = this.#parts.configuration;
    if (!layout) return true;
    const lacksId = !isInHistory && this.#parts.membership.standing.hasKeys;
    return !lacksId && !layout.previous;
  }

  /** An empty disk with an outdated file would wait for ever for peers that it no longer has. Nothing rests on a node without keys. */
  #isRelievedBy(layout: Layout): boolean {
    return this.#isEmpty && this.#belongsTo(layout) && !groupsOf(layout).has(this.#parts.self);
  }

  /** A disk gets the cluster id of the peer that brings it into the history, and another group may have another id. */
  #mayTakeIdFrom(peer: NodeId, layout: Layout): boolean {
    const group = groupsOf(layout).get(this.#parts.self);
    // A node without keys needs no id, and can still join any group as long as it has none.
    if (!group) return false;
    // The id of a node that is alone with its keys has to fit nobody's.
    return group.has(peer) || group.size === 1;
  }

  get #layout(): Layout {
    return this.#parts.configuration.layout ?? this.#parts.layouts!.first;
  }

  get #isEmpty(): boolean {
    const { membership, registers } = this.#parts;
    return !membership.standing.hasHistory && registers.size === 0;
  }

  /** A node without a stored layout may have been started with the configuration of any layout. */
  #belongsTo(layout: Layout): boolean {
    const { self, configuration, membership } = this.#parts;
    const { nodes, fingerprints } = layout;
    if (this.#isEmpty) return nodes.some(({ id }) => id === self) || configuration.layout !== undefined;
    const ownDisk = { node: self, identity: membership.standing.diskOf(self)! };
    // Its links tell it the layouts of its own lineage in any case.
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

  /** `replacements` are those of the layout's sender. They are merged before anything is sent, so that they travel on with it. */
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

  /** Stores that the copy is complete, so that it is not made again after the layout has opened or the node has restarted. */
  #noteCopy(effects: Effects<RegisterProtocol>): void {
    const { configuration, membership } = this.#parts;
    const { layout, layoutNumber, copiedLayout } = configuration;
    // The keys that stay in this layout may have been given to the node by an earlier one that it has not finished.
    const lacksOthers = copiedLayout < layoutNumber - 1 && !this.#handover?.coversAll;
    if (!this.isComplete && !lacksOthers && this.#handover?.isComplete) {
      configuration.copiedLayout = layoutNumber;
      membership.save(effects);
    }
    // While the layout is sealed, the handover also says whether this node counts for the opening.
    if (this.isComplete && !layout?.previous) this.#handover = undefined;
  }
}
