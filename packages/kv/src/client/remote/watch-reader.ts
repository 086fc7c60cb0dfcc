import type { Event, KeyValue } from '../../protocol/protocol.js';
import { follow } from '../../common/signals.js';
import { maxUnreadBytes, overheadBytes } from './watcher.js';

/** Where a reader gets its events. */
export interface WatchFeed {
  /** Subscribes a reader. Does nothing if it is already subscribed. */
  add(reader: WatchReader): void;
  remove(reader: WatchReader): void;
}

/** The events of whole revisions. */
export interface Delivery {
  readonly events: Event[];
  /** Whether several readers get these events, so that each must take a copy. */
  readonly isShared: boolean;
}

type Result = IteratorResult<Event[], undefined>;

/**
 * The caller's end of a remote watch, which keeps events until they are read. It takes one `next` at a time, as in
 * `for await`. It is not a generator, because that would cost several promises for each reader and event.
 */
export class WatchReader implements AsyncIterableIterator<Event[]> {
  /** The source of this reader's events. It changes when watches merge, and when this reader falls behind. */
  feed: WatchFeed;
  readonly #signal: AbortSignal;
  #unread: Delivery[] = [];
  #unreadBytes = 0;
  /** How the iteration ends once the unread events are consumed. Undefined while the watch is running. */
  #end: { readonly error: unknown } | 'done' | undefined;
  #answer: ((result: Result | Promise<Result>) => void) | undefined;
  #unfollow: (() => void) | undefined;

  constructor(feed: WatchFeed, signal: AbortSignal) {
    this.feed = feed;
    this.#signal = signal;
  }

  get isFull(): boolean {
    return this.#unreadBytes > maxUnreadBytes;
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  next(): Promise<Result> {
    this.#unfollow ??= follow({ abort: () => void this.return() }, this.#signal);
    if (this.#unread.length > 0) return Promise.resolve({ done: false, value: this.#takeUnread() });
    if (this.#end) return this.#finish();
    return new Promise((resolve) => {
      this.#answer = resolve;
      this.feed.add(this);
    });
  }

  return(): Promise<Result> {
    this.#end = 'done';
    this.#unread = [];
    this.feed.remove(this);
    this.#settle({ done: true, value: undefined });
    return this.#finish();
  }

  take(delivery: Delivery): void {
    if (this.#answer) return this.#settle({ done: false, value: ownEventsOf(delivery) });
    this.#unread.push(delivery);
    for (const { kv, prevKv } of delivery.events) this.#unreadBytes += sizeOf(kv) + sizeOf(prevKv);
  }

  /** Ends the watch with an error, which is thrown after the buffered events have been read. */
  fail(error: unknown): void {
    this.#end ??= { error };
    if (this.#answer) this.#settle(this.#finish());
  }

  #takeUnread(): Event[] {
    this.#unreadBytes = 0;
    return this.#unread.splice(0).flatMap(ownEventsOf);
  }

  #settle(result: Result | Promise<Result>): void {
    this.#answer?.(result);
    this.#answer = undefined;
  }

  async #finish(): Promise<Result> {
    this.#unfollow?.();
    if (typeof this.#end === 'object') throw this.#end.error;
    return { done: true, value: undefined };
  }
}

function ownEventsOf({ events, isShared }: Delivery): Event[] {
  return isShared ? events.map(({ type, kv, prevKv }) => ({ type, kv: copyOf(kv), prevKv: copyOf(prevKv) })) : events;
}

function copyOf(kv: KeyValue | undefined): KeyValue | undefined {
  return kv && { ...kv, key: Buffer.from(kv.key), value: Buffer.from(kv.value) };
}

function sizeOf(kv: KeyValue | undefined): number {
  return kv ? kv.key.length + kv.value.length + overheadBytes : 0;
}
