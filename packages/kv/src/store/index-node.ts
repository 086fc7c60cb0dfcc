import { garbageAt, lastOf, type Change, type KeyHistory } from './history.js';

/** One end of a range of keys, or undefined if the range covers the whole node on that side. */
export type Bound = string | undefined;

/**
 * Counts the sorted keys that are less than `key`, by binary search. The first `low` keys are counted without being
 * compared.
 */
export function countBefore(keys: readonly string[], key: string, low = 0): number {
  let high = keys.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (keys[middle]! < key) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** A node of a B+ tree, with a summary of the keys below it. A leaf has histories, and any other node has children. */
export class IndexNode {
  /** In a leaf, the key of each history. Otherwise the least key that each child may hold; the first is not used. */
  keys: string[];
  histories: KeyHistory[];
  children: IndexNode[] | undefined;
  /**
   * Whether a result of `KeyIndex.view` may refer to the array `histories`. If so, the array must be copied before it
   * is changed.
   */
  isShared = false;
  /**
   * `stored` counts the keys below this node that have a history, deleted ones included. `live` counts those that exist
   * now.
   */
  stored = 0;
  live = 0;
  /**
   * No key below this node was created or deleted after this revision. So `live`, `minCreate` and `maxCreate` are valid
   * for reads at this revision or later.
   */
  settledAt = 0;
  /** The lowest revision at which a compaction would drop a change below this node. */
  garbageAt = Infinity;
  /**
   * Bounds on the create revisions of the live keys. After a delete they may be too wide (`isLoose`) until the next
   * `summarize`.
   */
  minCreate = Infinity;
  maxCreate = 0;
  isLoose = false;
  /**
   * Caches the histories of a leaf's live keys. Reading a lock's queue would otherwise visit the deleted keys of all
   * past holders.
   */
  #liveHistories: KeyHistory[] | undefined;

  constructor(keys: string[], histories: KeyHistory[], children?: IndexNode[]) {
    this.keys = keys;
    this.histories = histories;
    this.children = children;
    this.summarize();
  }

  /**
   * In a leaf, returns the index at which the key is or would be inserted. In an inner node, returns the index of its
   * child.
   */
  placeOf(key: string): number {
    if (!this.children) return countBefore(this.keys, key);
    const place = countBefore(this.keys, key, 1);
    return place < this.keys.length && this.keys[place] === key ? place : place - 1;
  }

  /** The result of `placeOf` for a key that is greater than all others, without a search. */
  get placeAboveAll(): number {
    return this.children ? this.keys.length - 1 : this.keys.length;
  }

  /** The index of this node's first entry in a range of keys that starts at `from`. */
  startOf(from: Bound): number {
    return from === undefined ? 0 : this.placeOf(from);
  }

  /** The index after this node's last entry in a range of keys that ends before `to`. */
  endOf(to: Bound): number {
    return to === undefined ? this.keys.length : countBefore(this.keys, to, this.children ? 1 : 0);
  }

  isEmptyAt(revision: number): boolean {
    return this.live === 0 && this.settledAt <= revision;
  }

  /**
   * Returns a leaf's histories from the index `start` up to `end`. May leave out the keys that did not exist at
   * `revision`.
   */
  historiesAt(revision: number, start: number, end: number): readonly KeyHistory[] {
    if (end - start < this.stored) return this.histories.slice(start, end);
    if (this.live === this.stored || this.settledAt > revision) return this.histories;
    return (this.#liveHistories ??= this.histories.filter((history) => lastOf(history).version > 0));
  }

  writableHistories(): KeyHistory[] {
    this.#liveHistories = undefined;
    if (this.isShared) this.histories = this.histories.slice();
    this.isShared = false;
    return this.histories;
  }

  /** Updates this node's counts and bounds for a new change. `last` is the previous change of the same key, if any. */
  note({ version, create, mod }: Change, last: Change | undefined): void {
    if (!last) this.stored++;
    if (last || !version) this.garbageAt = Math.min(this.garbageAt, mod);
    if (last?.version) this.live--;
    this.settledAt = Math.max(this.settledAt, version ? create : mod);
    this.isLoose ||= !version;
    if (!version) return;
    this.live++;
    this.minCreate = Math.min(this.minCreate, create);
    this.maxCreate = Math.max(this.maxCreate, create);
  }

  summarize(): void {
    this.stored = this.live = this.settledAt = this.maxCreate = 0;
    this.garbageAt = this.minCreate = Infinity;
    for (const history of this.histories) {
      this.note(lastOf(history), undefined);
      this.garbageAt = Math.min(this.garbageAt, garbageAt(history));
    }
    this.isLoose = false;
    this.#liveHistories = undefined;
    for (const child of this.children ?? []) {
      this.stored += child.stored;
      this.live += child.live;
      this.settledAt = Math.max(this.settledAt, child.settledAt);
      this.garbageAt = Math.min(this.garbageAt, child.garbageAt);
      if (child.live === 0) continue;
      this.isLoose ||= child.isLoose;
      this.minCreate = Math.min(this.minCreate, child.minCreate);
      this.maxCreate = Math.max(this.maxCreate, child.maxCreate);
    }
  }

  /** Moves the upper half to a new node. */
  split(): IndexNode {
    const { keys, histories, children } = this;
    const half = keys.length >>> 1;
    [this.keys, this.histories, this.children] = [
      keys.slice(0, half),
      histories.slice(0, half),
      children?.slice(0, half),
    ];
    this.summarize();
    return new IndexNode(keys.slice(half), histories.slice(half), children?.slice(half));
  }

  /** Drops the empty children, and joins neighbours that have at most `width` entries together. */
  joinChildren(width: number): void {
    const keys = (this.keys = this.keys.filter((_, place) => this.children![place]!.stored > 0));
    const children = (this.children = this.children!.filter(({ stored }) => stored > 0));
    for (let place = children.length - 1; place > 0; place--) {
      const [left, right] = [children[place - 1]!, children[place]!];
      if (left.keys.length + right.keys.length > width) continue;
      const [separator] = keys.splice(place, 1);
      if (right.children) right.keys[0] = separator!;
      const histories = [...left.histories, ...right.histories];
      children.splice(
        place - 1,
        2,
        new IndexNode(left.keys.concat(right.keys), histories, left.children?.concat(right.children!)),
      );
    }
  }
}
