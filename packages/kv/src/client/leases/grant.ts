// Asks for a lease, and notes the moment from which the client counts its TTL.
import type { CallOptions } from '@synod/replica';
import type { KvClock } from '../../common/clock.js';
import type { Backend, pb } from '../../protocol/protocol.js';
import type { Cleanups } from '../../protocol/cleanups.js';

/** A moment on two clocks. The monotonic one may stand still while the machine sleeps; the wall clock may be set back. */
export interface Moment {
  readonly monotonic: number;
  readonly wall: number;
}

export function now(clock: KvClock): Moment {
  return { monotonic: clock.now(), wall: clock.wall?.() ?? 0 };
}

export function msSince(clock: KvClock, then: Moment): number {
  const { monotonic, wall } = now(clock);
  return Math.max(monotonic - then.monotonic, wall - then.wall);
}

export interface GrantContext {
  readonly backend: Backend;
  readonly cleanups: Cleanups;
  readonly clock: KvClock;
}

export interface Grant {
  readonly id: bigint;
  readonly ttl: number;
  /** When the request for the lease was sent. No server began to count the TTL before this. */
  readonly sentAt: Moment;
}

/**
 * Asks the store for a new lease. The server picks the id, so that a late copy of the request cannot bring a revoked
 * lease back.
 */
export async function requestGrant(
  { backend, cleanups, clock }: GrantContext,
  ttl: number,
  { signal, timeoutMs }: CallOptions,
): Promise<Grant> {
  const onLate = ({ ID }: pb.LeaseGrantResponse): void => void cleanups.revoke(ID);
  const request = { ID: 0n, TTL: BigInt(ttl) };
  const sentAt = now(clock);
  const granted = await backend.call('leaseGrant', request, { signal, timeoutMs, isIdempotent: true, onLate });
  return { id: granted.ID, ttl: Number(granted.TTL), sentAt };
}
