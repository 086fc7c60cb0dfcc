import { invariant } from '@synod/kernel';

/** A disk, by its name in the simulation. */
type Disk = string;

/**
 * Finds out which disks are of one history, and judges each history by itself. It does not ask the code under test: two
 * disks are of one history if a word has passed from one to the other. Words that a backup holds show nothing.
 */
export class Histories {
  /** The words that were acknowledged, in that order, with the disk that did so. */
  readonly acknowledged = new Map<string, Disk>();
  readonly #parents = new Map<Disk, Disk>();
  readonly #firstHolder = new Map<string, Disk>();
  /** The words of each disk, with their places. */
  readonly #words = new Map<Disk, Map<string, string | undefined>>();
  readonly #backedUp = new Set<string>();
  readonly #restored = new Map<Disk, readonly string[]>();
  readonly #misses: { readonly disk: Disk; readonly word: string }[] = [];

  holds(disk: Disk, word: string, place: string | undefined): void {
    const words = this.#words.get(disk) ?? new Map<string, string | undefined>();
    invariant(place === undefined || (words.get(word) ?? place) === place, `${word} is applied once on ${disk}`);
    this.#words.set(disk, words.set(word, place ?? words.get(word)));
    if (this.#backedUp.has(word)) return;
    const first = this.#firstHolder.get(word) ?? disk;
    this.#firstHolder.set(word, first);
    this.#parents.set(this.historyOf(disk), this.historyOf(first));
  }

  /** These disks found a cluster together, so they are of one history even if no word ever passes between them. */
  found([first, ...others]: readonly Disk[]): void {
    for (const disk of others) this.#parents.set(disk, first!);
  }

  backUp(words: readonly string[]): void {
    for (const word of words) this.#backedUp.add(word);
  }

  restore(disk: Disk, words: readonly string[]): void {
    this.#restored.set(disk, words);
  }

  /** A read of a word that was acknowledged before has ended. Returns whether it found the word. */
  read(disk: Disk, word: string): boolean {
    const isFound = this.#words.get(disk)?.has(word) === true;
    if (!isFound) this.#misses.push({ disk, word });
    return isFound;
  }

  /** One disk that stands for the history of this one. */
  historyOf(disk: Disk): Disk {
    const parent = this.#parents.get(disk) ?? disk;
    return parent === disk ? disk : this.historyOf(parent);
  }

  /** Whether anything shows the history of a disk. */
  isPlaced(disk: Disk): boolean {
    const words = [...(this.#words.get(disk)?.keys() ?? [])];
    return words.some((word) => this.#restored.has(disk) || !this.#backedUp.has(word));
  }

  /** What a history must never lose: the words of its backup, and those that it has acknowledged. */
  wordsOf(history: Disk): string[] {
    const restored = [...this.#restored].flatMap(([disk, words]) => (this.historyOf(disk) === history ? words : []));
    const own = [...this.acknowledged].flatMap(([word, disk]) => (this.historyOf(disk) === history ? word : []));
    return [...new Set([...restored, ...own])];
  }

  check(): void {
    for (const { disk, word } of this.#misses) {
      invariant(!this.wordsOf(this.historyOf(disk)).includes(word), `a read on ${disk} finds ${word} of its history`);
    }
    const wordAt = new Map<string, string>();
    for (const [disk, words] of this.#words) {
      for (const [word, place] of words) {
        if (place === undefined) continue;
        const key = `${this.historyOf(disk)} ${place}`;
        invariant((wordAt.get(key) ?? word) === word, `the history of ${disk} has one word at place ${place}`);
        wordAt.set(key, word);
      }
    }
  }
}
