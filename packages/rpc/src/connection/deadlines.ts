// Turns the timeout of a call into a deadline that grpc-js, and the server at the other end, can handle.
import { status, type ClientUnaryCall } from '@grpc/grpc-js';
import { realTime } from '@synod/kernel/internal/real-time';
import { backgroundClock } from '@synod/kernel/internal/system-clock';

/**
 * The longest timeout that is passed to grpc-js: 24 days. Its timers allow at most 2^31 - 1 milliseconds. Servers of
 * earlier releases have the same limit, and they receive the timeout rounded up to seconds.
 */
const longestGrpcMs = 24 * 24 * 3_600_000;

/**
 * Returns the deadline to give to grpc-js, or Infinity if the timeout is too long for it. The timeout is rounded to a
 * whole number, because grpc-js could round a fraction up to nine digits, which its header does not allow.
 */
export function deadlineIn(timeoutMs: number): number {
  return timeoutMs > longestGrpcMs ? Infinity : Date.now() + Math.ceil(timeoutMs);
}

/**
 * Ends a call when its timeout passes, if that timeout is too long for grpc-js (see `deadlineIn`). Returns a function
 * that cancels the timer.
 */
export function enforceLongTimeout({ call }: Pick<ClientUnaryCall, 'call'>, timeoutMs: number): () => void {
  if (timeoutMs <= longestGrpcMs || timeoutMs === Infinity) return () => {};
  const expire = (): void => call?.cancelWithStatus(status.DEADLINE_EXCEEDED, 'Deadline exceeded');
  return backgroundClock.at(realTime.now() + timeoutMs, expire);
}
