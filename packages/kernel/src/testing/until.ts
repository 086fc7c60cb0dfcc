import { realTime } from '../real-time.js';

const longestPauseMs = 50;

type Falsy = false | 0 | '' | null | undefined;

/**
 * Calls `condition` until it returns a truthy value, and resolves to that value. It sleeps between the calls, in real
 * time even if a test has installed fake timers. Prefer to await an event where there is one.
 *
 * @param what Completes "waiting until …" in the error. The default is the source text of `condition`.
 * @param options.timeoutMs The deadline, 60 s by default. It also ends the wait for a call that never returns.
 * @param options.ignoreErrors Treats an error of `condition` as "not yet". The last one is the cause of a timeout.
 */
export async function until<T>(
  condition: () => T | Falsy | PromiseLike<T | Falsy>,
  what: string = String(condition),
  { timeoutMs = 60_000, ignoreErrors = false }: { timeoutMs?: number; ignoreErrors?: boolean } = {},
): Promise<T> {
  // Created before the first await, so that its stack shows the caller.
  const timeout = new Error(`timed out after ${timeoutMs} ms waiting until ${what}`);
  const start = realTime.now();
  let isLate = false;
  let deadline: NodeJS.Timeout | undefined;
  const late = new Promise<never>((_, reject) => {
    deadline = realTime.setTimeout(() => {
      isLate = true;
      reject(timeout);
    }, timeoutMs);
  });
  const poll = async (): Promise<T> => {
    while (!isLate) {
      try {
        const value = await condition();
        if (value) return value;
      } catch (error) {
        if (!ignoreErrors) throw error;
        // A call that outlasts the deadline may fail only because the test is cleaning up.
        if (!isLate) timeout.cause = error;
      }
      // The pause grows with the wait, so a short wait ends promptly and a long one costs little CPU time.
      const pauseMs = Math.min(longestPauseMs, (realTime.now() - start) / 10);
      await new Promise((resolve) => realTime.setTimeout(resolve, pauseMs));
    }
    throw timeout;
  };
  try {
    return await Promise.race([poll(), late]);
  } finally {
    realTime.clearTimeout(deadline);
  }
}
