import { pb, type Backend, type Event } from '../../protocol/protocol.js';
import { QueueView, type Place, type QueueListing, type QueueStanding } from './queue-view.js';
import { isQueued, keysBelow, lacksItsLease, newestOf } from './queue.js';
import { keysOf, rangeOf, revisionOf } from '../../protocol/requests.js';
import { scan, untilChanged, untilEvents } from '../../protocol/scans.js';

/** How much of a queue a client looks at. Safety depends on none of these, and a simulation lowers them. */
export interface QueueLimits {
  /**
   * How many of the oldest keys to read. If one size is too small to decide, the next is used, and after the last all
   * keys are read.
   */
  readonly windows: readonly number[];
  /**
   * A waiter with more contenders than this ahead *sleeps*: it watches one key instead of the whole queue, which takes
   * fewer messages. That applies only if all of the client's waiters for the lock are exclusive.
   */
  readonly near: number;
  /**
   * A waiter that watches only one key reads the queue again when the contender so many places ahead leaves, so that it
   * is ready before its turn.
   */
  readonly wakeAhead: number;
}

export const queueLimits: QueueLimits = { windows: [32, 1_024], near: 8, wakeAhead: 3 };

interface ViewRequest {
  /** The most keys to read. */
  readonly window: number;
  readonly hasValues: boolean;
  /** The newest of this client's contenders that will use the view. */
  readonly last: Place;
}

/** The reads and watches by which a client learns where it stands in the queue of one lock. */
export class QueueReader {
  readonly #backend: Backend;
  readonly #name: string;
  readonly #limits: QueueLimits;

  constructor(backend: Backend, name: string, limits: QueueLimits) {
    this.#backend = backend;
    this.#name = name;
    this.#limits = limits;
  }

  /** Returns the next larger number of keys to read, or `Infinity` for all. */
  windowAfter(window: number): number {
    return this.#limits.windows.find((each) => each > window) ?? Infinity;
  }

  async read(request: ViewRequest, signal: AbortSignal): Promise<QueueView> {
    const view = new QueueView(this.#name, await this.#list(request, signal), request.last.token);
    await this.removeEnded(view, signal);
    return view;
  }

  /**
   * Reads whether a contender holds the lock, without waiting for it. Reads more of the queue until that is decided.
   */
  async readStanding(place: Place, signal: AbortSignal): Promise<Exclude<QueueStanding, 'unknown'>> {
    for (let window = this.windowAfter(0); ; window = this.windowAfter(window)) {
      const view = await this.read({ window, hasValues: place.permits > 1, last: place }, signal);
      const standing = view.standingOf(place);
      if (standing !== 'unknown') return standing;
    }
  }

  /**
   * Removes from the view the contenders whose key was rewritten without its lease, once that lease has ended. The
   * store must be asked, because the end of a lease without keys causes no watch event.
   */
  async removeEnded(view: QueueView, signal: AbortSignal): Promise<void> {
    for (const [key, ID] of view.offLease) {
      const { TTL, grantedTTL } = await this.#backend.call('leaseTimeToLive', { ID, keys: false }, { signal });
      // The TTL of an unknown lease is -1. A field that is merely absent reads as 0, and must not let a waiter in.
      const hasEnded = grantedTTL <= 0n && TTL < 0n;
      if (hasEnded) view.remove(key);
    }
  }

  /**
   * Passes the events below the lock's name to `take`, from the view's revision on. Resolves when `take` returns true,
   * the signal fires, or events may have been missed.
   */
  follow(view: QueueView, signal: AbortSignal, take: (events: readonly Event[]) => boolean): Promise<void> {
    return untilEvents(this.#backend, keysBelow(this.#name), view.revision, signal, take);
  }

  /** Waits until one key ahead of an exclusive contender may have changed. That key blocks the contender meanwhile. */
  async sleepUntilNear(view: QueueView, place: Place, signal: AbortSignal): Promise<void> {
    const { key, revision } = await this.#keyAhead(view, place, signal);
    await untilChanged(this.#backend, keysOf(key), revision, signal);
  }

  /** The key of an older contender, and a revision at which it was under its lease. */
  async #keyAhead(view: QueueView, place: Place, signal: AbortSignal): Promise<{ key: string; revision: number }> {
    const { wakeAhead } = this.#limits;
    if (!view.covers(place)) {
      const fields = { maxCreateRevision: BigInt(place.token - 1), limit: BigInt(wakeAhead) };
      const response = await this.#backend.call('range', newestOf(this.#name, fields), { signal });
      const found = response.kvs.findLast((kv) => isQueued(this.#name, kv));
      if (found) return { key: found.key.toString(), revision: revisionOf(response) };
    }
    const [known] = view.ahead(place).slice(-wakeAhead);
    return { key: known!.key, revision: view.revision };
  }

  async #list({ window, hasValues }: ViewRequest, signal: AbortSignal): Promise<QueueListing> {
    const listing = await this.#listKeys(window, !hasValues, signal);
    // etcd 3.7 leaves the leases out of a `keysOnly` read. A contender's key would then look like plain data and block
    // nobody, so read again with the values.
    const isInDoubt = !hasValues && listing.kvs.some((kv) => lacksItsLease(this.#name, kv));
    return isInDoubt ? this.#listKeys(window, false, signal) : listing;
  }

  async #listKeys(window: number, keysOnly: boolean, signal: AbortSignal): Promise<QueueListing> {
    const hasValues = !keysOnly;
    if (window === Infinity) {
      // Only a range in the order of its keys can be read in pages.
      const { kvs, revision } = await scan(this.#backend, rangeOf(keysBelow(this.#name), { keysOnly }), { signal });
      kvs.sort((a, b) => Number(a.createRevision - b.createRevision));
      return { kvs, revision, isWhole: true, hasValues };
    }
    const oldest = newestOf(this.#name, {
      sortOrder: pb.RangeRequest_SortOrder.ASCEND,
      limit: BigInt(window),
      keysOnly,
    });
    const response = await this.#backend.call('range', oldest, { signal });
    return { kvs: response.kvs, revision: revisionOf(response), isWhole: !response.more, hasValues };
  }
}
