import { SynodError } from '@synod/kernel';
import { checkNotNull, checkSignal } from '@synod/kernel/internal/arguments';

export interface SearchOptions {
  /** Aborted when nobody waits for the answer any longer. */
  readonly signal?: AbortSignal | undefined;
}

/** Returns the signal in a caller's options, or throws `invalid_argument`. A signal of `null` counts as absent. */
export function signalIn(options: SearchOptions): AbortSignal | undefined {
  checkNotNull('options', options);
  const signal = options.signal ?? undefined;
  checkSignal(signal);
  return signal;
}

export function cancelled(): SynodError {
  return new SynodError('cancelled', 'cancelled by the caller');
}

export function refuseIfAborted(signal: AbortSignal | undefined): void {
  if (signal?.aborted) throw cancelled();
}

/** What the promise says, or `cancelled` as soon as the signal is aborted. The promise itself goes on. */
export async function unlessAborted<T>(promise: Promise<T>, signal: AbortSignal | undefined): Promise<T> {
  if (!signal) return promise;
  refuseIfAborted(signal);
  let stop = () => {};
  const aborted = new Promise<never>((_, reject) => {
    stop = () => reject(cancelled());
  });
  signal.addEventListener('abort', stop);
  try {
    return await Promise.race([promise, aborted]);
  } finally {
    signal.removeEventListener('abort', stop);
  }
}
