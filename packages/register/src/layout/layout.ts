import { quorumSize, SynodError, type NodeId } from '@synod/kernel';
import { replicationByPattern, type KeyPattern } from '../key-patterns.js';
import type { Incarnation } from '../membership/incarnation.js';
import { replicasOf, type Replication } from '../replica-set.js';

/** Only tokens have keys with this prefix. */
export const tokenPrefix = 'token/';
/**
 * A layout's size is limited because it must fit into one message between peers, together with the previous placement.
 */
const maxLayoutBytes = 1 << 20;

export interface LayoutNode {
  readonly id: NodeId;
  /** The node's `host:port`. The register protocol passes it on, and does not interpret it. */
  readonly address: string;
  /**
   * In a list of replacements, the new disk. In a layout's `nodes`, the node's disk when the layout was proposed, if
   * that was known. A replacement of the node takes precedence over the latter.
   */
  readonly disk?: Incarnation | undefined;
  /**
   * In a list of replacements, the replacement's version. In a layout's `nodes`, it is set if the node was once
   * replaced, was later left without keys, and is added again with another disk. Peers never forget a replacement, and
   * would refuse that disk. So this entry counts as a further replacement, with this version.
   */
  readonly version?: number | undefined;
  /**
   * See `Replacement.isClaim`. Set only together with `version`. In a layout's `nodes`, it is carried over from the
   * node's previous replacement.
   */
  readonly isClaim?: boolean | undefined;
  /**
   * Whether the node is new in this layout, has another address, or becomes a replica or the single writer of some
   * keys.
   */
  readonly gainsRole?: boolean | undefined;
}

export interface LayoutPattern extends KeyPattern {
  /**
   * Whether some keys of this pattern once had another writer, whose unfinished writes may still reach a replica at any
   * time.
   */
  readonly isHandedOver?: boolean | undefined;
  /** A token's initial value. The register protocol passes it on, and does not interpret it. */
  readonly initial?: string | undefined;
}

/** Which nodes hold and write which keys. */
export interface Placement {
  readonly nodes: readonly LayoutNode[];
  readonly registers: readonly LayoutPattern[];
  /** One entry for each token. A token's key is matched exactly, even if it ends with `*`. */
  readonly tokens: readonly LayoutPattern[];
}

/** One of a cluster's numbered placements. Number 0 is the configuration with which the cluster was bootstrapped. */
export interface Layout extends Placement {
  /** A hash of each layout's cluster file, from layout 0 up to this one. The last index is this layout's number. */
  readonly fingerprints: readonly string[];
  /**
   * The previous placement. It is present only while this layout is *sealed*, which means that the keys that move are
   * being copied and are not served. A layout without it is *open*.
   */
  readonly previous?: Placement | undefined;
  /**
   * The latest replacement of each node that the sender of this layout knows. This list is not part of the value that
   * Paxos chose. It accompanies a layout in commands and reports, so that no node can learn a new replica set and still
   * count a replaced disk in it.
   *
   * @internal
   */
  readonly replaced?: readonly LayoutNode[] | undefined;
}

/** Keys that all match the pattern `from` in the old placement, and the pattern `to` in the new one. */
export interface Move {
  /** A key, or a prefix followed by `*`. */
  readonly key: string;
  readonly from: LayoutPattern | undefined;
  readonly to: LayoutPattern | undefined;
}

export function numberOf({ fingerprints }: Layout): number {
  return fingerprints.length - 1;
}

/**
 * A number that rises with each step of a change: layout n has stage 2n - 1 while it is sealed, and 2n once it is open.
 */
export function stageOf(layout: Layout | undefined): number {
  return layout ? 2 * numberOf(layout) - (layout.previous ? 1 : 0) : 0;
}

/** Returns a lookup from a key to its pattern. */
export function patternsIn({ registers, tokens }: Placement): (key: string) => LayoutPattern | undefined {
  const byPattern = replicationByPattern(registers);
  const byToken = new Map(tokens.map((token) => [token.key, token]));
  return (key) => (key.startsWith(tokenPrefix) ? byToken.get(key) : byPattern(key));
}

export function setsIn(...placements: readonly (Placement | undefined)[]): LayoutPattern[] {
  return placements.flatMap((placement) => (placement ? [...placement.registers, ...placement.tokens] : []));
}

/** The nodes of all placements. For an id that several have, the first one counts. */
export function nodesIn(...placements: readonly (Placement | undefined)[]): LayoutNode[] {
  const all = placements.flatMap((placement) => placement?.nodes ?? []);
  return all.filter(({ id }, i) => all.findIndex((node) => node.id === id) === i);
}

/** Whether the node is a replica of any key. */
export function holdsKeys(placement: Placement, node: NodeId): boolean {
  return setsIn(placement).some(({ writer, replicas }) => writer === node || replicas.includes(node));
}

export function isSameSet(a: Replication | undefined, b: Replication | undefined): boolean {
  if (!a || !b) return a === b;
  return a.writer === b.writer && replicasOf(a).join('\n') === replicasOf(b).join('\n');
}

