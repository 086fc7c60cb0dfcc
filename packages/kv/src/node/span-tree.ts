// An interval tree, which finds the spans that include a key without visiting the others.
//
// The tree is a treap: a search tree by the start of each span, and a heap by a pseudo-random priority, which keeps it shallow.
// Each node knows the highest end below it, so a search leaves out the branches that end before its keys.
import type { Span } from '../protocol/protocol.js';
import { countBefore } from '../store/index-node.js';

interface SpanNode<T> extends Span {
  readonly item: T;
  /** The number of the node in the order of insertion. It breaks ties between spans with the same start. */
  readonly serial: number;
  readonly priority: number;
  /** The highest `to` of this node and all below it. */
  highestTo: string;
  left: Branch<T>;
  right: Branch<T>;
}

type Branch<T> = SpanNode<T> | undefined;

/** A set of items that each have a span. */
export class SpanTree<T extends { readonly span: Span }> {
  readonly #nodes = new Map<T, SpanNode<T>>();
  #root: Branch<T>;
  #nextSerial = 0;

  get size(): number {
    return this.#nodes.size;
  }

  items(): Iterable<T> {
    return this.#nodes.keys();
  }

  /** The item must not be in the tree. */
  add(item: T): void {
    const { from, to } = item.span;
    const serial = this.#nextSerial++;
    const priority = priorityOf(serial);
    const node: SpanNode<T> = { item, from, to, serial, priority, highestTo: to, left: undefined, right: undefined };
    this.#nodes.set(item, node);
    const { before, after } = split(this.#root, node);
    this.#root = join(join(before, node), after);
  }

  delete(item: T): void {
    const node = this.#nodes.get(item);
    if (!node) return;
    this.#nodes.delete(item);
    const { before, after } = split(this.#root, node);
    this.#root = join(before, after);
  }

  /** Visits each item whose span includes any of the keys, once. `visit` must not change the tree. */
  forEachIncluding(sortedKeys: readonly string[], visit: (item: T) => void): void {
    search(this.#root, sortedKeys, sortedKeys[0], visit);
  }
}

/**
 * Derives a pseudo-random priority by mixing bits as MurmurHash3 does. Real randomness would make simulations
 * unrepeatable.
 */
function priorityOf(serial: number): number {
  const mixed = Math.imul(serial ^ (serial >>> 16), 0x85_eb_ca_6b);
  return Math.imul(mixed ^ (mixed >>> 13), 0xc2_b2_ae_35);
}

/**
 * Visits the items of a subtree whose spans include any of `sortedKeys`. The keys before `lowestKey` are already known
 * to lie before every span of the subtree. `lowestKey` is undefined if no key is left.
 */
function search<T>(
  branch: Branch<T>,
  sortedKeys: readonly string[],
  lowestKey: string | undefined,
  visit: (item: T) => void,
): void {
  if (!branch || lowestKey === undefined || lowestKey >= branch.highestTo) return;
  search(branch.left, sortedKeys, lowestKey, visit);
  const firstKey = lowestKey >= branch.from ? lowestKey : sortedKeys[countBefore(sortedKeys, branch.from)];
  if (firstKey !== undefined && firstKey < branch.to) visit(branch.item);
  search(branch.right, sortedKeys, firstKey, visit);
}

/** Divides a branch into the nodes before `pivot` and those after it. Neither part has `pivot` itself. */
function split<T>(branch: Branch<T>, pivot: SpanNode<T>): { before: Branch<T>; after: Branch<T> } {
  if (!branch) return { before: undefined, after: undefined };
  if (branch === pivot) return { before: branch.left, after: branch.right };
  const isBefore = branch.from === pivot.from ? branch.serial < pivot.serial : branch.from < pivot.from;
  if (isBefore) {
    const { before, after } = split(branch.right, pivot);
    return { before: setChildren(branch, branch.left, before), after };
  }
  const { before, after } = split(branch.left, pivot);
  return { before, after: setChildren(branch, after, branch.right) };
}

/** Makes one branch of two. All nodes of the first must precede those of the second. */
function join<T>(before: Branch<T>, after: Branch<T>): Branch<T> {
  if (!before || !after) return before ?? after;
  if (before.priority > after.priority) return setChildren(before, before.left, join(before.right, after));
  return setChildren(after, join(before, after.left), after.right);
}

function setChildren<T>(node: SpanNode<T>, left: Branch<T>, right: Branch<T>): SpanNode<T> {
  node.left = left;
  node.right = right;
  node.highestTo = node.to;
  if (left && left.highestTo > node.highestTo) node.highestTo = left.highestTo;
  if (right && right.highestTo > node.highestTo) node.highestTo = right.highestTo;
  return node;
}
