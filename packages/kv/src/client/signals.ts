import { setMaxListeners } from 'node:events';
import { invalid } from './requests.js';

export function checkSignal(signal: AbortSignal | undefined): void {
  if (signal !== undefined && typeof signal?.addEventListener !== 'function')
    throw invalid('signal', 'be an AbortSignal', signal);
}

/** Aborts `controller` when one of the signals fires, with its reason. Returns the function that undoes the link. */
export function follow(
  controller: Pick<AbortController, 'abort'>,
  ...signals: readonly (AbortSignal | undefined)[]
): () => void {
  const present = signals.filter((signal) => signal !== undefined);
  const abort = (): void => controller.abort(present.find(({ aborted }) => aborted)?.reason);
  for (const signal of present) {
    checkSignal(signal);
    setMaxListeners(0, signal);
    signal.addEventListener('abort', abort);
    if (signal.aborted) abort();
  }
  return () => present.forEach((signal) => signal.removeEventListener('abort', abort));
}

/**
 * A controller whose signal calls `check` before it says whether it has fired. A timer is not enough for a deadline:
 * after the event loop was blocked, other code runs before the timer does.
 */
export function checkedController(check: () => unknown): AbortController {
  const controller = new AbortController();
  const { signal } = controller;
  for (const name of ['aborted', 'reason']) {
    Object.defineProperty(signal, name, {
      get: (): unknown => (check(), Reflect.get(AbortSignal.prototype, name, signal)),
    });
  }
  Object.defineProperty(signal, 'throwIfAborted', {
    value: (): void => {
      if (signal.aborted) throw signal.reason;
    },
  });
  return controller;
}
