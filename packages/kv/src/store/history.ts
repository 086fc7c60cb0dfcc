// The changes of one key.

/** What one revision did to one key. It never changes. `key` and `value` hold bytes as Latin-1. */
export interface Change {
  readonly key: string;
  readonly value: string;
  readonly create: number;
  readonly mod: number;
  /** 0 for a delete. */
  readonly version: number;
  readonly lease: bigint;
}

/** Oldest first. Most keys have one change, which needs no array. An array is only appended to, because views share it. */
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

/** What a compaction leaves of a history that outlasts it. */
export function trimmed(history: KeyHistory, revision: number): KeyHistory {
  if (!Array.isArray(history)) return history;
  const dead = countUpTo(history, revision) - (liveAt(history, revision) ? 1 : 0);
  if (dead === 0) return history;
  return dead === history.length - 1 ? history[dead]! : history.slice(dead);
}

/** How many of the changes are at or before a revision. They must all precede the others. */
export function countUpTo(changes: readonly Change[], revision: number): number {
  let [low, high] = [0, changes.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (changes[middle]!.mod <= revision) low = middle + 1;
    else high = middle;
  }
  return low;
}
