import { garbageAt, lastOf, type Change, type KeyHistory } from './history.js';

/** One end of a span, or undefined if it lies beyond the node. */
export type Bound = string | undefined;

/** How many of the sorted keys are before this one. The first `low` of them are taken to be. */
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
  /** A view holds `histories`, so it must be copied before a write. */
  isShared = false;
  /** How many keys have a history, and how many exist now. */
  stored = 0;
  live = 0;
  /** No key was created or deleted after this revision, so `live` and the create revisions hold from it on. */
  settledAt = 0;
  /** The first revision at which a compaction drops a change. */
  garbageAt = Infinity;
  /** Bounds of the create revisions of the live keys. A delete leaves them loose until the next `summarize`. */
  minCreate = Infinity;
  maxCreate = 0;
  isLoose = false;
  /** The histories of a leaf's live keys. A range of a lock would otherwise walk over all its past holders. */
  #liveHistories: KeyHistory[] | undefined;

  constructor(keys: string[], histories: KeyHistory[], children?: IndexNode[]) {
    this.keys = keys;
    this.histories = histories;
    this.children = children;
    this.summarize();
  }

  /** The place of the key in a leaf, or of the child that it belongs to. */
  placeOf(key: string): number {
    if (!this.children) return countBefore(this.keys, key);
    const place = countBefore(this.keys, key, 1);
    return place < this.keys.length && this.keys[place] === key ? place : place - 1;
  }

  /** What `placeOf` gives for a key that is above all others. */
  get placeAboveAll(): number {
    return this.children ? this.keys.length - 1 : this.keys.length;
  }

  /** The first place of a span. */
  startOf(from: Bound): number {
    return from === undefined ? 0 : this.placeOf(from);
  }

  /** The place after the last one of a span. */
  endOf(to: Bound): number {
    return to === undefined ? this.keys.length : countBefore(this.keys, to, this.children ? 1 : 0);
  }

  isEmptyAt(revision: number): boolean {
    return this.live === 0 && this.settledAt <= revision;
  }

  /** The histories between two places of a leaf. It may leave out the keys that did not exist at `revision`. */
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

  /** Adds a change to the summary. `last` is the one before it in its history. */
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
