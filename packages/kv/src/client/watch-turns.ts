// Gives the events of one watch their places in the `ResultQueue`.
//
// A watch hands out an event only when its reader asks, so it has one event at a time in the queue. If each joined at the
// end, later results would overtake the watch, and a watch of twelve busy writers would fall behind for ever. So an event
// waits under the arrival of its batch. To learn those arrivals, the watch reads ahead while the queue holds it up.
import { Fifo, type Time } from '@synod/kernel';
import { realTime } from '@synod/kernel/internal/real-time';
import type { Arrival, ResultQueue } from '../common/result-queue.js';
import type { WatchEvent } from '../protocol/api.js';
import type { Event } from '../protocol/protocol.js';

const limits = {
  /** Events beyond this size stay with the store, and arrive when they are read. */
  aheadBytes: 1 << 20,
  /** The bytes that are counted for an event in addition to its value. */
  eventBytes: 256,
  /**
   * After its reader has worked for this long on a backlog of events, a watch lets the waiting results pass. A long
   * listing would otherwise stop all other calls of the process until its end.
   */
  readerMs: 500,
};

export type EventBatch = readonly Event[] | readonly WatchEvent[];

/** What one read of the source has brought. */
interface Read<Batch> {
  readonly outcome: IteratorResult<Batch> | { readonly error: unknown };
  readonly arrival: Arrival;
  /** Its share of `limits.aheadBytes`. */
  readonly bytes: number;
}

/** Iterates over the batches of a watch. Call `turn` before each event, and before the watch's error. */
export class WatchTurns<Batch extends EventBatch> implements AsyncIterableIterator<Batch> {
  readonly #results: ResultQueue;
  readonly #unread = new Fifo<Read<Batch>>();
  #unreadBytes = 0;
  /** Undefined before `over`, and once the source has ended or failed. */
  #source: AsyncIterator<Batch> | undefined;
  /** The read ahead that has no answer yet. */
  #reading: Promise<void> | undefined;
  /** Whether an event of this watch is in the queue while that is held up. */
  #isHeldUp = false;
  /** The arrival under which the next event waits. Undefined before the first batch. */
  #arrival: Arrival | undefined;
  /** How long the reader has worked since the watch last had no backlog, or let results pass. */
  #readerMs = 0;
  /** When the reader got its last event. Undefined if the watch has had no backlog since. */
  #releasedAt: Time | undefined;

  /**
   * False while the reader is within the listing that a watch with `initial` begins with. A read ahead would open the
   * stream of changes, which keeps the process alive although the reader may never ask for a change.
   */
  #isFollowing: boolean;

  constructor(results: ResultQueue, beginsWithListing: boolean) {
    this.#results = results;
    this.#isFollowing = !beginsWithListing;
  }

  over(source: AsyncIterable<Batch>): this {
    this.#source = source[Symbol.asyncIterator]();
    return this;
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  next(): Promise<IteratorResult<Batch>> {
    const hasHadBatch = this.#arrival !== undefined;
    if (hasHadBatch) this.#isFollowing = true;
    const unread = this.#unread.shift();
    if (unread) return this.#take(unread);
    this.#readerMs = 0;
    this.#releasedAt = undefined;
    if (this.#reading) return this.#reading.then(() => this.#take(this.#unread.shift()!));
    // This read is not made through `#unread`, so that an event which need not wait is not delayed either.
    return this.#source!.next().then(
      (result) => {
        this.#arrival = this.#results.currentArrival();
        if (result.done) this.#source = undefined;
        return result;
      },
      (error: unknown) => this.#take(this.#readOf({ error })),
    );
  }

  async #take({ outcome, arrival, bytes }: Read<Batch>): Promise<IteratorResult<Batch>> {
    this.#unreadBytes -= bytes;
    this.#arrival = Math.max(this.#arrival ?? arrival, arrival);
    if ('error' in outcome) throw outcome.error;
    return outcome;
  }

  async return(): Promise<IteratorResult<Batch>> {
    const ended = this.#source?.return?.();
    // A generator returns only after its open read, which may last until the watch's signal fires.
    if (this.#reading) ended?.catch(() => {});
    else await ended;
    return { done: true, value: undefined };
  }

  /** Undefined if the next event may reach the reader at once, and otherwise a promise that resolves when it may. */
  turn(): Promise<void> | undefined {
    const now = realTime.now();
    this.#readerMs += now - (this.#releasedAt ?? now);
    if (this.#readerMs >= limits.readerMs) {
      this.#readerMs = 0;
      this.#arrival = this.#results.currentArrival();
    }
    this.#releasedAt = now;
    if (this.#results.tryToPass()) return undefined;
    return this.#results.turn(this.#arrival, this.#onHeldUp).then(() => {
      this.#isHeldUp = false;
      this.#releasedAt = realTime.now();
    });
  }

  readonly #onHeldUp = (): void => {
    this.#isHeldUp = true;
    this.#readAhead();
  };

  #readAhead(): void {
    const hasRoom = this.#unreadBytes < limits.aheadBytes;
    if (!this.#isHeldUp || !this.#source || !hasRoom || this.#reading || !this.#isFollowing) return;
    this.#reading = this.#source.next().then(
      (result) => this.#keep(result),
      (error: unknown) => this.#keep({ error }),
    );
  }

  #keep(outcome: Read<Batch>['outcome']): void {
    this.#unread.push(this.#readOf(outcome));
    this.#reading = undefined;
    this.#readAhead();
  }

  #readOf(outcome: Read<Batch>['outcome']): Read<Batch> {
    const batch = 'error' in outcome || outcome.done ? undefined : outcome.value;
    const bytes = batch ? sizeOf(batch) : 0;
    this.#unreadBytes += bytes;
    if (!batch) this.#source = undefined;
    return { outcome, arrival: this.#results.currentArrival(), bytes };
  }
}

/** Stops counting at the limit, because the events of a large batch are built only when they are read. */
function sizeOf(batch: EventBatch): number {
  let bytes = 0;
  for (const event of batch) {
    const value = 'kv' in event ? event.kv?.value : event.entry?.bytes;
    bytes += limits.eventBytes + (value?.length ?? 0);
    if (bytes >= limits.aheadBytes) break;
  }
  return bytes;
}
