// The open calls of a replica, from the caller's side.
//
// A call that fails must say whether it may have taken effect, because only then does its caller know whether a retry is safe. So
// a command or a change of membership notes when it is handed to the log. If the call gives up before then, its failure
// is definite. If it gives up later, its outcome is unknown.
//
// While its server runs, an open command is in one of four places: held for its version (`HeldCommands`), queued for a
// batch or sent in one (`Submissions`), or applied, with an answer that waits for a write (`Answers`).
import { Alarm, ChurnMap, invariant, SynodError, type Clock, type Time } from '@synod/kernel';
import { checkSignal, invalid } from '@synod/kernel/internal/arguments';
import { nothingDone, outcomeError, outcomes } from '@synod/kernel/internal/error-fields';
import type { Change } from '@synod/paxos/multi';
import type { Encoded } from '../encoding/commands.js';
import type { VersionTag } from '../encoding/version-tag.js';
import type { CallOptions } from '../options.js';
import type { Settle } from '../ports/ports.js';
import type { Outcome } from '../ports/state-machine.js';

/**
 * One check of the deadlines schedules the next at least this much later, because a check looks at every open call. A
 * new call with an earlier deadline can bring the next check forward.
 */
const sweepMs = 10;

/** The operation that a call requests, with its arguments. */
export type CallRequest =
  | ({ readonly type: 'submit'; readonly sufficientVersion?: VersionTag | undefined } & Encoded)
  | { readonly type: 'sync' }
  | { readonly type: 'snapshot' }
  | { readonly type: 'change'; readonly change: Change };

/** A `submit`, `sync`, `snapshot` or change of membership that has not ended. */
export interface Call {
  readonly request: CallRequest;
  readonly settle: Settle<never>;
  readonly openedAt: Time;
  readonly deadline: Time;
  /** The caller's own time limit. If it gave none, this is `Infinity` for a `snapshot`, and otherwise undefined. */
  readonly timeoutMs: number | undefined;
  readonly signal: AbortSignal | undefined;
  /**
   * Whether the command or change was handed to the log, and so may take effect even if the call fails. It stays false
   * for a `sync` or a `snapshot`.
   */
  isSent: boolean;
  /** Cleans up if the call fails before its result arrives, for example at its deadline or by its signal. */
  onGiveUp: (() => void) | undefined;
  stopListening: (() => void) | undefined;
}

/** Receives how a call ended, and how long it took. */
export type CallListener = (threw: boolean, ms: number) => void;

export interface CallsOptions {
  /** The time limit of a call that has none of its own. */
  readonly quorumTimeoutMs: number;
  /**
   * Explains why a call has timed out. Undefined if the cluster has simply not answered. A call without a time limit of
   * its own then fails with the reason from `whyNoAnswer`.
   */
  readonly whyWaiting: (call: Call) => string | undefined;
  readonly whyNoAnswer: () => string;
  /** Called when an open `submit` succeeds or fails, but not for one that is refused before it opens. */
  readonly onSubmitted: CallListener | undefined;
}

/** Ends each open call at its deadline or signal, with an error that says what may have happened. */
export class Calls {
  /** The open calls, used as a set. A plain `Set` would keep ended calls alive until a full garbage collection. */
  readonly #open = new ChurnMap<Call, true>();
  readonly #clock: Clock;
  readonly #options: CallsOptions;
  readonly #alarm: Alarm;
  #alarmAt: Time = Infinity;
  #refusal: SynodError | undefined;
  #onEmpty: (() => void) | undefined;

  constructor(clock: Clock, options: CallsOptions) {
    this.#clock = clock;
    this.#options = options;
    this.#alarm = new Alarm(clock, () => this.#sweep());
  }

  get size(): number {
    return this.#open.size;
  }

  isOpen(call: Call): boolean {
    return this.#open.has(call);
  }

