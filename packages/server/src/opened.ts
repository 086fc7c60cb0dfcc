/** Collects the resources that a server's startup has opened, so that they can be closed if a later step fails. */
export class Opened {
  readonly #opened: { close(): void | Promise<void> }[] = [];

  keep<T extends { close(): void | Promise<void> }>(opened: T): T {
    this.#opened.push(opened);
    return opened;
  }

  /** Closes all resources, in the reverse order of their opening. */
  async close(): Promise<void> {
    for (const one of this.#opened.splice(0).reverse()) await one.close();
  }
}
