// Finds the locks among a store's keys. packages/kv/src/client/locks/queue.ts defines their form.
import type { Entry } from '@synod/kv';
import type { LockRow } from '@synod/tui';

type Contender = Pick<Entry, 'key' | 'value' | 'lease' | 'createRevision'>;

/** Begins the value of a contender that admits others. In the preview of a binary value, its NULs are escaped. */
const permitsMark = /^(?:\0|\\x00)permits=(\d+|Infinity)(?:\0|\\x00)/;

/** A contender is the key `NAME/LEASE` under that lease. Returns undefined for any other key. */
export function lockNameOf({ key, lease }: Contender): string | undefined {
  return lease !== undefined && key.endsWith(`/${lease.toString(16)}`) ? key.slice(0, key.lastIndexOf('/')) : undefined;
}

/** One row for each holder. The oldest contenders hold a lock, as many as each of them permits. */
export function holdersAmong(entries: readonly Contender[]): LockRow[] {
  const queues = new Map<string, Contender[]>();
  for (const entry of entries) {
    const name = lockNameOf(entry);
    if (name === undefined) continue;
    if (!queues.has(name)) queues.set(name, []);
    queues.get(name)!.push(entry);
  }
  return [...queues].flatMap(([name, queue]) => {
    let permits = Infinity;
    queue.sort((a, b) => a.createRevision - b.createRevision);
    const holders = queue.filter(({ value }, place) => {
      permits = Math.min(permits, Number(permitsMark.exec(value)?.[1] ?? 1));
      return place < permits;
    });
    const waiters = queue.length - holders.length;
    return holders.map(({ value, lease, createRevision: token }) => {
      return { name, holder: value.replace(permitsMark, ''), lease: lease!, token, waiters };
    });
  });
}
