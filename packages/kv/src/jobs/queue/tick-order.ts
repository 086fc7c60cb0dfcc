import { WriteOrder, type Place } from '../../protocol/write-order.js';

/** A call's place among those that have yet to queue their run. */
export interface TickPlace extends Place {
  /** The key under which the call before this one queues its run. It matters only if there is a `turn` to wait for. */
  readonly previousKey: string;
}

/**
 * Orders one client's calls of `Job.run` for one job. Each call retries its write during an outage, so the runs could
 * otherwise be queued in any order, and an older run could overwrite the work of a newer one.
 */
export class TickOrder {
  readonly #order = new WriteOrder();
  #lastKey = '';

  /** Takes the next place in the order, for a call that will queue its run under `key`. */
  take(key: string): TickPlace {
    const previousKey = this.#lastKey;
    this.#lastKey = key;
    return { ...this.#order.take(), previousKey };
  }
}
