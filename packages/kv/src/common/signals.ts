import { checkSignal } from '@synod/kernel/internal/arguments';
import { nothingDone } from '@synod/kernel/internal/error-fields';
import type { CallOptions } from '@synod/replica';
import { ChurnSet } from './churn-set.js';
import { after, type KvClock } from './clock.js';

/** Aborts `controller` when one of the signals fires, with its reason. Returns the function that undoes the link. */
export function follow(
  controller: Pick<AbortController, 'abort'>,
  ...signals: readonly (AbortSignal | undefined)[]
): () => void {
  const present = signals.filter((signal) => signal !== undefined);
  const abort = (): void => controller.abort(present.find(({ aborted }) => aborted)?.reason);
  for (const signal of present) checkSignal(signal);
  for (const signal of present) {
    followersOf(signal).add(abort);
    if (signal.aborted) abort();
  }
  return () => present.forEach((signal) => unfollow(signal, abort));
}

/**
 * The callbacks that `follow` has registered for each signal. They share one listener, because Node walks over all
 * listeners of a signal to add another.
 */
const followers = new WeakMap<AbortSignal, ChurnSet<() => void>>();

function followersOf(signal: AbortSignal): ChurnSet<() => void> {
  const known = followers.get(signal);
  if (known) return known;
  const all = new ChurnSet<() => void>();
  followers.set(signal, all);
  signal.addEventListener('abort', notifyFollowers);
  return all;
}

function unfollow(signal: AbortSignal, follower: () => void): void {
  const all = followers.get(signal);
  if (!all?.delete(follower) || all.size > 0) return;
  followers.delete(signal);
  // A hand-made signal may lack `removeEventListener`. A throw here would disturb the delivery of other calls' answers.
  signal.removeEventListener?.('abort', notifyFollowers);
}

function notifyFollowers(this: AbortSignal): void {
  for (const follower of followers.get(this) ?? []) follower();
}

/** Resolves after `ms`, or as soon as one of the signals fires. */
export function sleepUnless(
  clock: KvClock,
  ms: number,
  ...signals: readonly (AbortSignal | undefined)[]
): Promise<void> {
  const undo: (() => void)[] = [];
  const slept = new Promise<void>((resolve) =>
    undo.push(after(clock, ms, resolve), follow({ abort: () => resolve() }, ...signals)),
  );
  return slept.finally(() => undo.forEach((each) => each()));
}

/**
 * Waits for `ready` before a call is sent. If the call's signal or timeout comes first, rejects with an error that says
 * that nothing was done, so the call must not have had an effect yet. Resolves to the call's options with the remaining
 * time.
 */
export async function waitWithin(
  clock: KvClock,
  ready: Promise<void>,
  { signal, timeoutMs }: CallOptions,
): Promise<CallOptions> {
  const began = clock.now();
  const isLimited = typeof timeoutMs === 'number' && timeoutMs > 0 && timeoutMs < Infinity;
  let [cancelTimer, unfollow] = [(): void => {}, (): void => {}];
  await new Promise<void>((resolve, reject) => {
    const cancel = (cause: unknown): void => reject(nothingDone('cancelled', 'cancelled', { cause }));
    const expire = (): void => reject(nothingDone('deadline', `no answer within ${timeoutMs} ms`));
    unfollow = follow({ abort: cancel }, signal);
    if (isLimited) cancelTimer = after(clock, timeoutMs, expire);
    void ready.then(resolve);
  }).finally(() => {
    cancelTimer();
    unfollow();
  });
  return { signal, timeoutMs: isLimited ? Math.max(1, Math.ceil(timeoutMs - (clock.now() - began))) : timeoutMs };
}

/** A pool of unused controllers whose signals have not fired. They are reused, because creating a signal is costly. */
class ControllerPool {
  readonly #controllers: AbortController[] = [];

  take(): AbortController {
    const unused = this.#controllers.pop();
    if (unused) return unused;
    const controller = new AbortController();
    // One lasting follower keeps the listener in place, which every call would otherwise add and remove.
    follow({ abort: () => {} }, controller.signal);
    return controller;
  }

  /** Returns a controller to the pool. Every call that was given its signal must have ended. */
  giveBack(controller: AbortController): void {
    const isWorthKeeping = !controller.signal.aborted && this.#controllers.length < maxUnusedControllers;
    if (isWorthKeeping) this.#controllers.push(controller);
  }
}

const maxUnusedControllers = 1_024;
export const unusedControllers: ControllerPool = new ControllerPool();

/** A controller that makes its signal and its reason only if somebody asks for the signal, because both are costly. */
export class LazyController {
  readonly #check: () => unknown;
  #controller: AbortController | undefined;
  #makeReason: (() => unknown) | undefined;

  /**
   * `check` runs before each read of `aborted`, here or on the signal, so that it can abort first if a deadline has
   * passed.
   */
  constructor(check: () => unknown = () => {}) {
    this.#check = check;
  }

  get aborted(): boolean {
    this.#check();
    return this.#makeReason !== undefined;
  }

  /** Whether anybody has asked for the signal. */
  get isObserved(): boolean {
    return this.#controller !== undefined;
  }

  get signal(): AbortSignal {
    if (!this.#controller) {
      this.#controller = checkedController(this.#check);
      if (this.#makeReason) this.#controller.abort(this.#makeReason());
    }
    return this.#controller.signal;
  }

  abort(makeReason: () => unknown): void {
    if (this.#makeReason) return;
    this.#makeReason = makeReason;
    this.#controller?.abort(makeReason());
  }
}

const readSignal = Symbol('readSignal');
const signalProperty = {
  enumerable: true,
  configurable: true,
  get(this: { readonly [readSignal]: () => AbortSignal }): AbortSignal {
    return this[readSignal]();
  },
};

/**
 * Gives an object the property `signal`, which makes the signal when it is read. All objects share one getter, because V8 keeps
 * a new getter, and all that it refers to, until a full garbage collection.
 */
export function withLazySignal<T extends object>(target: T, controller: LazyController): T & { signal: AbortSignal } {
  Object.defineProperty(target, readSignal, { value: () => controller.signal });
  return Object.defineProperty(target, 'signal', signalProperty) as T & { signal: AbortSignal };
}

/**
 * A controller whose signal calls `check` before it says whether it has fired. A timer is not enough for a deadline:
 * after the event loop was blocked, other code runs before the timer does.
 */
function checkedController(check: () => unknown): AbortController {
  const controller = new AbortController();
  const { signal } = controller;
  for (const name of ['aborted', 'reason']) {
    Object.defineProperty(signal, name, {
      get: (): unknown => {
        check();
        return Reflect.get(AbortSignal.prototype, name, signal);
      },
    });
  }
  Object.defineProperty(signal, 'throwIfAborted', {
    value: (): void => {
      if (signal.aborted) throw signal.reason;
    },
  });
  return controller;
}
