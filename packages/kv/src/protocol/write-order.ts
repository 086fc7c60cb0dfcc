/** A place in the order of writes. */
export interface Place {
  /** Resolves once all earlier places are left. Undefined if there are none. */
  readonly turn: Promise<void> | undefined;
  /** Lets the later writes go. It may be called again. */
  readonly leave: () => void;
}

/**
 * Keeps one client's writes in the order in which they were begun, when one of them has to wait: in the client for its lease
 * or for the start of a watch, and in the server for memory or for a check of its rights.
 */
export class WriteOrder {
  /** Resolves when all places are left. */
  #last: Promise<void> | undefined;

  /** Whether a write may go on at once, without a place. */
  get isFree(): boolean {
    return this.#last === undefined;
  }

  take(): Place {
    const turn = this.#last;
    let leave!: () => void;
    const left = new Promise<void>((resolve) => (leave = resolve));
    const last: Promise<void> = Promise.all([turn, left]).then(() => {
      if (this.#last === last) this.#last = undefined;
    });
    this.#last = last;
    return { turn, leave };
  }
}
