/** A set of callbacks that are notified together. */
export class Listeners<T> {
  readonly #listeners = new Set<(value: T) => void>();

  get isEmpty(): boolean {
    return this.#listeners.size === 0;
  }

  /** Returns a function that removes the listener. */
  add(listener: (value: T) => void): () => void {
    // The wrapper lets the same listener be added twice, and removed separately.
    const own = (value: T): void => listener(value);
    this.#listeners.add(own);
    return () => void this.#listeners.delete(own);
  }

  notify(value: T): void {
    for (const listener of this.#listeners) listener(value);
  }

  /** @deprecated Use `notify`. */
  tell(value: T): void {
    this.notify(value);
  }
}
