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

/** Iterates over the batches of a watch. Await `turn` before each event, and before the watch's error or end. */
export class WatchTurns<Batch extends EventBatch> implements AsyncIterableIterator<Batch> {
  readonly #results: ResultQueue;
  readonly #unread = new Fifo<Read<Batch>>();
  #unreadBytes = 0;
  /** Undefined before `over`, and once the source has ended or failed. */
  #source: AsyncIterator<Batch> | undefined;
  /** The read of the source that has no answer yet. */
  #reading: Promise<void> | undefined;
  /** Whether an event of this watch is in the queue while that is held up. */
  #isHeldUp = false;
  /** The arrival under which the next event waits. Undefined before the first batch. */
  #arrival: Arrival | undefined;
  /** How long the reader has worked since the watch last had no backlog, or let results pass. */
  #readerMs = 0;
  /** When the reader got its last event. Undefined if the watch has had no backlog since. */
  #releasedAt: Time | undefined;

  constructor(results: ResultQueue) {
    this.#results = results;
  }

  over(source: AsyncIterable<Batch>): this {
    this.#source = source[Symbol.asyncIterator]();
    return this;
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async next(): Promise<IteratorResult<Batch>> {
    if (this.#unread.length === 0) {
      this.#readerMs = 0;
      this.#releasedAt = undefined;
      this.#reading ??= this.#read();
      await this.#reading;
    }
    const { outcome, arrival, bytes } = this.#unread.shift()!;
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

  /** Resolves when the next event may reach the reader. */
  async turn(): Promise<void> {
    if (this.#releasedAt !== undefined) this.#readerMs += realTime.now() - this.#releasedAt;
    if (this.#readerMs >= limits.readerMs) {
      this.#readerMs = 0;
      this.#arrival = this.#results.currentArrival();
    }
    await this.#results.turn(this.#arrival, this.#onHeldUp);
    this.#isHeldUp = false;
    this.#releasedAt = realTime.now();
  }

  readonly #onHeldUp = (): void => {
    this.#isHeldUp = true;
    this.#readAhead();
  };

  #readAhead(): void {
    const hasRoom = this.#unreadBytes < limits.aheadBytes;
    if (this.#isHeldUp && this.#source && hasRoom) this.#reading ??= this.#read();
  }

  #read(): Promise<void> {
    return this.#source!.next().then(
      (outcome) => this.#arrived(outcome),
      (error: unknown) => this.#arrived({ error }),
    );
  }

  #arrived(outcome: Read<Batch>['outcome']): void {
    const batch = 'error' in outcome || outcome.done ? undefined : outcome.value;
    const bytes = batch && this.#isHeldUp ? sizeOf(batch) : 0;
    this.#unread.push({ outcome, arrival: this.#results.currentArrival(), bytes });
    this.#unreadBytes += bytes;
    this.#reading = undefined;
    if (!batch) this.#source = undefined;
    this.#readAhead();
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
