// Building blocks for the steps of a change of layout. Each step is a generator that yields a request for some nodes (a
// `Poll`), and is resumed with the reports of those that have answered. The steps do no IO, so `synod cluster apply`
// and the simulator can run the same code.
import type { NodeId } from '@synod/kernel';
import type { LayoutCommand, LayoutReport } from '../protocol.js';
import { replicasOf } from '../replica-set.js';
import { hasMajority, setsIn, stageOf, type Layout, type LayoutNode, type Placement } from './layout.js';

/** A node's progress in copying the keys that a layout gives it. */
export interface CopyProgress {
  readonly node: NodeId;
  /** How many keys the node holds. */
  readonly cells: number;
  /**
   * The sum of the node's positions in the key lists of the peers from which it is still copying. The sum can fall when
   * a copy finishes or restarts, so watch for any change, not for a rise. Unlike `cells`, it also moves while the pages
   * bring no new keys.
   */
  readonly position: number;
}

export interface Poll {
  readonly nodes: readonly LayoutNode[];
  readonly request: Omit<LayoutCommand, 'type'>;
  /** Why the last attempt has failed. The caller pauses before it goes on, or gives up. */
  readonly problem?: string | undefined;
  /** The copies that the step waits for. While they advance, the caller should not give up. */
  readonly copies?: readonly CopyProgress[] | undefined;
  /**
   * Whether the layout in the request is already open and serving, so that the step only waits for individual nodes to
   * catch up.
   */
  readonly isInForce?: boolean | undefined;
}

export type Polls<T> = Generator<Poll, T, readonly LayoutReport[]>;

/**
 * Drops each report whose node is known to another reporting node by a different disk. It may come from a replaced
 * disk.
 */
export function undisputed(reports: readonly LayoutReport[]): LayoutReport[] {
  const named = reports.flatMap(({ peers }) => peers);
  return reports.filter(({ node, disk }) => named.every((peer) => peer.node !== node || peer.identity === disk));
}

/**
 * The latest replacement of each node that any of these reports or layouts knows. As in `Configuration.merge`, the
 * higher version wins, and then the greater disk identity.
 */
export function replacedIn(sources: readonly (LayoutReport | Layout)[]): LayoutNode[] {
  const known = sources.flatMap(({ replaced = [] }) => replaced);
  known.sort((a, b) => a.version! - b.version! || (a.disk! < b.disk! ? -1 : 1));
  const latest = new Map(known.map((node) => [node.id, node]));
  return [...latest.values()];
}

/**
 * Describes the first replica set in which the reporting nodes are not a majority. Undefined if they are a majority of
 * every set.
 */
export function lackIn(
  placements: readonly Placement[],
  reports: readonly LayoutReport[],
  what: string,
): string | undefined {
  const nodes = new Set(reports.map(({ node }) => node));
  const set = setsIn(...placements).find((one) => !hasMajority(one, (node) => nodes.has(node)));
  if (!set) return undefined;
  const replicas = replicasOf(set);
  const missing = replicas.filter((node) => !nodes.has(node)).join(', ');
  return `no majority of ${replicas.join(', ')}, the replicas of ${JSON.stringify(set.key)}, ${what} (missing: ${missing})`;
}

/** The nodes that have no report among these. */
export function absentFrom(reports: readonly LayoutReport[], nodes: readonly LayoutNode[]): LayoutNode[] {
  return nodes.filter(({ id }) => !reports.some(({ node }) => node === id));
}

export function showNodes(nodes: readonly LayoutNode[]): string {
  return nodes.map(({ id, address }) => `${id} at ${address}`).join(', ');
}

/** Builds the message that names the nodes that did not answer, and tells the operator how to bring them back. */
export function silenceOf(nodes: readonly LayoutNode[]): string {
  const name = nodes.length === 1 ? nodes[0]!.id : 'NODE';
  const replace = `start a new one with --replacement and run \`synod cluster replace ${name} HOST:PORT\``;
  return `no answer from ${showNodes(nodes)}: start ${nodes.length === 1 ? 'it' : 'each'} unless it runs, or if it is lost, ${replace}`;
}

export function laterThan(layout: Layout, reports: readonly LayoutReport[]): Layout | undefined {
  const later = reports.map((report) => report.layout).filter((other) => isLater(other, layout));
  return later.sort((a, b) => stageOf(b) - stageOf(a))[0];
}

/**
 * Whether `layout` is a later stage of the same cluster than `other`. The first fingerprint of `other` may be at any
 * position in `layout`, because a node without a stored layout reports its cluster file as layout 0, even if that is
 * the file of a later layout.
 */
export function isLater(layout: Layout, other: Layout): boolean {
  return stageOf(layout) > stageOf(other) && layout.fingerprints.includes(other.fingerprints[0]!);
}

export function isSame(a: Layout, b: Layout): boolean {
  return stageOf(a) === stageOf(b) && a.fingerprints[0] === b.fingerprints[0];
}
