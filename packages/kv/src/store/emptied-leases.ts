// Ends the leases of writes with `ttl` after they have lost their last key, which makes them "emptied". A store with
// many such writes would otherwise fill up with useless leases. An emptied lease stays for a while, because a program
// may still attach another key to it, to rename a key and keep its expiry.
import { emptiedLevel } from './commands.js';
import type { Lease, State } from './state.js';

/**
 * An emptied lease ends after `ms`, or earlier if it is the oldest of more than `leases` emptied ones. Neither value
 * may change, because every release must get the same state from the same log.
 */
export const emptiedLimits = { ms: 60_000, leases: 4_096 } as const;

/** Removes a lease from the state's `leases` and `emptied`. */
type EndLease = (id: bigint) => void;

/**
 * Records that the command at `index` has removed the last keys of these leases. Below `emptiedLevel`, ends them at
 * once.
 */
export function markEmptied(state: State, leases: readonly Lease[], index: number, end: EndLease): void {
  if ((state.level ?? 1) < emptiedLevel) {
    for (const { id } of leases) end(id);
    return;
  }
  state.emptied ??= new Map();
  for (const { id } of leases) state.emptied.set(id, { index, ms: 0 });
  for (const oldest of state.emptied.keys()) {
    if (state.emptied.size <= emptiedLimits.leases) break;
    end(oldest);
  }
}

/**
 * Ages the emptied leases by `ms`, the time since the command at the log index `since`, and ends those that reach the
 * limit.
 */
export function ageEmptied(state: State, since: number, ms: number, end: EndLease): void {
  for (const [id, emptied] of state.emptied ?? []) {
    // The log does not say when in this interval the lease was emptied, so none of the interval counts.
    if (emptied.index > since) continue;
    emptied.ms += ms;
    if (emptied.ms >= emptiedLimits.ms) end(id);
  }
}
