/** One write's place in the first-in, first-out queue of a `WriteOrder`. */
export interface Place {
  /** Resolves once all earlier writes have called `leave`. Undefined if no earlier write is waiting. */
  readonly turn: Promise<void> | undefined;
  /** Gives up the place, so that later writes can proceed. Calling it twice is harmless. */
  readonly leave: () => void;
}

/**
 * Keeps one client's writes in the order in which they were begun, when one of them has to wait. In the client, a write
 * may wait for its lease, for the start of a watch or for an update of its key. In the server, it may wait for memory
 * or for a check of its rights.
 */
export class WriteOrder {
  /** Resolves when every write in the queue has left it. Undefined while the queue is empty. */
  #last: Promise<void> | undefined;

  /** Whether the queue is empty, so that a write may proceed without calling `take`. */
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