  /**
   * Registers a new call with its deadline. Throws `SynodError` if an option is invalid, the signal has fired, or new
   * calls are refused, as during a stop.
   */
  open<T>(request: CallRequest, settle: Settle<T>, { signal, timeoutMs }: CallOptions): Call {
    if (timeoutMs !== undefined && !(typeof timeoutMs === 'number' && timeoutMs > 0)) {
      throw invalid('timeoutMs', 'be a positive number', timeoutMs);
    }
    checkSignal(signal);
    if (this.#refusal) throw this.#refusal;
    if (signal?.aborted) throw nothingDone('cancelled', 'cancelled', { cause: signal.reason });
    const openedAt = this.#clock.now();
    const deadline = openedAt + (timeoutMs ?? this.#options.quorumTimeoutMs);
    const call: Call = {
      request,
      settle,
      openedAt,
      deadline,
      timeoutMs,
      signal,
      isSent: false,
      onGiveUp: undefined,
      stopListening: undefined,
    };
    this.#add(call);
    return call;
  }

  /**
   * Moves the open calls of `previous` here, with their deadlines and signals, when a replica that was removed from its
   * cluster rejoins on an empty store. Returns them, oldest first.
   */
  takeOver(previous: Calls): Call[] {
    // Expire overdue calls first, so that none is carried over and sent just because its timer is late.
    previous.#sweep();
    previous.#alarm.set(undefined);
    // Convert the times to the new server's clock. The two differ in the simulator, where each clock begins at 0.
    const shiftMs = this.#clock === previous.#clock ? 0 : this.#clock.now() - previous.#clock.now();
    const calls: Call[] = [];
    for (const old of previous.#openCalls()) {
      invariant(!old.isSent, 'a call that may have been sent is not repeated');
      old.stopListening?.();
      const call = { ...old, openedAt: old.openedAt + shiftMs, deadline: old.deadline + shiftMs, onGiveUp: undefined };
      this.#add(call);
      calls.push(call);
    }
    previous.#open.clear();
    return calls;
  }

  /** Resolves or rejects a call with this outcome. Does nothing if the call has already ended. */
  settle(call: Call, { threw, value }: Outcome): void {
    if (!this.#open.delete(call)) return;
    call.stopListening?.();
    if (call.request.type === 'submit') this.#options.onSubmitted?.(threw, this.#clock.now() - call.openedAt);
    if (threw) call.settle.reject(value);
    else call.settle.resolve(value as never);
    if (this.#open.size === 0) this.#onEmpty?.();
  }

  /**
   * Calls `done` once no call is open. `close` must come first, so that no call opens later and `done` runs only once.
   */
  whenEmpty(done: () => void): void {
    invariant(this.#refusal, 'no call opens while a stop waits for the last one');
    if (this.#open.size === 0) done();
    else this.#onEmpty = done;
  }

  /** Refuses new calls. */
  close(refusal: SynodError): void {
    this.#refusal = refusal;
  }

  /** Fails all open and later calls with one error. */
  refuse(error: SynodError): void {
    this.close(error);
    for (const call of this.#openCalls()) {
      this.settle(call, { threw: true, value: error });
      call.onGiveUp?.();
    }
  }

  /** Fails all open calls. Unlike `refuse`, this does not affect later calls. */
  failAll(code: SynodError['code'], reason: string): void {
    for (const call of this.#openCalls()) this.#giveUp(call, code, reason);
  }

  /** Fails all open calls with `unavailable`, and stops the timer for deadlines. */
  end(reason: string, cause: Error | undefined): void {
    for (const call of this.#openCalls()) this.#giveUp(call, 'unavailable', reason, cause);
    this.#alarm.set(undefined);
  }

  /** Ends the calls that may have taken effect. The others stay open. */
  endSent(reason: string, cause: Error | undefined): void {
    for (const call of this.#openCalls()) {
      if (call.isSent) this.#giveUp(call, 'unavailable', reason, cause);
    }
  }

  /** Yields the open calls, oldest first. A call that ends during the iteration is skipped. */
  *#openCalls(): Generator<Call, void> {
    for (const call of this.#open.keys()) {
      if (this.#open.has(call)) yield call;
    }
  }

  #add(call: Call): void {
    const { deadline, signal } = call;
    this.#open.set(call, true);
    if (deadline < this.#alarmAt) {
      this.#alarmAt = deadline;
      this.#alarm.set(deadline);
    }
    call.stopListening =
      signal && addAbortListener(signal, () => this.#giveUp(call, 'cancelled', 'cancelled', signal.reason));
  }

  #sweep(): void {
    const now = this.#clock.now();
    this.#alarmAt = Infinity;
    let next = Infinity;
    for (const call of this.#openCalls()) {
      if (call.deadline > now) next = Math.min(next, call.deadline);
      else this.#expire(call);
    }
    if (next < this.#alarmAt) this.#alarm.set((this.#alarmAt = Math.max(next, now + sweepMs)));
  }

  #expire(call: Call): void {
    const why = this.#options.whyWaiting(call);
    if (call.timeoutMs !== undefined) {
      const cause = why === undefined ? '' : ` (${why})`;
      return this.#giveUp(call, 'deadline', `no answer within ${call.timeoutMs} ms${cause}`);
    }
    if (why === undefined) return this.#giveUp(call, 'no_quorum', this.#options.whyNoAnswer());
    if (call.isSent) return this.#giveUp(call, 'not_ready', why);
    this.settle(call, { threw: true, value: new SynodError('not_ready', why) });
    call.onGiveUp?.();
  }

  #giveUp(call: Call, code: SynodError['code'], reason: string, cause?: unknown): void {
    const outcome = call.isSent ? outcomes.unknown : outcomes.nothingDone;
    const error = outcomeError(code, reason, outcome, { cause });
    this.settle(call, { threw: true, value: error });
    call.onGiveUp?.();
  }
}

/** The options for the next step of a call whose earlier steps have used some of its time. */
export function afterSpending({ timeoutMs, signal }: CallOptions, spentMs: number): CallOptions {
  if (timeoutMs === undefined) return { signal };
  return { signal, timeoutMs: Math.max(1, Math.round(timeoutMs - spentMs)) };
}

/** The calls that wait on each signal. They share one listener, because Node warns of more than ten. */
const waiting = new WeakMap<AbortSignal, Set<() => void>>();

/** Calls `listener` when the signal aborts. Returns a function that removes the listener. */
export function addAbortListener(signal: AbortSignal, listener: () => void): () => void {
  const listeners = waiting.get(signal) ?? listenTo(signal);
  listeners.add(listener);
  return () => void listeners.delete(listener);
}

/**
 * The shared listener stays on the signal, which may outlive the replica. It is made in a function of its own, because it
 * would otherwise keep the first call's listener alive, and with that the whole replica.
 */
function listenTo(signal: AbortSignal): Set<() => void> {
  const listeners = new Set<() => void>();
  waiting.set(signal, listeners);
  signal.addEventListener('abort', () => listeners.forEach((each) => each()), { once: true });
  return listeners;
}
