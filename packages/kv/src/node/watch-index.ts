import { invariant } from '@synod/kernel';
import type { Span } from '../protocol/protocol.js';
import type { Revisions } from '../store/revisions.js';
import { SpanTree } from './span-tree.js';

export interface Subscriber {
  readonly span: Span;
  /**
   * Called when keys in `span` may have changed, from `revision` on. The subscriber only records that, and acts in
   * `flush`.
   */
  changed(revision: number): void;
  /**
   * Called when the history before `revision` has been compacted, so that a client cannot resume a watch from before
   * it.
   */
  readonly compacted?: ((revision: number) => void) | undefined;
  /** Called once all subscribers have had their `changed` calls, so that they can act on the changes. */
  readonly flush: () => void;
}

/** Finds the watchers that new changes concern. They read the changes from the store's log, each at its own pace. */
export class WatchIndex {
  store: Revisions;
  /** The subscribers have been notified of all changes up to this revision. */
  revision: number;
  /**
   * True while `store` is an empty placeholder, because the real store was dropped to load a snapshot. Watchers wait
   * for `replace`.
   */
  isSuspended = false;
  readonly #ofKey = new Map<string, Set<Subscriber>>();
  readonly #ofRange = new SpanTree<Subscriber>();
  /** The subscribers that have a `compacted` function. */
  readonly #ofCompactions = new Set<Subscriber>();
  /** The number of subscribers in `#ofKey`. */
  #keySubscribers = 0;

  constructor(store: Revisions) {
    this.store = store;
    this.revision = store.revision;
  }

  /** @internal The number of subscribers. */
  get size(): number {
    return this.#keySubscribers + this.#ofRange.size;
  }

  /** The subscriber must not be in the index. */
  add(subscriber: Subscriber): void {
    const { from, to } = subscriber.span;
    if (to === `${from}\0`) {
      this.#ofKey.set(from, (this.#ofKey.get(from) ?? new Set()).add(subscriber));
      this.#keySubscribers++;
    } else {
      this.#ofRange.add(subscriber);
    }
    if (subscriber.compacted) this.#ofCompactions.add(subscriber);
  }

  remove(subscriber: Subscriber): void {
    const others = this.#ofKey.get(subscriber.span.from);
    if (others?.delete(subscriber)) this.#keySubscribers--;
    if (others?.size === 0) this.#ofKey.delete(subscriber.span.from);
    this.#ofRange.delete(subscriber);
    this.#ofCompactions.delete(subscriber);
  }

  /** Notifies the subscribers of what has changed. It must run before every compaction. */
  readonly notify = (): void => {
    const { store, revision } = this;
    invariant(store.revision >= revision, 'watchers have heard of no revision that the store lacks');
    this.revision = store.revision;
    if (this.size === 0) return;
    const touched = new Set<Subscriber['flush']>();
    for (let mod = revision + 1, place = store.placeOf(mod); mod <= store.revision; mod++) {
      const keys: string[] = [];
      while (store.log[place]?.mod === mod) keys.push(store.log[place++]!.key);
      const touch = (subscriber: Subscriber): void => {
        subscriber.changed(mod);
        touched.add(subscriber.flush);
      };
      for (const key of keys) this.#ofKey.get(key)?.forEach(touch);
      // One transaction can change many keys, so they are not compared with each range one by one.
      if (this.#ofRange.size > 0) this.#ofRange.forEachIncluding(keys.sort(), touch);
    }
    for (const flush of touched) flush();
  };

  /**
   * Releases the store so that its memory can be freed. Until `replace`, the index uses `standIn`, an empty store at
   * the same revision.
   */
  suspend(standIn: Revisions): void {
    this.notify();
    this.store = standIn;
    this.isSuspended = true;
  }

  /**
   * Switches to a store from a snapshot or an import. Its history may lack revisions that came after the old store's
   * last one, so if its revision is higher, every subscriber is woken to check for changes.
   */
  replace(store: Revisions): void {
    this.notify();
    const first = this.revision + 1;
    [this.store, this.revision] = [store, store.revision];
    this.isSuspended = false;
    const all = this.#all;
    if (first <= store.revision) for (const subscriber of all) subscriber.changed(first);
    for (const { flush } of all) flush();
  }

  /** Notifies the subscribers of a compaction. */
  compacted(): void {
    for (const subscriber of this.#ofCompactions) subscriber.compacted!(this.store.compacted);
  }

  get #all(): Subscriber[] {
    return [...this.#ofRange.items(), ...[...this.#ofKey.values()].flatMap((set) => [...set])];
  }
}
