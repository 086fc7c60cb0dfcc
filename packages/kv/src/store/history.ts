// The changes of one key.

/** One immutable version of a key: its put or delete at the revision `mod`. `key` and `value` hold bytes as Latin-1. */
export interface Change {
  readonly key: string;
  readonly value: string;
  readonly create: number;
  readonly mod: number;
  /** The number of puts since the key was created, or 0 if this change is a delete. */
  readonly version: number;
  readonly lease: bigint;
}

/**
 * The changes of one key, oldest first. Most keys have one, which needs no array. An array is only ever appended to,
 * because running reads and snapshots share it.
 */
export type KeyHistory = Change | Change[];

export function deletionOf({ key }: Change, mod: number): Change {
  return { key, value: '', create: 0, mod, version: 0, lease: 0n };
}

export function lastOf(history: KeyHistory): Change {
  return Array.isArray(history) ? history[history.length - 1]! : history;
}

export function extended(history: KeyHistory, change: Change): KeyHistory {
  if (!Array.isArray(history)) return [history, change];
  history.push(change);
  return history;
}

/** The key at a revision; undefined if it did not exist. */
export function liveAt(history: KeyHistory, revision: number): Change | undefined {
  let change: Change | undefined = lastOf(history);
  if (change.mod > revision) change = Array.isArray(history) ? history[countUpTo(history, revision) - 1] : undefined;
  return change?.version ? change : undefined;
}

/** Whether a compaction at this revision leaves any of the changes. */
export function outlasts(history: KeyHistory, revision: number): boolean {
  const { version, mod } = lastOf(history);
  return version > 0 || mod > revision;
}

/** The first revision at which a compaction drops one of the changes. */
export function garbageAt(history: KeyHistory): number {
  if (Array.isArray(history)) return history[history[0]!.version ? 1 : 0]!.mod;
  return history.version ? Infinity : history.mod;
}

/** Returns the changes that remain after a compaction at `revision`. At least one must remain (see `outlasts`). */
export function trimmed(history: KeyHistory, revision: number): KeyHistory {
  if (!Array.isArray(history)) return history;
  const dead = countUpTo(history, revision) - (liveAt(history, revision) ? 1 : 0);
  if (dead === 0) return history;
  return dead === history.length - 1 ? history[dead]! : history.slice(dead);
}

/** Counts the changes at or before a revision by binary search. In the array, they must precede all later changes. */
export function countUpTo(changes: readonly Change[], revision: number): number {
  let [low, high] = [0, changes.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (changes[middle]!.mod <= revision) low = middle + 1;
    else high = middle;
  }
  return low;
}
