import type { SynodError } from '@synod/kernel';
import type { WriteOrder } from '../write-order.js';
import type { Listing } from './scans.js';
import { follow } from './signals.js';

/** Turns a client's watches into iterators that end by their signal, by `return`, and when the client closes. */
export class Watches {
  readonly #closing: AbortSignal;
  readonly #order: WriteOrder;

  constructor(closing: AbortSignal, order: WriteOrder) {
    this.#closing = closing;
    this.#order = order;
  }

  /** `begin` is called at once, and `source` with its result when the loop begins. */
  open<T>(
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
    const items = (async function* () {
      try {
        for await (const item of source(await start, signal)) {
          if (signal.aborted) break;
          yield item;
        }
      } catch (error) {
        if (!signal.aborted) throw error;
      } finally {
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
