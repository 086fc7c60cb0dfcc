import type { Span } from '../protocol/protocol.js';
import { extended, lastOf, liveAt, outlasts, trimmed, type Change, type KeyHistory } from './history.js';
import { IndexNode, type Bound } from './index-node.js';

/** The callbacks that steer a walk over the tree nodes that cover a range of keys. */
interface Walker {
  /** Whether to leave out the keys below a node. `isWhole`: all of them are in the span. */
  skips(node: IndexNode, isWhole: boolean): boolean;
  /** Called for each leaf, with the range of its indexes that is in the span. Returning true ends the walk. */
  leaf(node: IndexNode, start: number, end: number): boolean | void;
  /** Children with a lower rank come first. Default: the order of the keys. */
  rank?: ((child: IndexNode, place: number) => number) | undefined;
  /**
   * Called for each node that was not skipped, after its keys or children have been visited. Not called once `leaf` has
   * ended the walk.
   */
  leave?(node: IndexNode): void;
}

/** The first `limit` keys by create revision, among those from `min` to `max`. `direction` is -1 for the newest first. */
interface CreateQuery {
  readonly min: number;
  readonly max: number;
  readonly direction: number;
  readonly limit: number;
}

/**
 * A B+ tree with the histories of all keys. Counts and searches use each node's summary to skip subtrees. No result may
 * depend on the shape of the tree, or on how much compacted history `sweep` has freed so far, because both differ
 * between servers.
 */
export class KeyIndex {
  /**
   * The most entries in a node, and also the most leaves that one call of `sweep` cleans if `defer` is set. Tests lower
   * it to get a deep tree.
   */
  width = 64;
  /** Runs a task in a later turn. Without it, a sweep frees everything at once, and a snapshot does not pause. */
  defer: ((task: () => void) => void) | undefined;
  /**
   * A running count of the keys that walks have reached in leaves. Unlike `Revisions.scanned`, it leaves out the
   * subtrees that were skipped, and so depends on the shape of the tree.
   */
  visited = 0;
  #root = new IndexNode([], []);
  #compacted = -1;
  #isSweepDeferred = false;
  /**
   * Caches the last look-up: the key, the nodes from the root to its leaf, and its index there. A put looks up its key
   * twice.
   */
  #sought: string | undefined;
  readonly #path: IndexNode[] = [];
  #place = 0;
  /**
   * An upper bound on all keys in the tree. A greater key needs no search, which speeds up loading a snapshot, whose
   * keys mostly ascend.
   */
  #highest = '';

  /** The number of keys in the tree, including deleted ones whose history has not been freed yet. */
  get size(): number {
    return this.#root.stored;
  }

  /** @internal How many keys exist at the current revision. */
  get liveKeys(): number {
    return this.#root.live;
  }

  get(key: string): KeyHistory | undefined {
    const path = this.#path;
    if (key !== this.#sought) {
      const isAboveAll = key > this.#highest;
      let depth = 0;
      for (let node: IndexNode | undefined = this.#root; node; node = node.children?.[this.#place]) {
        path[depth++] = node;
        this.#place = isAboveAll ? node.placeAboveAll : node.placeOf(key);
      }
      this.#sought = key;
    }
    const { keys, histories } = path[path.length - 1]!;
    return this.#place < keys.length && keys[this.#place] === key ? histories[this.#place] : undefined;
  }

  /** Adds a change to the history of its key. Returns the key's previous change, if any. */
  append(change: Change): Change | undefined {
    const history = this.get(change.key);
    const last = history && lastOf(history);
    const leaf = this.#path[this.#path.length - 1]!;
    for (const node of this.#path) node.note(change, last);
    if (history) {
      leaf.writableHistories()[this.#place] = extended(history, change);
    } else {
      if (this.#place === leaf.keys.length && change.key > this.#highest) this.#highest = change.key;
      insert(leaf.keys, this.#place, change.key);
      insert(leaf.writableHistories(), this.#place, change);
      if (leaf.keys.length > this.width) this.#splitPath();
    }
    return last;
  }

  /** Appends a change to each live key of a span, in one walk. */
  appendToEach(span: Span, changeAfter: (last: Change) => Change): void {
    this.#walk(span, {
      leave: (node) => node.summarize(),
      skips: ({ live }) => live === 0,
      leaf(node, start, end) {
        const histories = node.writableHistories();
        for (let place = start; place < end; place++) {
          const last = lastOf(histories[place]!);
          if (last.version) histories[place] = extended(histories[place]!, changeAfter(last));
        }
      },
    });
  }

  /** Visits histories until `visit` returns true. It may leave out the keys that did not exist at `revision`. */
  some(span: Span, revision: number, visit: (history: KeyHistory) => boolean, isReversed = false): void {
    this.#walk(span, {
      rank: isReversed ? (_, place) => -place : undefined,
      skips: (node) => node.isEmptyAt(revision),
      leaf(node, start, end) {
        const histories = node.historiesAt(revision, start, end);
        return (isReversed ? [...histories].reverse() : histories).some(visit);
      },
    });
  }

  /**
   * Counts the keys of a span that existed at a revision. Only the leaves at both ends of the span are read, and those
   * that have gained or lost a key since that revision.
   */
  count(span: Span, revision: number): number {
    const ofNode = (node: IndexNode): number | undefined => (node.settledAt <= revision ? node.live : undefined);
    return this.#count(span, ofNode, (history) => liveAt(history, revision) !== undefined);
  }

  /** Counts the keys of a span that still have a history after the last compaction, deleted keys included. */
  countStored(span: Span): number {
    const ofNode = ({ settledAt, garbageAt, live, stored }: IndexNode): number | undefined => {
      if (settledAt <= this.#compacted) return live;
      return live === stored || garbageAt > this.#compacted ? stored : undefined;
    };
    return this.#count(span, ofNode, (history) => outlasts(history, this.#compacted));
  }

  /**
   * Finds the oldest or newest live keys of a span. Keys with the same create revision are in ascending key order in
   * both cases.
   */
  firstCreated(span: Span, { min, max, direction, limit }: CreateQuery): Change[] {
    const found: Change[] = [];
    const rank = (node: IndexNode): number => (direction > 0 ? node.minCreate : -node.maxCreate);
    const precedes = (a: Change, b: Change): boolean =>
      a.create === b.create ? a.key < b.key : direction * (a.create - b.create) < 0;
    this.#walk(span, {
      leave(node) {
        if (node.isLoose) node.summarize();
      },
      rank,
      skips: (node) => node.live === 0 || node.maxCreate < min || node.minCreate > max,
      leaf(node, start, end) {
        for (const history of node.historiesAt(Infinity, start, end)) {
          const change = lastOf(history);
          if (!change.version || change.create < min || change.create > max) continue;
          let at = found.length;
          while (at > 0 && precedes(change, found[at - 1]!)) at--;
          insert(found, at, change);
          if (found.length > limit) found.pop();
          if (found.length < limit) continue;
          if (direction > 0) max = found[limit - 1]!.create;
          else min = found[limit - 1]!.create;
        }
      },
    });
    return found;
  }

