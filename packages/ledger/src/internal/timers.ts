import type { Time } from '@synod/kernel';

/** The timers of a ledger's machine that the playground shows. `wakeAt` is the earliest of these and its periodic ones. */
export interface LedgerTimers {
  /** When its round repeats a request, goes on without a late server, or gives up. */
  readonly roundTimeoutAt: Time | undefined;
  /** When it next starts a round for its pending transfers. */
  readonly queueRetryAt: Time | undefined;
}
