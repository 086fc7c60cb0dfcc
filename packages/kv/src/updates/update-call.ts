// One call of `update` or `increment`, which keeps its own time limit and signal while it shares requests with others.
import { invariant, type ErrorCode } from '@synod/kernel';
import { outcomeError, outcomes } from '@synod/kernel/internal/error-fields';
import { follow } from '../common/signals.js';
import type { KvClock } from '../common/clock.js';
import type { KeyValue } from '../protocol/protocol.js';

/** What a caller asks for. */
export interface Update<T = unknown> {
  /** Returns the next value, or undefined to delete the key, and what the call resolves to. It may run several times. */
  readonly change: (current: KeyValue | undefined) => { readonly value: Buffer | undefined; readonly result: T };
  /** Set if the change is an increment, which a server can make in place of its client. */
  readonly by?: number;
  /** In seconds, for a key that this change creates. */
  readonly ttl: number | undefined;
  readonly signal: AbortSignal | undefined;
  readonly timeoutMs: number;
}

export interface Caller {
  resolve(result: unknown): void;
  reject(error: unknown): void;
  /** Called once, before either of them. */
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
  /** It becomes false when a server has declined the call. */
  mayBeForwarded: boolean;
  /** It becomes false when the store has refused a write for its content, which may have been another call's. */
  mayShareWrite = true;
  conflicts = 0;
  readonly #caller: Caller;
  #state: State = 'waiting';
  /** Whether the running request ends at this call's deadline. Its error then says more than a timer can. */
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

  /** From now on the call can end by itself, possibly at once. */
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

  /** From now on the call may take effect. */
  enter(state: 'writing' | 'forwarded'): void {
    invariant(this.#state === 'waiting', 'an update is in one request at a time, and in none after its end');
    this.#state = state;
  }

  leaveDeadlineToRequest(): void {
    this.#isLimitedByRequest = true;
  }

  /** The request is over. Unless it has ended the call, it has had no effect. */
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
