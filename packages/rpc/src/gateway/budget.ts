interface Holder {
  cut(): void;
}

/**
 * Bounds the memory of messages that wait for clients to send or read them. While the total is above the bound, the
 * oldest holders are cut off. A holder that has not released its message after `ms` is cut off too.
 */
export class Budget {
  readonly #held = new Map<Holder, { bytes: number; readonly timer: NodeJS.Timeout }>();
  readonly #ms: number;
  #free: number;

  constructor(bytes: number, ms: number) {
    this.#free = bytes;
    this.#ms = ms;
  }

  /** Sets the size of a holder's message. A single message may exceed the bound. */
  hold(holder: Holder, bytes: number): void {
    const held = this.#held.get(holder) ?? { bytes: 0, timer: setTimeout(() => this.#cut(holder), this.#ms).unref() };
    this.#free -= bytes - held.bytes;
    this.#held.set(holder, { ...held, bytes });
    for (const oldest of this.#held.keys()) {
      if (this.#free >= 0 || this.#held.size === 1) return;
      this.#cut(oldest);
    }
  }

  release(holder: Holder): void {
    const held = this.#held.get(holder);
    clearTimeout(held?.timer);
    this.#free += held?.bytes ?? 0;
    this.#held.delete(holder);
  }

  #cut(holder: Holder): void {
    this.release(holder);
    holder.cut();
  }
}
