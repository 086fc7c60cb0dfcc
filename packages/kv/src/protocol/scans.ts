// Reads that take more than one request: long lists, and watches.
import type { CallOptions } from '@synod/replica';
import type { WatchEvent } from './api.js';
import { hasCode, WentBack } from './errors.js';
import { EventType, pb, type Backend, type Event, type KeyValue } from './protocol.js';
import { addLeases } from './omitted-leases.js';
import { rangeOf, revisionOf, StoredEntry, type Keys } from './requests.js';

/**
 * The sizing of pages. The first has `firstKeys` keys. Each later one aims at `bytes`, judging by the entries of the
 * page before, and has at most `growth` times as many keys.
 */
const page = { bytes: 4 << 20, firstKeys: 32, growth: 16, overheadBytes: 64 };
const maxAttempts = 3;

type Reader = Pick<Backend, 'call' | 'mayOmitLeases'>;

export interface Listing<T = KeyValue> {
  readonly kvs: T[];
  readonly revision: number;
}

/**
 * Reads a range at one revision: in pages if it has the default order, by ascending key, and otherwise at once.
 * `convert` runs page by page, so that a long list does not block the event loop at its end.
 */
export async function scan<T = KeyValue>(
  backend: Reader,
  request: pb.RangeRequest,
  options: CallOptions,
  convert = (kv: KeyValue): T => kv as T,
): Promise<Listing<T>> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await readPages(backend, request, options, convert);
    } catch (error) {
      // If a compaction has discarded the revision of the first page, start again, unless the caller has chosen the
      // revision.
      if (!hasCode(error, 'compacted') || request.revision !== 0n || attempt === maxAttempts) throw error;
    }
  }
}

async function readPages<T>(
  backend: Reader,
  request: pb.RangeRequest,
  options: CallOptions,
  convert: (kv: KeyValue) => T,
): Promise<Listing<T>> {
  const isPaged =
    request.sortTarget === pb.RangeRequest_SortTarget.KEY && request.sortOrder === pb.RangeRequest_SortOrder.NONE;
  const wanted = Number(request.limit) || Infinity;
  const kvs: T[] = [];
  for (let [next, size] = [request, page.firstKeys]; ;) {
    const limit = isPaged ? BigInt(Math.min(size, wanted - kvs.length)) : request.limit;
    const response = await backend.call('range', { ...next, limit }, options);
    const revision = Number(next.revision) || revisionOf(response);
    const mayLackLeases = request.keysOnly && backend.mayOmitLeases?.();
    if (mayLackLeases) await addLeases(backend, response.kvs, { ...request, revision: BigInt(revision) }, options);
    for (const kv of response.kvs) kvs.push(convert(kv));
    if (!isPaged || !response.more || kvs.length >= wanted) return { kvs, revision };
    const bytes = response.kvs.reduce((sum, { key, value }) => sum + key.length + value.length + page.overheadBytes, 0);
    size = Math.min(Math.ceil((size * page.bytes) / bytes), size * page.growth);
    next = { ...request, key: Buffer.concat([response.kvs.at(-1)!.key, Buffer.of(0)]), revision: BigInt(revision) };
  }
}

/** Waits until a key that exists at a revision may have been written or deleted after it, or the signal fires. */
export function untilChanged(backend: Backend, key: Keys, revision: number, signal: AbortSignal): Promise<void> {
  const isChange = ({ type, kv }: Event): boolean => type === EventType.DELETE || kv!.modRevision > revision;
  return untilEvents(backend, key, revision, signal, (events) => events.some(isChange));
}

/**
 * Watches the keys, starting at `revision`, until `isAwaited` returns true for a batch of events or the signal fires.
 * Also resolves if events may have been missed, after a compaction or a restore.
 */
export async function untilEvents(
  backend: Backend,
  keys: Keys,
  revision: number,
  signal: AbortSignal,
  isAwaited: (events: readonly Event[]) => boolean,
): Promise<void> {
  try {
    // The watch starts at `revision` and not after it, because older versions of etcd silently skip a delete at the
    // start revision if the store was compacted at that revision.
    for await (const events of backend.watch(watchOf(keys, revision - 1), signal, revision)) {
      if (isAwaited(events)) return;
    }
  } catch (error) {
    if (!hasCode(error, 'compacted') && !(error instanceof WentBack)) throw error;
  }
}

/**
 * Yields a put event for each key in `first`, and then the later changes. If the watch falls behind a compaction, lists
 * the keys again, and yields the difference.
 */
export async function* stateAndChanges(
  backend: Backend,
  keys: Keys,
  first: Listing,
  signal: AbortSignal,
): AsyncGenerator<WatchEvent[]> {
  const known = new Map<string, bigint>();
  const idOf = ({ key }: KeyValue): string => key.toString('latin1');
  const noted = (events: readonly Event[], listedAt?: number): WatchEvent[] => {
    for (const { type, kv } of events) {
      if (type === EventType.PUT) known.set(idOf(kv!), kv!.modRevision);
      else known.delete(idOf(kv!));
    }
    return [...eventsOf(events, listedAt)];
  };
  const differenceTo = (kvs: readonly KeyValue[]): Event[] => {
    const listed = new Set(kvs.map(idOf));
    const gone = [...known.keys()].filter((id) => !listed.has(id)).map((id) => ({ key: Buffer.from(id, 'latin1') }));
    const written = kvs.filter((kv) => known.get(idOf(kv)) !== kv.modRevision);
    return [
      ...gone.map((kv) => ({ type: EventType.DELETE, kv: kv as KeyValue, prevKv: undefined })),
      ...written.map((kv) => ({ type: EventType.PUT, kv, prevKv: undefined })),
    ];
  };
  for (let listing: Listing | undefined = first; !signal.aborted; listing = undefined) {
    try {
      const { kvs, revision }: Listing = listing ?? (await scan(backend, rangeOf(keys), { signal }));
      // The listing is emptied, or it would stay in memory for as long as the watch.
      yield noted(differenceTo(kvs.splice(0)), revision);
      for await (const events of backend.watch(watchOf(keys, revision), signal, revision)) yield noted(events);
    } catch (error) {
      if (!hasCode(error, 'compacted')) throw error;
    }
  }
}

export function watchOf(keys: Keys, after: number): pb.WatchCreateRequest {
  return pb.WatchCreateRequest.create({ ...keys, startRevision: BigInt(after + 1) });
}

/**
 * Converts the events one by one, because one revision may have very many. `listedAt` is given for events that were
 * derived from a listing. They all get that listing's revision.
 */
export function* eventsOf(events: readonly Event[], listedAt?: number): Generator<WatchEvent> {
  const revisionOfKey = ({ modRevision }: KeyValue): number => listedAt ?? Number(modRevision);
  let following = events[0]?.kv;
  for (let place = 0; following; place++) {
    const kv: KeyValue = following;
    following = events[place + 1]?.kv;
    const keyBytes = kv.key;
    const key = keyBytes.toString();
    const revision = revisionOfKey(kv);
    const last = following === undefined || revisionOfKey(following) !== revision;
    yield events[place]!.type === EventType.PUT
      ? { type: 'put', key, keyBytes, revision, last, entry: new StoredEntry(kv) }
      : { type: 'delete', key, keyBytes, revision, last, entry: undefined };
  }
}
