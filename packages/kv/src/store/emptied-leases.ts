// The lease behind a write's `ttl` is of no use to its owner once it has lost its keys, and a store with many such writes
// would fill with them. But a program may still move a key and keep its expiry, so the lease stays for a while.
import { emptiedLevel } from './commands.js';
import type { Lease, State } from './state.js';

/** An emptied lease ends after this time, or when so many later ones are there. The log is replayed, so neither may change. */
export const emptiedLimits = { ms: 60_000, leases: 4_096 } as const;

/** Removes a lease from the state's `leases` and `emptied`. */
type EndLease = (id: bigint) => void;

/** The command at `index` has taken the last keys of these bound leases. */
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

/** So much time has passed since the command at the index `since`. */
export function ageEmptied(state: State, since: number, ms: number, end: EndLease): void {
  for (const [id, emptied] of state.emptied ?? []) {
    // It is not known when in this interval the lease was emptied, so none of it counts.
    if (emptied.index > since) continue;
    emptied.ms += ms;
    if (emptied.ms >= emptiedLimits.ms) end(id);
  }
}
