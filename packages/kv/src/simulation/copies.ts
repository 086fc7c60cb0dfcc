// Checks the two kinds of copies that a client can keep: of the keys below a prefix, and of the holder of a lock.
import { invariant } from '@synod/kernel';
import type { Entry, WatchEvent } from '../protocol/api.js';
import type { Change } from '../store/revisions.js';
import type { Truth } from './truth.js';

/**
 * Rebuilds the keys from the events of a watch with `initial`, and checks them against the committed state at each
 * revision.
 */
export class KeysCopy {
  readonly #truth: Truth;
  readonly #prefix: string;
  /** The revision that last wrote each key. */
  readonly #keys = new Map<string, number>();
  #revision: number;

  constructor(truth: Truth, prefix: string) {
    this.#truth = truth;
    this.#prefix = prefix;
    this.#revision = truth.revision;
  }

  get isCurrent(): boolean {
    return this.#equalsStoreAt(this.#truth.revision);
  }

  take({ key, entry, revision, last }: WatchEvent): void {
    invariant(revision >= this.#revision, 'a copy never goes back');
    this.#revision = revision;
    if (entry) this.#keys.set(key, entry.modRevision);
    else this.#keys.delete(key);
    invariant(!last || this.#equalsStoreAt(revision), () => `a copy has the keys of revision ${revision}`);
  }

  #equalsStoreAt(revision: number): boolean {
    const stored = this.#truth.keysAt(this.#prefix, revision);
    return stored.length === this.#keys.size && stored.every(({ key, mod }) => this.#keys.get(key) === mod);
  }
}

/** Checks that `observe` yields real holders of a lock, in the order in which they held it. */
export class HolderCopy {
  readonly #truth: Truth;
  readonly #prefix: string;
  /** The earliest revision at which the last yielded holder can have been observed. */
  #revision: number;
  #last: { readonly holder: Entry | undefined } | undefined;

  constructor(truth: Truth, name: string) {
    this.#truth = truth;
    this.#prefix = `${name}/`;
    this.#revision = truth.revision;
  }

  get isCurrent(): boolean {
    return this.#last !== undefined && this.#isHolderAt(this.#last.holder, this.#truth.revision);
  }

  take(holder: Entry | undefined): void {
    const later = this.#truth.changes.filter(({ key, mod }) => mod > this.#revision && key.startsWith(this.#prefix));
    const candidates = [this.#revision, ...later.map(({ mod }) => mod)];
    const revision = candidates.find((each) => this.#isHolderAt(holder, each));
    invariant(revision !== undefined, 'an observer yields the holders of a lock in their order');
    this.#revision = revision;
    this.#last = { holder };
  }

  #isHolderAt(entry: Entry | undefined, revision: number): boolean {
    const isContender = ({ key, lease }: Change): boolean => key === this.#prefix + lease.toString(16);
    const queue = this.#truth.keysAt(this.#prefix, revision).filter(isContender);
    const [oldest] = queue.sort((a, b) => a.create - b.create);
    return oldest?.key === entry?.key && oldest?.mod === entry?.modRevision;
  }
}
