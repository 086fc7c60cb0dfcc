// Turns the timeout of a call into a deadline that grpc-js, and the server at the other end, can handle.
import { status, type ClientUnaryCall } from '@grpc/grpc-js';
import { realTime } from '@synod/kernel/internal/real-time';
import { backgroundClock } from '@synod/kernel/internal/system-clock';

/**
 * The longest timeout that goes to grpc-js: 24 days. Its timers take 2^31 - 1 milliseconds, and so do the servers of earlier
 * releases, which get the timeout rounded up to seconds.
 */
const longestGrpcMs = 24 * 24 * 3_600_000;

/** The deadline to give to grpc-js. It is a whole number, because a fraction can round up to a header of nine digits. */
export function deadlineIn(timeoutMs: number): number {
  return timeoutMs > longestGrpcMs ? Infinity : Date.now() + Math.ceil(timeoutMs);
}

/** Ends a call at a timeout that is too long for `deadlineIn`, as grpc-js does at a shorter one. Returns what cancels that. */
export function enforceLongTimeout({ call }: Pick<ClientUnaryCall, 'call'>, timeoutMs: number): () => void {
  if (timeoutMs <= longestGrpcMs || timeoutMs === Infinity) return () => {};
  const expire = (): void => call?.cancelWithStatus(status.DEADLINE_EXCEEDED, 'Deadline exceeded');
  return backgroundClock.at(realTime.now() + timeoutMs, expire);
}
