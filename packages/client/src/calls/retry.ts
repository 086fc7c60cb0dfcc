import { SynodError, type ErrorCode } from '@synod/kernel';
import { fieldsOf, withFields } from '@synod/kernel/internal/error-fields';
import { Backoff } from './backoff.js';
import type { Deadline } from './deadline.js';
import { pause } from './pause.js';

/** Whether the same request may succeed a little later, at the same server. */
export function isPassing(error: unknown): boolean {
  return error instanceof SynodError && (error.code === 'unavailable' || error.code === 'not_ready');
}

/** Whether the error says only that time has run out, at one server or at all that were asked. */
export function isTimeout({ code, cause }: SynodError): boolean {
  return code === 'deadline' || (cause instanceof SynodError && cause.code === 'deadline');
}

/** The errors of a server that was the wrong one to ask, or whose configuration differs from the known layout. */
const misdirections: ReadonlySet<ErrorCode> = new Set(['unauthorised', 'unknown_key', 'unknown_token']);

export function isMisdirected({ code }: SynodError): boolean {
  return misdirections.has(code);
}

/**
 * Whether a register or token operation may be retried after this error. Reads and `repeatable` operations are retried
 * after any transient error, all others only if they certainly did not happen. A read is also retried after
 * `resource_exhausted`, because another server may have room.
 */
export function mayTryAgain(
  error: SynodError,
  { isRead, repeatable }: { isRead: boolean; repeatable: boolean },
): boolean {
  if (isRead && error.code === 'resource_exhausted') return true;
  if ((isRead || repeatable) && !error.definite) return true;
  return error.definite && (isPassing(error) || error.code === 'no_quorum');
}

/**
 * Repeats `attempt` until the deadline, as long as it certainly had no effect and failed only because the server is
 * unavailable or not ready. Rejects with the last error. If that is a timeout, it also names the failure before it.
 */
export async function retry<T>(deadline: Deadline, closed: AbortSignal, attempt: () => Promise<T>): Promise<T> {
  const backoff = new Backoff();
  backoff.next();
  let absence: SynodError | undefined;
  for (;;) {
    const isHopeless = !deadline.allowsRetry(performance.now());
    try {
      return await attempt();
    } catch (error) {
      if (!(error instanceof SynodError && error.definite)) throw error;
      // A try that had next to no time must not hide why the earlier ones failed.
      if (absence && isHopeless && error.code === 'deadline') throw absence;
      const failure = absence && isTimeout(error) ? withEarlier(error, absence) : error;
      if (!isPassing(error)) throw failure;
      if (!absence || !isTimeout(error)) absence = error;
      await pause(deadline.rest(backoff.next()).timeoutMs, deadline.signal, closed);
      if (deadline.passed) throw failure;
    }
  }
}

function withEarlier(timeout: SynodError, earlier: SynodError): SynodError {
  if (isTimeout(earlier)) return timeout;
  const message = `${earlier.message} (last attempt: ${timeout.message})`;
  const error = new SynodError(timeout.code, message, { cause: timeout.cause });
  return withFields(error, { ...fieldsOf(timeout), earlierProblem: earlier.message });
}
