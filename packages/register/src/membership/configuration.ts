import { compareNatural, invariant, type NodeId } from '@synod/kernel';
import { nodesIn, numberOf, stageOf, type Layout } from '../layout/layout.js';
import type { StoredVote } from '../layout/vote.js';
import type { Incarnation } from './incarnation.js';

/**
 * Records that a node has a new disk, and that its former disk does not count any more. Either the operator has ordered
 * that, or the new disk has asked for it (see `isClaim`), or a layout has added the node again (see `admissionsIn`).
 */
export interface Replacement {
  readonly node: NodeId;
  /** Rises with every replacement of this node, from 1. */
  readonly version: number;
  /** Identity of the new disk. */
  readonly disk: Incarnation;
  /** The `host:port` of the server with the new disk. The register protocol passes it on to the transport. */
  readonly address: string;
  /** Whether the new disk has copied all that it must, so that the node is ready again. */
  readonly done: boolean;
  /**
   * Whether the new disk asked for the replacement itself, after it found that the node's disk was lost. The node has
   * not moved, so `address` is ignored, except by releases up to 0.4.0, which treat a claim as the operator's
   * replacement. A replacement that a layout implies (`admissionsIn`) inherits this flag from the node's previous one.
   */
  readonly isClaim?: boolean | undefined;
}

/**
 * All replacements that the sender knows. Sent, for example, when the list or the layout changes, when two nodes find
 * that theirs differ, and when nodes connect after any such change.
 */
export interface ConfigurationMessage {
  readonly type: 'configuration';
  readonly replacements: readonly Replacement[];
  /** The sender's layout. Absent before the first change of layout, and while the sender's disk has no cluster id. */
  readonly layout?: Layout | undefined;
  /** The identity of the sender's disk. Releases up to 0.4.0 leave it out. */
  readonly sender?: Incarnation | undefined;
}

/** What a node stores about layouts. */
export interface StoredLayouts {
  /** The latest layout. Absent before the first change. */
  readonly layout: Layout | undefined;
  /**
   * Whether this disk has both a layout and the cluster id. A new disk gets the id when a node of its group sends it
   * the layout over a link.
   */
  readonly isInHistory: boolean;
  readonly vote: StoredVote | undefined;
  /** The number of the last layout whose keys the node has all copied. Release 0.3.0 stores none, which reads as 0. */
  readonly copiedLayout?: number | undefined;
}

/**
 * The replacements that a layout implies. Each is for a node that was replaced earlier, was then left without keys, and
 * has been added again with another disk. See `LayoutNode.version`.
 */
export function admissionsIn({ nodes }: Layout): Replacement[] {
  return nodes.flatMap(({ id, version, disk, address, isClaim }) =>
    version === undefined ? [] : [{ node: id, version, disk: disk!, address, done: true, ...(isClaim && { isClaim }) }],
  );
}

/**
 * Converts `Layout.replaced` into replacements, for the nodes that the layout lists. That list does not say whether a
 * disk has finished copying, so each counts as unfinished until a peer says otherwise.
 */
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

/**
 * Identifies a configuration: its replacements and the stage of its layout. Requests carry it as `mark`, and only a
 * node with the same id answers, so all members of a quorum agree on which disks count.
 */
export type ConfigId = string;

/** The configuration id of a cluster in which no disk was replaced and the layout has never changed. */
export const initialConfigId: ConfigId = '0'.repeat(16);

/**
 * A node's knowledge of the current layout, and of the latest replacement of each node. Merging keeps each node's
 * replacement with the higher version, or at equal versions the greater disk. So nodes reach the same configuration
 * without consensus, in whichever order they hear of the replacements.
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

  /** @param sender - The identity of this node's disk, which `message` names as its sender. */
  constructor(sender?: Incarnation) {
    this.#sender = sender;
  }

  setLayout(layout: Layout, isInHistory: boolean): void {
    invariant(stageOf(layout) >= stageOf(this.layout), 'a node never returns to an earlier layout');
    invariant(isInHistory || !this.isInHistory, 'a disk never loses its cluster id');
    [this.layout, this.isInHistory] = [layout, isInHistory];
    this.#mark = configIdOf(this.#latest.values(), stageOf(layout));
  }

  /**
   * The `layouts` field of the node's record. It is left out if there is no layout and no vote, so that earlier
   * releases can read the record.
   */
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

  /** The latest replacement of each node, in natural order of the nodes' names. */
  get replacements(): Replacement[] {
    return [...this.#latest.values()].sort((a, b) => compareNatural(a.node, b.node));
  }

  /**
   * The replacements that the operator has made. Unlike claims, they can change a node's address, so the transport
   * needs them.
   */
  get moves(): Replacement[] {
    return this.replacements.filter(({ isClaim }) => !isClaim);
  }

  of(node: NodeId): Replacement | undefined {
    return this.#latest.get(node);
  }

  /**
   * Merges replacements into this configuration. Returns the entries that have changed, such as new or newly finished
   * ones.
   */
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

  /**
   * Whether this configuration knows of a replacement, or of a detail such as its completion, that the given list
   * lacks.
   */
  exceeds(replacements: readonly Replacement[]): boolean {
    const other = new Configuration();
    other.merge(replacements);
    return other.merge(this.replacements).length > 0;
  }
}

/**
 * Merges two replacements of one node: the higher version wins, then the greater disk. Returns `known` itself if
 * `other` adds nothing.
 */
function greater(known: Replacement, other: Replacement): Replacement {
  const order = known.version - other.version || compare(known.disk, other.disk);
  if (order !== 0) return order > 0 ? known : other;
  // Both describe the same replacement, so their fields are merged. One may lack `isClaim`, which releases up to 0.4.0
  // drop.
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
