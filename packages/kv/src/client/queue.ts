// The queue of a lock, in the form that etcdctl uses: each contender puts the key `NAME/LEASE` under its lease, and the
// create revisions give the order. A contender that admits others says how many at the start of its value.
import type { CallOptions } from '@synod/replica';
import type { Entry, WatchEvent } from '../api.js';
import { pb, type Backend, type KeyValue } from '../protocol.js';
import { invalid, keysOf, rangeOf, revisionOf, StoredEntry, type Keys } from './requests.js';

const { ASCEND, DESCEND } = pb.RangeRequest_SortOrder;
const mark = { pattern: /^\0permits=(\d{1,16}|Infinity)\0/, maxBytes: 32 };

export function prefixOf(name: string): string {
  if (typeof name !== 'string' || name === '') throw invalid('name', 'be a text that is not empty', name);
  return `${name}/`;
}

export function keysBelow(name: string): Keys {
  return keysOf(prefixOf(name), true);
}

/** Asks for the newest keys below a name. */
export function newestOf(name: string, fields: Partial<pb.RangeRequest>): pb.RangeRequest {
  const sortTarget = pb.RangeRequest_SortTarget.CREATE;
  return rangeOf(keysBelow(name), { sortTarget, sortOrder: DESCEND, limit: 1n, ...fields });
}

/** The value that a contender stores. */
export function marked(permits: number, value: Buffer): Buffer {
  const isPlain = permits === 1 && !markOf(value);
  return isPlain ? value : Buffer.concat([Buffer.from(`\0permits=${permits}\0`), value]);
}

/** Whether a key is a contender's, and not data or a contender for the lock `NAME/other`. */
export function isQueued(name: string, { key, lease }: { key: Buffer | string; lease: bigint | undefined }): boolean {
  return Boolean(lease) && key.toString() === `${name}/${lease!.toString(16)}`;
}

/** The contenders that hold a lock, oldest first, and at most so many. */
export async function holdersOf(backend: Backend, name: string, most: number, options: CallOptions): Promise<Entry[]> {
  for (let limit = 1n; ; limit *= 64n) {
    const { kvs, more } = await backend.call('range', newestOf(name, { sortOrder: ASCEND, limit }), options);
    const holders: Entry[] = [];
    let permits = most;
    for (const kv of kvs.filter((each) => isQueued(name, each))) {
      permits = Math.min(permits, permitsOf(kv));
      if (holders.length < permits) holders.push(unmarked(new StoredEntry(kv)));
      if (holders.length >= permits) return holders;
    }
    if (!more) return holders;
  }
}

/**
 * Older contenders, of which one must leave before this one holds the lock; none if it does. It holds the lock once the
 * older ones are fewer than its own permits and than those of each of them.
 */
export async function blockersOf(
  backend: Backend,
  { name, token, permits }: { readonly name: string; readonly token: number; readonly permits: number },
  options: CallOptions,
): Promise<{ blockers: KeyValue[]; revision: number }> {
  const fields = { maxCreateRevision: BigInt(token - 1), keysOnly: permits === 1 };
  for (let limit = BigInt(Math.min(permits, 64)); ; limit *= 64n) {
    const response = await backend.call('range', newestOf(name, { ...fields, limit }), options);
    const [older, revision] = [[] as KeyValue[], revisionOf(response)];
    let least = permits;
    for (const kv of response.kvs) {
      if (!isQueued(name, kv) && !(await isTakenOffLease(backend, name, kv, options))) continue;
      if (permitsOf(kv) === 1) return { blockers: [kv], revision };
      least = Math.min(least, permitsOf(kv));
      if (older.push(kv) >= least) return { blockers: older, revision };
    }
    if (!response.more) return { blockers: [], revision };
  }
}

/** The oldest contender whenever it or its value has changed. `changes` begin with the current keys, if there are any. */
export async function* leaders(
  name: string,
  changes: AsyncIterable<WatchEvent>,
  isEmpty: boolean,
): AsyncGenerator<Entry | undefined> {
  const queue = new Map<string, Entry>();
  let reported: Entry | undefined | null = isEmpty ? undefined : null;
  if (isEmpty) yield undefined;
  for await (const { key, entry, last } of changes) {
    if (entry && isQueued(name, entry)) queue.set(key, entry);
    else queue.delete(key);
    if (!last) continue;
    let first: Entry | undefined;
    for (const each of queue.values()) if (!first || each.createRevision < first.createRevision) first = each;
    if (first === reported) continue;
    reported = first;
    yield first && unmarked(first);
  }
}

/** Whether somebody has written a contender's key without its lease. Its owner may still run until that lease ends. */
async function isTakenOffLease(backend: Backend, name: string, kv: KeyValue, options: CallOptions): Promise<boolean> {
  const hex = kv.key.toString().slice(name.length + 1);
  if (kv.version < 2n || !/^[1-7]?[\da-f]{12,15}$/.test(hex)) return false;
  return (await backend.call('leaseTimeToLive', { ID: BigInt(`0x${hex}`), keys: false }, options)).grantedTTL > 0n;
}

function markOf(value: Buffer): RegExpExecArray | null {
  return mark.pattern.exec(value.toString('latin1', 0, mark.maxBytes));
}

function permitsOf({ value }: KeyValue): number {
  return Math.max(1, Number(markOf(value)?.[1] ?? 1));
}

function unmarked(entry: Entry): Entry {
  const found = markOf(entry.bytes as Buffer);
  return found ? (entry as StoredEntry).withValue((entry.bytes as Buffer).subarray(found[0].length)) : entry;
}
