import type { Clock } from '@synod/kernel';
import { EventType, includes, pb, spanOf, type Event } from '../protocol/protocol.js';
import { sizeOf, toKeyValue, type Change } from '../store/revisions.js';
import type { Subscriber, WatchIndex } from './watch-index.js';

const { NOPUT, NODELETE } = pb.WatchCreateRequest_FilterType;

const limits = {
  /**
   * Once a response has this size, it takes no events of a later revision. If the watcher allows fragments, the
   * remaining events of the same revision go into further fragments.
   */
  responseBytes: 512 << 10,
  /** A stream sends no further events while its client has at least this many bytes unread. */
  unreadBytes: 1 << 20,
  /** The event loop gets a turn after a stream has looked at so many changes. */
  scannedChanges: 100_000,
  /** Takes the place of `unreadBytes` while the sink is pressed. */
  pressedBytes: 2 << 10,
  /**
   * Once the counted size of all streams' unread responses reaches this fraction of the heap, each stream buffers less.
   * This is a threshold, and not a limit. An event's real size is up to four times its counted size.
   */
  unreadShare: 1 / 32,
  /** The smaller target size of a response while the unread responses of all streams exceed `unreadShare`. */
  pressedResponseBytes: 8 << 10,
  /** If a response and its fragments have more events than this, each event object is built only when it is read. */
  eagerEvents: 4_096,
  /**
   * The memory limit for all watchers of a port. A watcher with long keys is already refused at `longWatcherBytes`, so
   * that such watchers cannot keep the others out.
   */
  watcherBytes: 80 << 20,
  longWatcherBytes: 32 << 20,
  longKeyBytes: 1 << 10,
  /** If the heap is smaller than this, `watcherBytes` and `longWatcherBytes` shrink in proportion. */
  fullHeapBytes: 640 << 20,
};
/** The bytes that are counted for a watcher in addition to its keys. */
const watcherOverhead = 768;
/** The bytes that are counted for a response in addition to its events. */
const responseOverhead = 512;
const noResponse = pb.WatchResponse.create();

/** The client's end of a stream. */
export interface WatchSink {
  /** Sends a response to the client, and calls `taken` once the response has left this server's memory. */
  send(response: pb.WatchResponse, taken: () => void, bytes: number): void;
  /** Whether events of this size may be sent now. If not, the sink calls `retry` when they may. Default: always. */
  admits?(bytes: number, retry: () => void): boolean;
  /**
   * Converts a change to an event, and may return the same object to several watchers. By default each watcher gets a
   * new one.
   */
  readonly toEvent?: typeof toEvent;
  /**
   * Whether unread responses, including those of other streams, have used up the memory for them. The stream then
   * buffers less.
   */
  isPressed?(): boolean;
  /**
   * Counts the memory of the watchers of all streams that share this object. If it is omitted, watchers are not
   * limited.
   */
  readonly watchers?: { bytes: number };
}

/** The parts of its server that a stream uses. */
export interface WatchSource {
  readonly index: WatchIndex;
  readonly clock: Clock;
  readonly heapBytes: number;
  /** The size of the responses that all streams of the server have sent, and that their clients have not read yet. */
  readonly unreadEvents: { bytes: number };
  header(revision: number): pb.ResponseHeader;
}

interface Watcher extends Subscriber {
  readonly id: bigint;
  /** The options from the request that created the watcher. */
  readonly request: Pick<pb.WatchCreateRequest, 'prevKv' | 'fragment' | 'filters'>;
  readonly bytes: number;
  /** The first revision whose events the watcher may still need. */
  next: number;
  /** Whether the watcher has had no events since the last call of `reportProgress`. */
  isIdle: boolean;
  /** The revision in the watcher's last progress report. Initially the revision before its start. */
  reported: number;
  /**
   * Whether a compaction has dropped events that the watcher needed. As in etcd, its id stays taken until the client
   * cancels it.
   */
  isCompacted: boolean;
}

/** The changes of one response. */
interface Part {
  readonly changes: Change[];
  /** For each of `changes`, the previous version of its key. Empty unless the watcher has set `prevKv`. */
  readonly previous: (Change | undefined)[];
  bytes: number;
}

