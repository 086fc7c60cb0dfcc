/** How a front end follows and cancels the hash search of a command. */
export interface SearchControl {
  /** Gets a line about once a second, while a search runs. */
  readonly onProgress: (line: string) => void;
  readonly signal?: AbortSignal;
}
