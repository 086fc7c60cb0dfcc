/** A set of callbacks that are notified together. */
export class Listeners<T> {
  readonly #listeners = new Set<(told: T) => void>();

  get isEmpty(): boolean {
    return this.#listeners.size === 0;
  }

  /** Returns a function that removes the listener. */
  add(listener: (told: T) => void): () => void {
    // The wrapper lets the same listener be added twice, and removed separately.
    const own = (told: T): void => listener(told);
    this.#listeners.add(own);
    return () => void this.#listeners.delete(own);
  }

  tell(told: T): void {
    for (const listener of this.#listeners) listener(told);
  }
}
