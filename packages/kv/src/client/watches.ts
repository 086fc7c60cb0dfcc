import type { SynodError } from '@synod/kernel';
import type { Listing } from './scans.js';
import { follow } from './signals.js';

/** Turns a client's watches into iterators that end by their signal, by `return`, and when the client closes. */
export class Watches {
  /** Resolves when the new watches have found their first revision. Writes wait for it. */
  started: Promise<void> | undefined;
  readonly #closing: AbortSignal;

  constructor(closing: AbortSignal) {
    this.#closing = closing;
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
    const started: Promise<void> = Promise.allSettled([this.started, start]).then(() => {
      if (this.started === started) this.started = undefined;
    });
    this.started = started;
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
