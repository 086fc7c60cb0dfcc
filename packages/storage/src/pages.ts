/** A key and its value. The value is a copy, which the reader may keep or modify. */
export type StoredEntry = readonly [key: string, value: Uint8Array];

/** Some entries in key order. */
export type Page = readonly StoredEntry[];

/** Turns an asynchronous sequence of pages into an iterator over their single entries. */
export class PagedEntries implements AsyncIterableIterator<StoredEntry, undefined> {
  readonly #pages: AsyncIterator<Page, unknown>;
  readonly #close: () => Promise<void>;
  #page: Page = [];
  #at = 0;

  /** `close`: frees the source of the pages if the reader leaves early, even before its first entry. */
  constructor(pages: AsyncIterable<Page>, close: () => Promise<void>) {
    this.#close = close;
    this.#pages = pages[Symbol.asyncIterator]();
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  /** Returns the next entry. It waits for the source only when the current page is used up. */
  next(): Promise<IteratorResult<StoredEntry, undefined>> {
    const value = this.#page[this.#at++];
    return value ? Promise.resolve({ done: false, value }) : this.#nextPage();
  }

  async return(): Promise<IteratorResult<StoredEntry, undefined>> {
    this.#page = [];
    await this.#pages.return?.();
    await this.#close();
    return { done: true, value: undefined };
  }

  async throw(error: unknown): Promise<never> {
    await this.return();
    throw error;
  }

  async #nextPage(): Promise<IteratorResult<StoredEntry, undefined>> {
    const { done, value: page } = await this.#pages.next();
    if (done) return { done, value: undefined };
    this.#page = page;
    this.#at = 0;
    return this.next();
  }
}