  /** The histories of a span, leaf by leaf. Later writes and compactions do not change what they say about `revision`. */
  view(span: Span, revision: number): (readonly KeyHistory[])[] {
    const parts: (readonly KeyHistory[])[] = [];
    this.#walk(span, {
      skips: (node) => node.isEmptyAt(revision),
      leaf(node, start, end) {
        node.isShared = true;
        parts.push(node.historiesAt(revision, start, end));
      },
    });
    return parts;
  }

  /** Frees the changes that no read at `compacted` or later can see. With `defer`, this may go on in later turns. */
  sweep(compacted: number): void {
    this.#compacted = compacted;
    let leaves = this.defer ? this.width : Infinity;
    const sweep = (node: IndexNode): void => {
      if (node.garbageAt > compacted || leaves === 0) return;
      if (node.children) {
        node.children.forEach(sweep);
        node.joinChildren(this.width * 0.75);
      } else {
        leaves--;
        node.histories = node.histories
          .filter((each) => outlasts(each, compacted))
          .map((each) => trimmed(each, compacted));
        node.keys = node.histories.map((each) => lastOf(each).key);
      }
      node.summarize();
    };
    sweep(this.#root);
    while (this.#root.children && this.#root.keys.length < 2)
      this.#root = this.#root.children[0] ?? new IndexNode([], []);
    this.#sought = undefined;
    this.#path.length = 0;
    if (this.#root.garbageAt > compacted || this.#isSweepDeferred) return;
    this.#isSweepDeferred = true;
    this.defer?.(() => {
      this.#isSweepDeferred = false;
      this.sweep(this.#compacted);
    });
  }

  #splitPath(): void {
    this.#sought = undefined;
    for (let depth = this.#path.length - 1; depth >= 0; depth--) {
      const node = this.#path[depth]!;
      if (node.keys.length <= this.width) return;
      const right = node.split();
      if (depth === 0) {
        this.#root = new IndexNode(['', right.keys[0]!], [], [node, right]);
      } else {
        const { keys, children } = this.#path[depth - 1]!;
        const place = children!.indexOf(node) + 1;
        insert(keys, place, right.keys[0]!);
        insert(children!, place, right);
      }
    }
  }

  /**
   * Counts the histories of a span that satisfy `counts`. `ofNode` gives the count for a whole node, if its summary can
   * tell.
   */
  #count(
    span: Span,
    ofNode: (node: IndexNode) => number | undefined,
    counts: (history: KeyHistory) => boolean,
  ): number {
    let count = 0;
    this.#walk(span, {
      skips(node, isWhole) {
        const known = ofNode(node);
        // A node's count can be used if the span covers the whole node, or if the count is 0. The latter is common at
        // the ends of a lock's queue, where leaves often hold only the deleted keys of past holders.
        if (known === undefined || (known > 0 && !isWhole)) return false;
        count += known;
        return true;
      },
      leaf({ histories }, start, end) {
        for (let place = start; place < end; place++) if (counts(histories[place]!)) count++;
      },
    });
    return count;
  }

  #walk({ from, to }: Span, walker: Walker): void {
    if (from < to) this.#descend(this.#root, from, to, walker);
  }

  /** Walks the subtree of `node`. Returns whether the walker has ended the walk early. */
  #descend(node: IndexNode, from: Bound, to: Bound, walker: Walker): boolean {
    if (walker.skips(node, from === undefined && to === undefined)) return false;
    const { children } = node;
    const { rank } = walker;
    const start = node.startOf(from);
    const end = node.endOf(to);
    if (children) {
      const places: number[] = [];
      for (let place = start; place < end; place++) places.push(place);
      if (rank) places.sort((a, b) => rank(children[a]!, a) - rank(children[b]!, b));
      for (const place of places) {
        if (
          this.#descend(
            children[place]!,
            place === start ? from : undefined,
            place === end - 1 ? to : undefined,
            walker,
          )
        )
          return true;
      }
    } else {
      this.visited += end - start;
      if (walker.leaf(node, start, end)) return true;
    }
    walker.leave?.(node);
    return false;
  }
}

function insert<T>(items: T[], place: number, item: T): void {
  if (place === items.length) items.push(item);
  else items.splice(place, 0, item);
}
