// The queue of a lock, in the form that etcdctl uses: each contender puts the key `NAME/LEASE` under its lease, and the
// create revisions give the order. A contender that shares the lock begins its value with its *permits*: the most
// holders that it allows, itself included.
import { isText } from '@synod/kernel';
import type { CallOptions } from '@synod/replica';
import type { Entry, WatchEvent } from '../../protocol/api.js';
import { contenderKeyOf } from '../../protocol/lock-calls.js';
import { pb, type Backend, type KeyValue } from '../../protocol/protocol.js';
import { invalid, keysOf, putOf, rangeOf, StoredEntry, type Keys } from '../../protocol/requests.js';

const { ASCEND, DESCEND } = pb.RangeRequest_SortOrder;
const mark = { pattern: /^\0permits=(\d{1,16}|Infinity)\0/, maxBytes: 32 };

export function prefixOf(name: string): string {
  if (typeof name !== 'string' || name === '') throw invalid('name', 'be a text that is not empty', name);
  if (!isText(name)) throw invalid('name', 'be well-formed text', name);
  return `${name}/`;
}

export function keysBelow(name: string): Keys {
  return keysOf(prefixOf(name), true);
}

/** Builds a request for the most recently created key below a name. `fields` can override the limit and the order. */
export function newestOf(name: string, fields: Partial<pb.RangeRequest>): pb.RangeRequest {
  const sortTarget = pb.RangeRequest_SortTarget.CREATE;
  return rangeOf(keysBelow(name), { sortTarget, sortOrder: DESCEND, limit: 1n, ...fields });
}

/**
 * Builds the transaction that puts a contender's key and counts the keys in the queue. If the key exists, it is only
 * read, so a repeated request keeps the place in the queue.
 */
export function joiningOf(name: string, lease: bigint, value: Buffer): pb.TxnRequest {
  const own = keysOf(contenderKeyOf(name, lease));
  const { key, rangeEnd } = own;
  const isMissing: pb.Compare = {
    key,
    rangeEnd,
    result: pb.Compare_CompareResult.EQUAL,
    target: pb.Compare_CompareTarget.CREATE,
    targetUnion: { $case: 'createRevision', value: 0n },
  };
  return {
    compare: [isMissing],
    success: [
      { request: { $case: 'requestPut', value: putOf(key, value, lease) } },
      { request: { $case: 'requestRange', value: rangeOf(keysBelow(name), { countOnly: true }) } },
    ],
    failure: [{ request: { $case: 'requestRange', value: rangeOf(own) } }],
  };
}

/**
 * Returns the value to store for a contender: the user's value behind a mark with its permits. An exclusive contender
 * needs no mark, unless its value itself looks like one.
 */
export function marked(permits: number, value: Buffer): Buffer {
  const isPlain = permits === 1 && !markOf(value);
  return isPlain ? value : Buffer.concat([Buffer.from(`\0permits=${permits}\0`), value]);
}

/** Whether a key is a contender's, and not data or a contender for the lock `NAME/other`. */
export function isQueued(name: string, { key, lease }: { key: Buffer | string; lease: bigint | undefined }): boolean {
  return Boolean(lease) && key.toString() === contenderKeyOf(name, lease!);
}

/** The name of the lock for which this key contends, if it does. */
export function lockOfKey(kv: KeyValue): string | undefined {
  const key = kv.key.toString();
  const name = key.slice(0, key.lastIndexOf('/'));
  return isQueued(name, kv) ? name : undefined;
}

/** Whether a key is named as a contender's is, and shows no lease. */
export function lacksItsLease(name: string, { key, lease }: KeyValue): boolean {
  return lease === 0n && /^-?[\da-f]{1,16}$/.test(key.toString().slice(name.length + 1));
}

/** The contenders that hold a lock, oldest first, and at most `most` of them. */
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
 * Returns a function that takes the watch events of a queue, and returns the oldest contender each time that it is
 * replaced or its key is written. Undefined stands for an empty queue. The first call must pass the current keys.
 */
export function leaders(name: string): (changes: readonly WatchEvent[]) => (Entry | undefined)[] {
  const queue = new Map<string, Entry>();
  let reported: Entry | undefined | 'nothing yet' = 'nothing yet';
  let first: Entry | undefined;
  /**
   * Whether the oldest contender must be found again. Changes behind the oldest contender need no search through the
   * queue.
   */
  let needsSearch = false;
  return (changes) => {
    const found: (Entry | undefined)[] = [];
    const report = (): void => {
      if (needsSearch) first = oldestOf(queue.values());
      needsSearch = false;
      if (first !== reported) found.push(first && unmarked(first));
      reported = first;
    };
    for (const { key, entry, last } of changes) {
      const mayPrecede = !first || (entry !== undefined && entry.createRevision <= first.createRevision);
      if (mayPrecede || queue.get(key) === first) needsSearch = true;
      if (entry && isQueued(name, entry)) queue.set(key, entry);
      else queue.delete(key);
      if (last) report();
    }
    // An empty queue has no event, and is reported too.
    if (changes.length === 0) report();
    return found;
  };
}

function oldestOf(entries: Iterable<Entry>): Entry | undefined {
  let oldest: Entry | undefined;
  for (const each of entries) if (!oldest || each.createRevision < oldest.createRevision) oldest = each;
  return oldest;
}

/** The lease that a key is named after, if it may be a contender's that somebody has written without that lease. */
export function formerLeaseOf(name: string, kv: KeyValue): bigint | undefined {
  const hex = kv.key.toString().slice(name.length + 1);
  return kv.version > 1n && /^[1-7]?[\da-f]{12,15}$/.test(hex) ? BigInt(`0x${hex}`) : undefined;
}

function markOf(value: Buffer): RegExpExecArray | null {
  return mark.pattern.exec(value.toString('latin1', 0, mark.maxBytes));
}

export function permitsOf({ value }: KeyValue): number {
  return Math.max(1, Number(markOf(value)?.[1] ?? 1));
}

function unmarked(entry: Entry): Entry {
  const found = markOf(entry.bytes as Buffer);
  return found ? (entry as StoredEntry).withValue((entry.bytes as Buffer).subarray(found[0].length)) : entry;
}
