// One call of `update` or `increment`, which keeps its own time limit and signal while it shares requests with others.
import { invariant, type ErrorCode } from '@synod/kernel';
import { outcomeError, outcomes } from '@synod/kernel/internal/error-fields';
import { follow } from '../common/signals.js';
import type { KvClock } from '../common/clock.js';
import type { KeyValue } from '../protocol/protocol.js';

/** The arguments of one call of `update` or `increment`. */
export interface Update<T = unknown> {
  /**
   * Computes the key's next `value` (undefined deletes the key), and the call's `result`. It runs again after each
   * conflict.
   */
  readonly change: (current: KeyValue | undefined) => { readonly value: Buffer | undefined; readonly result: T };
  /** The amount to add. Set only for a client's `increment`, so that the call can be forwarded to a server. */
  readonly by?: number;
  /** The time to live, in seconds. It applies only if this change creates the key. */
  readonly ttl: number | undefined;
  readonly signal: AbortSignal | undefined;
  readonly timeoutMs: number;
}

export interface Caller {
  resolve(result: unknown): void;
  reject(error: unknown): void;
  /** Called once when the call ends, just before `resolve` or `reject`. */
  ended(call: UpdateCall): void;
}

/**
 * | State     | The call                           | If its time is up or its signal fires              |
 * | --------- | ---------------------------------- | -------------------------------------------------- |
 * | waiting   | has had no effect so far           | it fails, and nothing was done                     |
 * | writing   | is part of a write that is running | it fails with an unknown outcome                   |
 * | forwarded | is a request of its own            | that request fails, and knows whether it was sent  |
 * | ended     | has resolved or rejected           |                                                    |
 */
type State = 'waiting' | 'writing' | 'forwarded' | 'ended';

export class UpdateCall {
  readonly update: Update;
  readonly deadline: number;
  /**
   * Whether the call may be sent to a server as an `increment` request. Cleared if the server does not offer that
   * method.
   */
  mayBeForwarded: boolean;
  /**
   * Whether the call may share a write with others. Cleared when a shared write is refused as invalid, to find the call
   * at fault.
   */
  mayShareWrite = true;
  conflicts = 0;
  readonly #caller: Caller;
  #state: State = 'waiting';
  /**
   * Whether the running request times out at this call's deadline. The call then waits for the request's error, which
   * is more informative than its own timeout.
   */
  #isLimitedByRequest = false;
  #hasTimedOut = false;
  #cancelTimer: (() => void) | undefined;
  #unfollow: (() => void) | undefined;

  constructor(update: Update, now: number, caller: Caller) {
    this.update = update;
    this.deadline = now + update.timeoutMs;
    this.mayBeForwarded = update.by !== undefined;
    this.#caller = caller;
  }

  /** Starts watching the call's signal and deadline. If the signal has already fired, the call is rejected at once. */
  watchLimits(clock: KvClock): void {
    const { signal } = this.update;
    if (signal?.aborted) return this.#checkLimits();
    if (signal) this.#unfollow = follow({ abort: () => this.#checkLimits() }, signal);
    if (this.deadline === Infinity) return;
    this.#cancelTimer = clock.at(this.deadline, () => {
      this.#hasTimedOut = true;
      this.#checkLimits();
    });
  }

  get hasEnded(): boolean {
    return this.#state === 'ended';
  }

  /** Marks the call as part of a request that may change the key. */
  enter(state: 'writing' | 'forwarded'): void {
    invariant(this.#state === 'waiting', 'an update is in one request at a time, and in none after its end');
    this.#state = state;
  }

  leaveDeadlineToRequest(): void {
    this.#isLimitedByRequest = true;
  }

  /**
   * Called when a request is over. If the call is still open, the request has had no effect, so the call returns to
   * `waiting`.
   */
  leaveRequest(): void {
    if (this.#state === 'ended') return;
    this.#state = 'waiting';
    this.#isLimitedByRequest = false;
    this.#checkLimits();
  }

  resolve(result: unknown): void {
    if (this.#state === 'ended') return;
    this.#end();
    this.#caller.resolve(result);
  }

  reject(error: unknown): void {
    if (this.#state === 'ended') return;
    this.#end();
    this.#caller.reject(error);
  }

  #checkLimits(): void {
    if (this.#state === 'forwarded') return;
    const { signal, timeoutMs } = this.update;
    if (signal?.aborted) return this.#giveUp('cancelled', 'cancelled', { cause: signal.reason });
    if (!this.#hasTimedOut || this.#isLimitedByRequest) return;
    const reason = this.conflicts > 0 ? `, after ${this.conflicts} conflicts with other writers` : '';
    this.#giveUp('deadline', `the update did not end within ${timeoutMs} ms${reason}`);
  }

  #giveUp(code: ErrorCode, summary: string, options?: ErrorOptions): void {
    const outcome = this.#state === 'writing' ? outcomes.unknown : outcomes.nothingDone;
    this.reject(outcomeError(code, summary, outcome, options));
  }

  #end(): void {
    this.#state = 'ended';
    this.#cancelTimer?.();
    this.#unfollow?.();
    this.#caller.ended(this);
  }
}
