// Warns when a watch of a register gets no value for long. A watch has no time limit, so its program could otherwise
// not tell an outage from a register that nobody writes.
import type { SynodError } from '@synod/kernel';
import { isTimeout } from '../calls/retry.js';

const timing = { warnAfterMs: 10_000, warnEveryMs: 60_000 };
/** Fewer failures in a row give no warning, because a stall of this process can put any time between two of them. */
const leastFailures = 3;

/** The failures of one watch since it last reached its register. */
interface Outage {
  readonly since: number;
  failures: number;
  /** The failure that the warning names (see `explainsBetter`). Undefined if the replicas were only silent. */
  cause: SynodError | undefined;
}

/** Gives the warnings of all watches of one client, at most one a minute. */
export class WatchWarner {
  readonly #now: () => number;
  #warnedAt = -Infinity;

  constructor(now = (): number => performance.now()) {
    this.#now = now;
  }

  /** Returns the observer to which one watch reports its attempts. */
  observerOf(key: string): WatchObserver {
    let outage: Outage | undefined;
    return {
      reached: () => (outage = undefined),
      failed: (error) => {
        outage ??= { since: this.#now(), failures: 0, cause: undefined };
        outage.failures++;
        if (error && explainsBetter(error, outage.cause)) outage.cause = error;
        this.#warnIfDue(key, outage);
      },
    };
  }

  #warnIfDue(key: string, { since, failures, cause }: Outage): void {
    const now = this.#now();
    if (failures < leastFailures || now - since < timing.warnAfterMs) return;
    if (now - this.#warnedAt < timing.warnEveryMs) return;
    this.#warnedAt = now;
    const reason = cause?.message ?? 'no replica has sent a value in time';
    const message = `the watch of ${JSON.stringify(key)} cannot reach its register, and keeps trying: ${reason}`;
    process.emitWarning(message, { code: 'SYNOD_REGISTER_UNREACHABLE' });
  }
}

/**
 * Whether a new failure explains an outage better than the known cause. A later failure does, with two exceptions. A
 * timeout explains nothing. And if S1 has reported that the majority is missing, that S2 is unreachable is only a part of it.
 */
function explainsBetter(error: SynodError, known: SynodError | undefined): boolean {
  if (!known) return true;
  if (isTimeout(error)) return false;
  const hidesNoQuorum = known.code === 'no_quorum' && error.code === 'unavailable';
  return !hidesNoQuorum;
}

export interface WatchObserver {
  /** A replica has sent a value, or has answered the watchdog's read. */
  reached(): void;
  /** An attempt has failed. There is no error if the replica has ended the stream, or was found silent. */
  failed(error?: SynodError): void;
}
