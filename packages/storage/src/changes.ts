import type { KeyRange, StorageWrite } from '@synod/kernel';
import type { Page, StoredEntry } from './pages.js';

/** The change of a key since the last checkpoint: its new value, or `null` if it was removed. */
export type Change = Uint8Array | null;

/** The latest change of each changed key. */
export type Changes = Map<string, Change>;

/**
 * Adds writes to the changes. Values are not copied: the store keeps their memory until the next checkpoint, so callers
 * must not modify it.
 */
export function apply(changes: Changes, writes: readonly StorageWrite[]): void {
  for (const { key, value } of writes) changes.set(key, value ?? null);
}

/** The changes within a range, in key order. If several layers have changed a key, the last layer wins. */
export function changesIn(range: KeyRange, layers: readonly ReadonlyMap<string, Change>[]): [string, Change][] {
  const found: Changes = new Map();
  for (const layer of layers) {
    for (const [key, change] of layer) if (key >= range.from && key < range.to) found.set(key, change);
  }
  return [...found].sort(([a], [b]) => (a < b ? -1 : 1));
}

/**
 * Merges changes into the pages of stored entries, so that a change replaces or removes the entry with its key. Both
 * inputs must be in key order.
 */
export async function* overlay(
  changes: readonly [string, Change][],
  stored: AsyncIterable<Page>,
): AsyncGenerator<Page> {
  let next = 0;
  for await (const page of stored) {
    const entries: StoredEntry[] = [];
    for (const entry of page) {
      let change = changes[next];
      for (; change && change[0] < entry[0]; change = changes[++next]) addPresent(entries, change);
      // A stored entry whose key has changed is skipped. Its new value is added before the next entry, or after the
      // last page.
      if (change?.[0] !== entry[0]) entries.push(entry);
    }
    yield entries;
  }
  const rest: StoredEntry[] = [];
  for (const change of changes.slice(next)) addPresent(rest, change);
  yield rest;
}

function addPresent(entries: StoredEntry[], [key, change]: readonly [string, Change]): void {
  if (change !== null) entries.push([key, new Uint8Array(change)]);
}
