import type { Time } from '@synod/kernel';

/**
 * The timers of a ledger server that the playground shows. The machine's `wakeAt` covers these and its other timers.
 */
export interface LedgerTimers {
  /**
   * The time at which the server's current round resends a request, ends a backoff, stops waiting for a late peer, or
   * gives up.
   */
  readonly roundTimeoutAt: Time | undefined;
  /** The time at which the server next starts a round for its pending transfers. */
  readonly queueRetryAt: Time | undefined;
}
