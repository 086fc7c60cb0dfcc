import type { TokenRead } from '@synod/transport/client';

/** How a front end follows and cancels the hash search of a command. */
export interface SearchControl {
  /** Gets a line about once a second, while a search runs. */
  readonly onProgress: (line: string) => void;
  readonly signal?: AbortSignal;
  /** @internal Receives the result of a read. No server stores the final state that its search has found. */
  readonly onRead?: (read: TokenRead) => void;
}
