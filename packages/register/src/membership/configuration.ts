import { compareNatural, invariant, type NodeId } from '@synod/kernel';
import { nodesIn, numberOf, stageOf, type Layout } from '../layout/layout.js';
import type { StoredVote } from '../layout/vote.js';
import type { Incarnation } from './incarnation.js';

/** A node has another disk, by the operator's decision or by its own claim. The former disk no longer counts. */
export interface Replacement {
  readonly node: NodeId;
  /** Rises with every replacement of this node, from 1. */
  readonly version: number;
  /** Identity of the new disk. */
  readonly disk: Incarnation;
  /** Where the node is reached now: `host:port`. The protocol only carries it. */
  readonly address: string;
  /** Whether the new disk has copied all that it must, so that the node is ready again. */
  readonly done: boolean;
  /**
   * The node has asked for this itself, because it had no disk that counts. It has not moved, so only releases up to 0.4.0
   * use the address: they take a claim for the operator's decision.
   */
  readonly isClaim?: boolean | undefined;
}

/** All replacements that the sender knows. Sent when nodes connect, when the list grows, and when two lists differ. */
export interface ConfigurationMessage {
  readonly type: 'configuration';
  readonly replacements: readonly Replacement[];
  /** Absent before the first change of layout, and while the sender's disk has no history. */
  readonly layout?: Layout | undefined;
  /** The identity of the sender's disk. Releases up to 0.4.0 leave it out. */
  readonly sender?: Incarnation | undefined;
}

/** What a node stores about layouts. */
export interface StoredLayouts {
  /** The latest layout. Absent before the first change. */
  readonly layout: Layout | undefined;
  /** False for a new disk until a peer has sent it the layout, and so the name of the cluster's history. */
  readonly isInHistory: boolean;
  readonly vote: StoredVote | undefined;
  /** The number of the last layout whose keys the node has all copied. Release 0.3.0 stores none, which reads as 0. */
  readonly copiedLayout?: number | undefined;
}

/** The replacements that a layout stands for. See `LayoutNode.version`. */
export function admissionsIn({ nodes }: Layout): Replacement[] {
  return nodes.flatMap(({ id, version, disk, address, isClaim }) =>
    version === undefined ? [] : [{ node: id, version, disk: disk!, address, done: true, ...(isClaim && { isClaim }) }],
  );
}

/** The replacements of its nodes that have come with a layout. Only peers can say whether they are done. See `Layout.replaced`. */
export function replacementsSentWith(layout: Layout): Replacement[] {
  const listed = new Set(nodesIn(layout, layout.previous).map(({ id }) => id));
  const replaced = layout.replaced?.filter(({ id }) => listed.has(id)) ?? [];
  return replaced.map(({ id, version, disk, address, isClaim }) => ({
    node: id,
    version: version!,
    disk: disk!,
    address,
    done: false,
    ...(isClaim && { isClaim }),
  }));
}

/** Names what quorums consist of: two configurations have the same mark only with the same disks and stage of layout. */
export type ConfigId = string;

/** The mark of a cluster in which nobody was replaced. */
export const initialConfigId: ConfigId = '0'.repeat(16);

/**
 * Which disks are the nodes': the latest replacement of each. Configurations only grow, each node's by itself, so that
 * any two have a least one above both, whoever hears of which first.
 */
export class Configuration {
  readonly #latest = new Map<NodeId, Replacement>();
  #mark: ConfigId = initialConfigId;
  /** Undefined before the first change of layout. */
  layout: Layout | undefined;
  /** See `StoredLayouts.isInHistory`. */
  isInHistory = false;
  /** See `StoredLayouts.copiedLayout`. */
  copiedLayout = 0;
  readonly #sender: Incarnation | undefined;

  /** @param sender - The disk that sends this configuration to its peers, if any does. */
  constructor(sender?: Incarnation) {
    this.#sender = sender;
  }

  setLayout(layout: Layout, isInHistory: boolean): void {
    invariant(stageOf(layout) >= stageOf(this.layout), 'a node never returns to an earlier layout');
    [this.layout, this.isInHistory] = [layout, isInHistory];
    this.#mark = configIdOf(this.#latest.values(), stageOf(layout));
  }

  /** Nothing without a layout or a vote, so that earlier releases still read the node's record. */
  storedWith(vote: StoredVote | undefined): { layouts?: StoredLayouts } {
    const { layout, isInHistory, copiedLayout } = this;
    return layout || vote ? { layouts: { layout, isInHistory, vote, copiedLayout } } : {};
  }

  get layoutNumber(): number {
    return this.layout ? numberOf(this.layout) : 0;
  }

  get message(): ConfigurationMessage {
    const { replacements, layout, isInHistory } = this;
    return { type: 'configuration', replacements, sender: this.#sender, ...(isInHistory && { layout }) };
  }

  get mark(): ConfigId {
    return this.#mark;
  }

  /** In natural order of the nodes. */
  get replacements(): Replacement[] {
    return [...this.#latest.values()].sort((a, b) => compareNatural(a.node, b.node));
  }

  /** The replacements that the operator has made. Only they move a node, so only they concern its links. */
  get moves(): Replacement[] {
    return this.replacements.filter(({ isClaim }) => !isClaim);
  }

  of(node: NodeId): Replacement | undefined {
    return this.#latest.get(node);
  }

  /** Takes over what is greater. Returns the replacements that are new here, or done now. */
  merge(replacements: readonly Replacement[]): Replacement[] {
    const changed = replacements.flatMap((replacement) => {
      const { node } = replacement;
      const known = this.#latest.get(node);
      const merged = known ? greater(known, replacement) : replacement;
      if (merged === known) return [];
      invariant(!known || merged.version >= known.version, 'the version of a node never falls');
      this.#latest.set(node, merged);
      return [merged];
    });
    if (changed.length > 0) this.#mark = configIdOf(this.#latest.values(), stageOf(this.layout));
    return changed;
  }

  /** Whether somebody who knows of these alone does not know all that is known here. */
  exceeds(replacements: readonly Replacement[]): boolean {
    const other = new Configuration();
    other.merge(replacements);
    return other.merge(this.replacements).length > 0;
  }
}

/** Returns `known` itself if `other` adds nothing. */
function greater(known: Replacement, other: Replacement): Replacement {
  const order = known.version - other.version || compare(known.disk, other.disk);
  if (order !== 0) return order > 0 ? known : other;
  // Both tell of one replacement. A release up to 0.4.0 passes it on without `isClaim`.
  const address = other.address > known.address ? other.address : known.address;
  const done = known.done || other.done;
  const isClaim = known.isClaim || other.isClaim;
  const addsNothing = address === known.address && done === known.done && !isClaim === !known.isClaim;
  return addsNothing ? known : { ...known, address, done, ...(isClaim && { isClaim }) };
}

function compare(a: string, b: string): number {
  return a === b ? 0 : a < b ? -1 : 1;
}

/**
 * Disk identities are random, so their sum identifies a set of disks as reliably as each identifies a disk. The version
 * makes a difference if a node gets an earlier disk again.
 */
function configIdOf(replacements: Iterable<Replacement>, stage: number): ConfigId {
  let sum = BigInt(stage);
  for (const { disk, version } of replacements) sum += BigInt(`0x${disk}`) * BigInt(version);
  return BigInt.asUintN(64, sum).toString(16).padStart(16, '0');
}
