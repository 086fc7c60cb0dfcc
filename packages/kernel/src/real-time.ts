// The clocks and timers of the process, as they are without the fake timers of a test runner. A server that waits for a fake
// timer stops, and stays stopped when the test discards that timer.
import { performance } from 'node:perf_hooks';
import { clearInterval, clearTimeout, setImmediate, setInterval, setTimeout } from 'node:timers';
import { runInNewContext } from 'node:vm';

/** The `clock` property of a fake of @sinonjs/fake-timers, which Jest and Vitest use. It keeps each original as `_name`. */
interface FakeClock {
  readonly [original: `_${string}`]: unknown;
  runMicrotasks?(): void;
}

function fakeClockOf(candidate: object): FakeClock | undefined {
  return (candidate as { readonly clock?: FakeClock }).clock;
}

/**
 * The original of a function that may have been faked before this module was loaded. Vitest does so in `node:timers` too. A
 * fake of another kind hides its original, and must not be kept beyond its test, so each call then asks `holder`.
 */
function original<F extends (...args: never[]) => unknown>(name: string, found: F, holder: object = globalThis): F {
  const replaced = fakeClockOf(found)?.[`_${name}`] as F | undefined;
  if (replaced) return original(name, replaced, holder);
  if (found.name === name) return found;
  return ((...args) => (Reflect.get(holder, name) as F)(...args)) as F;
}

/** Fakes replace `now` on the object, and leave the prototype alone. */
function originalNow(): () => number {
  const prototype = Object.getPrototypeOf(performance) as Partial<typeof performance>;
  const holder = prototype.now ? (prototype as typeof performance) : performance;
  return holder.now.bind(performance);
}

/** There are many ways to fake `Date`, but none reaches a new context. Making one costs a millisecond. */
function originalDateNow(): () => number {
  const isNative = /^function now\(\) \{\s+\[native code\]/.test(String(Date.now));
  return isNative ? Date.now : (runInNewContext('Date.now') as () => number);
}

/** Whether the modules of Node that were loaded with Synod may have taken fake timers from `node:timers` for good. */
const wasLoadedUnderFakeTimers: boolean = fakeClockOf(setImmediate) !== undefined;

/** Whether a module of Node may have fake timers, because it was loaded with Synod or is loaded now. */
export function mayHaveFakeTimers(): boolean {
  return wasLoadedUnderFakeTimers || fakeClockOf(globalThis.setImmediate) !== undefined;
}

const resolved = Promise.resolve();

/** Returns a function that reads a clock once, and repeats that time until the next microtask. */
export function cachedClock(read: () => number): () => number {
  let moment: number | undefined;
  const pass = (): void => {
    moment = undefined;
  };
  return () => {
    if (moment === undefined) {
      moment = read();
      void resolved.then(pass); // `queueMicrotask` makes an async resource each time
    }
    return moment;
  };
}

function throwUncaught(error: unknown): void {
  realTime.nextTick(() => {
    throw error;
  });
}

export const realTime = {
  /** `performance.now` */
  now: originalNow(),
  /** `now`, cached until the next microtask. */
  cachedNow: cachedClock((): number => realTime.now()),
  /** `Date.now` */
  wall: originalDateNow(),
  setTimeout: original('setTimeout', setTimeout),
  clearTimeout: original('clearTimeout', clearTimeout),
  setInterval: original('setInterval', setInterval),
  clearInterval: original('clearInterval', clearInterval),
  setImmediate: original('setImmediate', setImmediate),
  nextTick: original('nextTick', Reflect.get(process, 'nextTick'), process),

  /** As with the global function, an error of the task is an uncaught exception. */
  queueMicrotask(this: void, task: () => void): void {
    void resolved.then(() => {
      try {
        task();
      } catch (error) {
        throwUncaught(error);
      }
    });
  },

  /** With `ref: false`, the wait does not keep the process alive. */
  sleep(this: void, ms: number, { ref = true }: { readonly ref?: boolean } = {}): Promise<undefined> {
    return new Promise((resolve) => {
      const timer = realTime.setTimeout(resolve, ms, undefined);
      if (!ref) timer.unref();
    });
  },

  /** Resolves after the event loop has polled for IO. */
  endOfTurn(this: void): Promise<void> {
    return new Promise((resolve) => realTime.setImmediate(resolve));
  },
};

/** Implements `Clock.afterCallback`. */
export function afterCallback(task: () => void): void {
  // A tick that a microtask asks for follows all other microtasks, so their calls still share a batch.
  realTime.queueMicrotask(() => realTime.nextTick(task));
}

/** False if `realTime.setTimeout` has to ask the global function, which may be a fake. */
export const hasOriginalTimers: boolean = realTime.setTimeout.name === 'setTimeout';

/** How often the ticks that a fake has queued are run. */
const fakeTicksMs = 1;
const servedClocks = new WeakSet<FakeClock>();

/**
 * If `process.nextTick` is faked, as by Jest's default, runs its ticks by real time until the fake is removed. This is for
 * grpc-js, which passes every message through the global function, and loses its connection's state with a discarded tick.
 */
export function runFakeTicks(): void {
  const currentClock = (): FakeClock | undefined => fakeClockOf(Reflect.get(process, 'nextTick'));
  const clock = currentClock();
  if (!clock?.runMicrotasks || servedClocks.has(clock)) return;
  servedClocks.add(clock);
  const timer = realTime.setInterval(() => {
    clock.runMicrotasks!();
    if (currentClock() === clock) return;
    realTime.clearInterval(timer);
    runFakeTicks(); // the next test may have installed a new fake
  }, fakeTicksMs);
  timer.unref();
}