/**
 * The watchers of one client stream. A watcher is only a position in the store's log, so events do not pile up for a
 * slow one: it catches up later, or is cancelled if a compaction passes it.
 */
export class WatchStream {
  readonly #source: WatchSource;
  readonly #sink: WatchSink;
  readonly #watchers = new Map<bigint, Watcher>();
  /** The watchers that may have events to send, in the order of their turns. */
  readonly #behind = new Set<Watcher>();
  /**
   * The watchers whose start revision was beyond the store's next one. `isAhead` removes them once the store has caught
   * up.
   */
  readonly #ahead = new Set<Watcher>();
  /** The watchers that have asked for progress reports. */
  readonly #wantingProgress = new Set<Watcher>();
  #nextId = 0n;
  #unreadBytes = 0;
  #progressRequests = 0;
  /** Whether sending is paused because the sink had no room. The sink calls `#retry` when it has room again. */
  #isWaiting = false;
  /**
   * Whether sending has stopped because the client had too much unread, and must resume when the client has read more.
   */
  #wasFull = false;
  /** A closed stream no longer counts in the server's `unreadEvents`. */
  #isClosed = false;

  constructor(source: WatchSource, sink: WatchSink) {
    this.#source = source;
    this.#sink = sink;
  }

  /** Whether the client has too much to read, so that its requests should wait too. */
  get isFull(): boolean {
    // A response that waits behind another is not encoded yet, so its events would stay on the heap.
    if (this.#isHeapPressed) return this.#unreadBytes > 0;
    return this.#unreadBytes >= (this.#sink.isPressed?.() ? limits.pressedBytes : limits.unreadBytes);
  }

  get isEmpty(): boolean {
    return this.#watchers.size === 0;
  }

  /** Whether a watcher starts after the next revision. Its client may have seen a newer state on another server. */
  get isAhead(): boolean {
    for (const watcher of this.#ahead) {
      if (watcher.next > this.#source.index.revision + 1) return true;
      this.#ahead.delete(watcher);
    }
    return false;
  }

  create(request: pb.WatchCreateRequest): void {
    const { index } = this.#source;
    const span = spanOf({ ...request, key: request.key.length === 0 ? Buffer.of(0) : request.key });
    if (span.from >= span.to) return this.refuse('mvcc: watcher range is empty');
    if (request.watchId !== 0n && this.#watchers.has(request.watchId)) {
      return this.refuse('mvcc: duplicate watch ID provided on the WatchStream');
    }
    const keyBytes = span.from.length + span.to.length;
    const bytes = keyBytes + watcherOverhead;
    const { watchers } = this.#sink;
    if (watchers) {
      const limit = keyBytes > 2 * limits.longKeyBytes ? limits.longWatcherBytes : limits.watcherBytes;
      const scale = Math.min(1, this.#source.heapBytes / limits.fullHeapBytes);
      if (watchers.bytes + bytes > limit * scale) return this.refuse('etcdserver: too many requests');
      watchers.bytes += bytes;
    }
    index.notify();
    const { prevKv, fragment, progressNotify } = request;
    const filters = [NOPUT, NODELETE].filter((filter) => request.filters.includes(filter));
    let id = request.watchId;
    if (id === 0n)
      do id = this.#nextId++;
      while (this.#watchers.has(id));
    const reportCompaction = (revision: number): void => {
      if (watcher.reported < revision) this.#report(watcher);
    };
    const watcher: Watcher = {
      id,
      request: { prevKv, fragment, filters },
      bytes,
      span,
      next: request.startRevision === 0n ? index.revision + 1 : Number(request.startRevision),
      isIdle: true,
      reported: (Number(request.startRevision) || index.revision + 1) - 1,
      compacted: progressNotify ? reportCompaction : undefined,
      isCompacted: false,
      flush: this.#flush,
      changed: (revision) => {
        if (this.#behind.has(watcher) || watcher.next > index.revision) return;
        watcher.next = Math.max(watcher.next, revision);
        this.#behind.add(watcher);
      },
    };
    this.#watchers.set(id, watcher);
    if (watcher.next > index.revision + 1) this.#ahead.add(watcher);
    if (progressNotify) this.#wantingProgress.add(watcher);
    index.add(watcher);
    this.#send(index.revision, { watchId: id, created: true });
    if (watcher.next <= index.revision) this.#behind.add(watcher);
    this.#flush();
  }

  /** Rejects a request to create a watcher, and tells the client the reason. */
  refuse(cancelReason: string): void {
    this.#send(this.#source.index.store.revision, { watchId: -1n, created: true, canceled: true, cancelReason });
  }

  cancel(watchId: bigint): void {
    const watcher = this.#watchers.get(watchId);
    if (!watcher) return;
    this.#remove(watcher);
    this.#send(this.#source.index.store.revision, { watchId, canceled: true });
    this.#flush();
  }

  /**
   * Answers `count` progress requests with the current revision, under the watch id -1, once all watchers have caught
   * up. The requests are dropped if a watcher then starts beyond the next revision (`isAhead`).
   */
  requestProgress(count = 1): void {
    this.#source.index.notify();
    this.#progressRequests += count;
    this.#flush();
  }

  /** Sends the revision to the idle watchers that asked for it, so that they can resume from there. */
  reportProgress(): void {
    for (const watcher of this.#wantingProgress) {
      if (watcher.isIdle) this.#report(watcher);
      watcher.isIdle = true;
    }
  }

  close(): void {
    for (const watcher of this.#watchers.values()) this.#remove(watcher);
    this.#progressRequests = 0;
    if (!this.#isClosed) this.#source.unreadEvents.bytes -= this.#unreadBytes;
    this.#isClosed = true;
  }

  /** Whether all streams of the server together have left more unread than its heap should hold. */
  get #isHeapPressed(): boolean {
    const { unreadEvents, heapBytes } = this.#source;
    return unreadEvents.bytes >= heapBytes * limits.unreadShare;
  }

  readonly #flush = (): void => {
    let scanned = 0;
    for (const watcher of this.#behind) {
      this.#wasFull ||= this.isFull;
      if (this.isFull || this.#isWaiting || this.#source.index.isSuspended) return;
      if (scanned >= limits.scannedChanges) return this.#source.clock.soon(this.#flush);
      scanned += this.#sendEvents(watcher);
    }
    // Drop progress requests while a watcher starts at a future revision, as etcd does. A client resumes all watchers
    // of the stream after the reported revision, so that watcher would get events from before its start.
    if (this.#progressRequests > 0 && this.isAhead) this.#progressRequests = 0;
    for (; this.#progressRequests > 0 && !this.isFull; this.#progressRequests--) {
      this.#send(this.#source.index.revision, { watchId: -1n });
    }
    this.#wasFull ||= this.#progressRequests > 0;
  };

  readonly #retry = (): void => {
    this.#isWaiting = false;
    this.#flush();
  };

  /**
   * Sends a watcher its next events if the sink has room, or cancels it if a compaction has passed it. Returns the
   * number of changes in the log by which the watcher has advanced.
   */
  #sendEvents(watcher: Watcher): number {
    const { store, revision } = this.#source.index;
    if (watcher.next < store.compacted) {
      watcher.isCompacted = true;
      this.#stop(watcher);
      this.#send(0, { watchId: watcher.id, canceled: true, compactRevision: BigInt(store.compacted) });
      return 0;
    }
    const { log } = store;
    const [start, end] = [store.placeOf(watcher.next), store.placeOf(revision + 1)];
    const parts: Part[] = [{ changes: [], previous: [], bytes: 0 }];
    const enoughBytes = this.#isHeapPressed ? limits.pressedResponseBytes : limits.responseBytes;
    let [at, total] = [start, 0];
    for (; at < end; at++) {
      const change = log[at]!;
      const isEnough = total >= enoughBytes || at - start >= limits.scannedChanges;
      if (isEnough && change.mod !== log[at - 1]!.mod) break;
      if (!wants(watcher, change)) continue;
      const { prevKv, fragment } = watcher.request;
      const hasPrevious = change.create !== change.mod && change.mod > store.compacted;
      const previous = prevKv && hasPrevious ? store.get(change.key, change.mod - 1) : undefined;
      if (fragment && parts.at(-1)!.bytes >= limits.responseBytes) parts.push({ changes: [], previous: [], bytes: 0 });
      const [part, bytes] = [parts.at(-1)!, sizeOf(change) + sizeOf(previous)];
      part.changes.push(change);
      if (prevKv) part.previous.push(previous);
      part.bytes += bytes;
      total += bytes;
    }
    if (total > 0 && this.#sink.admits?.(total + responseOverhead, this.#retry) === false) {
      this.#isWaiting = true;
      return 0;
    }
    this.#behind.delete(watcher);
    // Some clients resume after the revision in the header, so it must not pass an event that is still to come.
    const reached = at < end ? log[at - 1]!.mod : revision;
    watcher.next = reached + 1;
    if (at < end) this.#behind.add(watcher);
    if (total === 0) return at - start;
    watcher.isIdle = false;
    const count = parts.reduce((sum, { changes }) => sum + changes.length, 0);
    const eventOf = this.#sink.toEvent ?? toEvent;
    for (const part of parts) {
      const events =
        count > limits.eagerEvents
          ? lazyEventsOf(part)
          : part.changes.map((change, place) => eventOf(change, part.previous[place]));
      this.#send(reached, { watchId: watcher.id, events, fragment: part !== parts.at(-1) }, part.bytes);
    }
    return at - start;
  }

  #send(revision: number, fields: Partial<pb.WatchResponse>, eventBytes = 0): void {
    const bytes = eventBytes + responseOverhead;
    this.#addUnread(bytes);
    const taken = (): void => {
      this.#addUnread(-bytes);
      if (!this.#wasFull || this.isFull) return;
      this.#wasFull = false;
      this.#source.clock.soon(this.#flush);
    };
    const response = { ...noResponse, header: this.#source.header(revision), ...fields };
    this.#sink.send(response, taken, bytes);
  }

  #addUnread(bytes: number): void {
    this.#unreadBytes += bytes;
    if (!this.#isClosed) this.#source.unreadEvents.bytes += bytes;
  }

  #remove(watcher: Watcher): void {
    this.#stop(watcher);
    this.#watchers.delete(watcher.id);
    if (this.#sink.watchers) this.#sink.watchers.bytes -= watcher.bytes;
  }

  #report(watcher: Watcher): void {
    const { revision } = this.#source.index;
    const isCurrent = !watcher.isCompacted && !this.#behind.has(watcher) && watcher.next <= revision + 1;
    // A report has no events, so a few may be queued even while the heap is pressed.
    const hasRoom = !this.isFull || this.#unreadBytes < limits.pressedBytes;
    if (!isCurrent || !hasRoom) return;
    watcher.reported = revision;
    this.#send(revision, { watchId: watcher.id });
  }

  #stop(watcher: Watcher): void {
    this.#source.index.remove(watcher);
    this.#behind.delete(watcher);
    this.#ahead.delete(watcher);
    this.#wantingProgress.delete(watcher);
  }
}

export function toEvent(change: Change, previous: Change | undefined): Event {
  return { type: typeOf(change), kv: toKeyValue(change), prevKv: previous && toKeyValue(previous) };
}

/**
 * An array that makes each event when it is read, and keeps none. All events of a revision are sent together, and one
 * revision can delete every key. If those events were built at once for a few watchers, they would take more of the
 * heap than the store does.
 */
function lazyEventsOf({ changes, previous }: Part): Event[] {
  const get = (target: Change[], property: string | symbol): unknown => {
    const place = typeof property === 'string' ? Number(property) : NaN;
    const change = Number.isInteger(place) ? target[place] : undefined;
    return change ? toEvent(change, previous[place]) : Reflect.get(target, property);
  };
  return new Proxy(changes, { get }) as unknown as Event[];
}

function typeOf({ version }: Change): Event['type'] {
  return version === 0 ? EventType.DELETE : EventType.PUT;
}

function wants({ span, request }: Watcher, change: Change): boolean {
  return includes(span, change.key) && !request.filters.includes(change.version === 0 ? NODELETE : NOPUT);
}
