// What the steps of a change of layout are made of. They do no IO, so that the command, the servers and the simulator run
// the same code: a step yields a request for some nodes, and gets the reports of those that have answered.
import type { NodeId } from '@synod/kernel';
import type { LayoutCommand, LayoutReport } from '../protocol.js';
import { replicasOf } from '../replica-set.js';
import { hasMajority, setsIn, stageOf, type Layout, type LayoutNode, type Placement } from './layout.js';

/** How far the copy of a node is. */
export interface CopyProgress {
  readonly node: NodeId;
  /** How many keys it holds. */
  readonly cells: number;
  /** It changes with every page, also with one that brings no new key. */
  readonly position: number;
}

export interface Poll {
  readonly nodes: readonly LayoutNode[];
  readonly request: Omit<LayoutCommand, 'type'>;
  /** Why the last attempt has failed. The caller pauses before it goes on, or gives up. */
  readonly problem?: string | undefined;
  /** The copies that the step waits for. While they advance, the caller should not give up. */
  readonly copies?: readonly CopyProgress[] | undefined;
  /** The layout in the request serves all its keys, and the step only waits for single nodes. */
  readonly isInForce?: boolean | undefined;
}

export type Polls<T> = Generator<Poll, T, readonly LayoutReport[]>;

/** Leaves out the disks that another node does not take for the current ones. They may have been replaced since. */
export function undisputed(reports: readonly LayoutReport[]): LayoutReport[] {
  const named = reports.flatMap(({ peers }) => peers);
  return reports.filter(({ node, disk }) => named.every((peer) => peer.node !== node || peer.identity === disk));
}

/** The latest replacement of each node that any of these reports or layouts knows, in the order of `Configuration.merge`. */
export function replacedIn(sources: readonly (LayoutReport | Layout)[]): LayoutNode[] {
  const known = sources.flatMap(({ replaced = [] }) => replaced);
  known.sort((a, b) => a.version! - b.version! || (a.disk! < b.disk! ? -1 : 1));
  const latest = new Map(known.map((node) => [node.id, node]));
  return [...latest.values()];
}

/** Describes the first replica set of which these nodes are no majority. */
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

/** Names nodes that a change needs, and the ways to get them back. */
export function silenceOf(nodes: readonly LayoutNode[]): string {
  const name = nodes.length === 1 ? nodes[0]!.id : 'NODE';
  const replace = `start a new one with --replacement and run \`synod cluster replace ${name} HOST:PORT\``;
  return `no answer from ${showNodes(nodes)}: start ${nodes.length === 1 ? 'it' : 'each'} unless it runs, or if it is lost, ${replace}`;
}

export function laterThan(layout: Layout, reports: readonly LayoutReport[]): Layout | undefined {
  const later = reports.map((report) => report.layout).filter((other) => isLater(other, layout));
  return later.sort((a, b) => stageOf(b) - stageOf(a))[0];
}

/** A node without a stored layout reports its file as layout 0, although that may be the file of a later one. */
export function isLater(layout: Layout, other: Layout): boolean {
  return stageOf(layout) > stageOf(other) && layout.fingerprints.includes(other.fingerprints[0]!);
}

export function isSame(a: Layout, b: Layout): boolean {
  return stageOf(a) === stageOf(b) && a.fingerprints[0] === b.fingerprints[0];
}
