/** The pause after a request is this multiple of its duration, which bounds the cost of data that keeps changing. */
const restFactor = 10;
export const minRestMs = 250;

/** Fetches data again after it has changed, one request at a time and with pauses between them. */
export class Refresh {
  readonly #fetch: () => Promise<void>;
  readonly #maxRestMs: number;
  #isBusy = false;
  #isDue = false;
  #isClosed = false;
  #rest: NodeJS.Timeout | undefined;

  /** `fetch` must reject only for a bug. */
  constructor(fetch: () => Promise<void>, maxRestMs = 5_000) {
    this.#maxRestMs = maxRestMs;
    this.#fetch = fetch;
  }

  changed(): void {
    this.#isDue = true;
    if (!this.#isBusy) void this.#run();
  }

  close(): void {
    this.#isClosed = true;
    clearTimeout(this.#rest);
  }

  async #run(): Promise<void> {
    this.#isBusy = true;
    this.#isDue = false;
    const began = performance.now();
    await this.#fetch();
    if (this.#isClosed) return;
    const restMs = Math.min(this.#maxRestMs, Math.max(minRestMs, restFactor * (performance.now() - began)));
    this.#rest = setTimeout(() => {
      this.#isBusy = false;
      if (this.#isDue) void this.#run();
    }, restMs);
  }
}
