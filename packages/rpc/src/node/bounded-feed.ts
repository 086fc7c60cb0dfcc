import type { ServerWritableStream } from '@grpc/grpc-js';
import { fail, stopping } from '../host/handlers.js';

/** The most items that are queued for one slow reader. */
const maxWaiting = 1_000;

type FeedCall<Response> = ServerWritableStream<unknown, Response>;

/** Sends items to every reader at its own pace. A reader that is too slow loses the oldest items. */
export class BoundedFeed<Item, Response> {
  readonly #watch: (listener: (item: Item) => void) => () => void;
  readonly #write: (items: readonly Item[], missed: number) => Response;
  readonly #open = new Set<FeedCall<Response>>();

  /**
   * `watch` subscribes to the items and returns a function that unsubscribes. `write` turns a batch into a response.
   */
  constructor(
    watch: (listener: (item: Item) => void) => () => void,
    write: (items: readonly Item[], missed: number) => Response,
  ) {
    this.#watch = watch;
    this.#write = write;
  }

  /** Adds a reader, which receives the items in `first` before any new ones. */
  add(call: FeedCall<Response>, first: readonly Item[] = []): void {
    const reader = new FeedReader(call, this.#write);
    for (const item of first) reader.offer(item);
    const unsubscribe = this.#watch((item) => reader.offer(item));
    this.#open.add(call);
    call.on('cancelled', () => {
      unsubscribe();
      this.#open.delete(call);
    });
  }

  close(): void {
    for (const call of this.#open) fail(call, stopping());
  }
}

/** One reader. Items are batched per turn of the event loop, and a batch is sent after the previous one was flushed. */
class FeedReader<Item, Response> {
  readonly #call: FeedCall<Response>;
  readonly #response: (items: readonly Item[], missed: number) => Response;
  #waiting: Item[] = [];
  #missed = 0;
  #writing = false;

  constructor(call: FeedCall<Response>, response: (items: readonly Item[], missed: number) => Response) {
    this.#call = call;
    this.#response = response;
  }

  offer(item: Item): void {
    if (this.#waiting.length === maxWaiting) {
      this.#waiting.shift();
      this.#missed++;
    }
    this.#waiting.push(item);
    if (this.#writing) return;
    this.#writing = true;
    setImmediate(() => this.#write());
  }

  #write(): void {
    this.#writing = this.#waiting.length > 0 && !this.#call.cancelled && !this.#call.writableEnded;
    if (!this.#writing) return;
    try {
      const response = this.#response(this.#waiting, this.#missed);
      this.#waiting = [];
      this.#missed = 0;
      this.#call.write(response, () => this.#write());
    } catch (error) {
      fail(this.#call, error);
    }
  }
}
