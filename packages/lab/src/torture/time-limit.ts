import { setMaxListeners } from 'node:events';

/** Lets a time limit pass later, while the run still lacks something. */
export interface Extension {
  readonly isNeeded: () => boolean;
  /** The most that it may add. */
  readonly seconds: number;
}

const checkEveryMs = 100;

/** The longest wait of a timer, in milliseconds: more than three weeks. */
export const forever = 2 ** 31 - 1;

/** Runs `work` with a signal that fires after so many seconds, when `signal` does, or when `work` has ended. */
export async function runFor<T>(
  seconds: number,
  signal: AbortSignal,
  work: (signal: AbortSignal) => Promise<T>,
  extension?: Extension,
): Promise<T> {
  // Not AbortSignal.timeout, which may be collected while only AbortSignal.any refers to it.
  const limit = new AbortController();
  const until = AbortSignal.any([signal, limit.signal]);
  setMaxListeners(0, until);
  const latest = performance.now() + (seconds + (extension?.seconds ?? 0)) * 1000;
  const end = (): void => {
    if (extension?.isNeeded() && performance.now() < latest) timer = setTimeout(end, checkEveryMs);
    else limit.abort();
  };
  let timer = setTimeout(end, seconds * 1000);
  until.addEventListener('abort', () => clearTimeout(timer));
  try {
    return await work(until);
  } finally {
    clearTimeout(timer);
    limit.abort();
  }
}