export function hasMajority(set: Replication, counts: (node: NodeId) => boolean): boolean {
  const replicas = replicasOf(set);
  return replicas.filter(counts).length >= quorumSize(replicas.length);
}

/** Divides all keys into groups that move together. It includes those that stay as they are. */
export function movesBetween(from: Placement, to: Placement): Move[] {
  const [before, after] = [patternsIn(from), patternsIn(to)];
  const probes = new Map<string, string>();
  // Each pattern is looked up in both placements by a sample key. For a prefix, the sample ends in a lone surrogate,
  // which no pattern contains, so it cannot match an exact key or a longer prefix.
  for (const { key } of [...from.registers, ...to.registers]) probes.set(key, key.replace(/\*$/, '\ud800'));
  for (const { key } of [...from.tokens, ...to.tokens]) probes.set(key, key);
  return [...probes].map(([key, probe]) => ({ key, from: before(probe), to: after(probe) }));
}

/** The nodes of `to` that have another address in `from`. */
export function readdressed(from: Placement, to: Placement): LayoutNode[] {
  return to.nodes.filter(({ id, address }) => from.nodes.some((node) => node.id === id && node.address !== address));
}

/** The nodes of `to` that gain a role. See `LayoutNode.gainsRole`. */
export function gainersOf(from: Placement, to: Placement): LayoutNode[] {
  const gainers = new Set(readdressed(from, to).map(({ id }) => id));
  for (const move of movesBetween(from, to)) {
    if (!move.to) continue;
    const before = move.from ? replicasOf(move.from) : [];
    for (const node of replicasOf(move.to)) if (!before.includes(node)) gainers.add(node);
    if (move.to.writer !== move.from?.writer) gainers.add(move.to.writer);
  }
  return to.nodes.filter(({ id }) => gainers.has(id) || !from.nodes.some((node) => node.id === id));
}

/**
 * The sealed layout that follows an open one. Throws `SynodError` `invalid_argument` if keys would lose their replica
 * set, because nothing would hold their values, or if the new layout fails `validateLayout`.
 */
export function successorOf(current: Layout, target: Placement, fingerprint: string): Layout {
  const moves = movesBetween(current, target);
  const dropped = moves.filter(({ from, to }) => from && !to).map(({ key }) => JSON.stringify(key));
  if (dropped.length > 0) {
    const problem = `${dropped.slice(0, 5).join(', ')} would have no replica set`;
    throw new SynodError('invalid_argument', `${problem}: keys and tokens cannot be removed, so keep them in the file`);
  }
  const handedOver = new Set(
    moves.filter(({ from, to }) => from && (from.isHandedOver || from.writer !== to!.writer)).map(({ to }) => to),
  );
  const marked = (pattern: LayoutPattern): LayoutPattern => ({ ...pattern, isHandedOver: handedOver.has(pattern) });
  const { nodes, registers, tokens } = current;
  const gainers = gainersOf(current, target);
  const layout = {
    nodes: target.nodes.map((node) => (gainers.includes(node) ? { ...node, gainsRole: true } : node)),
    registers: target.registers.map(marked),
    tokens: target.tokens.map(marked),
    fingerprints: [...current.fingerprints, fingerprint],
    previous: { nodes, registers, tokens },
  };
  const error = validateLayout(layout);
  if (error) throw error;
  return layout;
}

/** Returns an error if no node could run with this layout. */
export function validateLayout(layout: Layout): SynodError | undefined {
  const wrong = (what: string): SynodError => new SynodError('invalid_argument', `layout: ${what}`);
  if (stageOf(layout) < 0) return wrong('it needs one fingerprint for each layout so far');
  const { replaced = [], ...chosen } = layout;
  if (Buffer.byteLength(JSON.stringify(chosen)) > maxLayoutBytes) return wrong(`it exceeds ${maxLayoutBytes} bytes`);
  const isReplacement = (node: LayoutNode): boolean => node.id !== '' && node.address !== '' && hasVersionAndDisk(node);
  if (!replaced.every(isReplacement)) return wrong('a replacement needs a node, an address, a version and a disk');
  for (const placement of layout.previous ? [layout, layout.previous] : [layout]) {
    const ids = new Set(placement.nodes.map(({ id }) => id));
    if (ids.size < placement.nodes.length || ids.has('any') || ids.has('')) return wrong('a node has an invalid name');
    const isAdmitted = (node: LayoutNode): boolean => node.version === undefined || hasVersionAndDisk(node);
    if (!placement.nodes.every(isAdmitted)) return wrong('a node with a version needs a disk');
    const isHeld = (set: Replication): boolean => set.replicas.length > 0 && replicasOf(set).every((id) => ids.has(id));
    const unheld = setsIn(placement).find((set) => !isHeld(set));
    if (unheld) return wrong(`the replicas of ${JSON.stringify(unheld.key)} must be among its nodes`);
  }
  return undefined;
}

function hasVersionAndDisk({ version = 0, disk = '' }: LayoutNode): boolean {
  return version >= 1 && /^[0-9a-f]{16}$/.test(disk);
}
