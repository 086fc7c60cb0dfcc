/**
 * Decides when a server starts a round because its local log is long. The log is held in memory, and would grow without
 * bound if no account were ever short of money. While no majority is reachable, the log still grows.
 */
export class LogRounds {
  readonly #limit: number;
  readonly #step: number;
  /** The length of the log at which the next round is due. */
  #mark: number;

  /** `limit` is the number of log entries at which the first round is due. */
  constructor(limit: number) {
    this.#limit = limit;
    this.#step = Math.ceil(limit / 8);
    this.#mark = limit;
  }

  /** Whether a log of this length is so long that another round should follow a new block at once. */
  isLong(length: number): boolean {
    return length >= this.#limit;
  }

  /**
   * Whether a round is due: when the log reaches the limit, and again whenever it has grown by an eighth of the limit.
   */
  due(length: number): boolean {
    if (length < this.#mark) {
      if (length < this.#limit) this.#mark = this.#limit;
      return false;
    }
    this.#mark = length + this.#step;
    return true;
  }
}
