import type { SynodError } from '@synod/kernel';
import type { WriteOrder } from '../write-order.js';
import type { Listing } from './scans.js';
import { follow } from './signals.js';
import type { Waits } from './waits.js';

/** Turns a client's watches into iterators that end by their signal, by `return`, and when the client closes. */
export class Watches {
  readonly #closing: AbortSignal;
  readonly #order: WriteOrder;
  readonly #waits: Waits;

  constructor(closing: AbortSignal, order: WriteOrder, waits: Waits) {
    this.#closing = closing;
    this.#order = order;
    this.#waits = waits;
  }

  /** `begin` is called at once, and `source` with its result when the loop begins. */
  open<T>(
    key: Buffer,
    given: AbortSignal | undefined,
    begin: (signal: AbortSignal) => Promise<Listing>,
    source: (listing: Listing, signal: AbortSignal) => AsyncIterable<T>,
  ): AsyncIterableIterator<T> {
    const [closing, controller] = [this.#closing, new AbortController()];
    const { signal } = controller;
    const unfollow = follow(controller, given, closing);
    const start = begin(signal);
    // Later writes wait until the watch has found its first revision.
    const { leave } = this.#order.take();
    start.then(leave, leave);
    const waits = this.#waits;
    const items = (async function* () {
      const endWait = waits.begin('the watch of', key);
      // A reader that has stopped asking never reaches the end of this function.
      follow({ abort: endWait }, signal);
      try {
        for await (const item of source(await start, signal)) {
          if (signal.aborted) break;
          yield item;
        }
      } catch (error) {
        if (!signal.aborted) throw error;
      } finally {
        endWait();
        unfollow();
      }
      if (signal.reason === closing.reason && (closing.reason as SynodError).code !== 'cancelled') throw closing.reason;
    })();
    // A generator would wait for its next item before it returns.
    const end = items.return.bind(items);
    return Object.assign(items, {
      return: () => {
        controller.abort();
        unfollow();
        return end(undefined);
      },
    });
  }
}
