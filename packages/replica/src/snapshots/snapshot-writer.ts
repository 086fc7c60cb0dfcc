import { isUint8Array } from 'node:util/types';
import type { Time } from '@synod/kernel';
import type { Head } from '@synod/paxos/multi';
import { messageOf } from '../encoding/message-of.js';
import type { ReplicaOptions } from '../options.js';
import type { Ports } from '../ports/ports.js';

export type SnapshotFunction = NonNullable<ReplicaOptions<never, never>['snapshot']>;
type Step = IteratorResult<unknown>;

interface Job {
  readonly snapshot: SnapshotFunction;
  readonly head: Head;
  /** The library's part of the snapshot, which is stored before the application's bytes. */
  readonly prelude: Uint8Array;
  readonly chunkBytes: number;
  /** Called once, when blocks may be applied to the state again. That may happen before `start` returns. */
  readonly onRead: () => void;
  /** Called once, when the snapshot is stored or discarded. `failure`: what the application threw. */
  readonly onEnd: (failure: { readonly error: unknown } | undefined) => void;
}

/**
 * How many bytes of a synchronous snapshot may be buffered ahead of the disk. No block is applied while such a snapshot
 * is read, so the reading should not wait for each write.
 */
const readAheadBytes = 64 << 20;
/**
 * While blocks are being committed, the writer pauses after each chunk: `factor` times as long as the chunk took, but
 * at most `mostMs`. It does not pause while it still reads a synchronous source.
 */
const rest = { factor: 3, mostMs: 50 };

/** Takes one snapshot: reads the application's bytes and stores them in chunks, one write at a time. */
export class SnapshotWriter {
  readonly #ports: Ports;
  readonly #job: Job;
  readonly #reserved: number;
  #source: Iterator<unknown> | AsyncIterator<unknown> | undefined;
  /**
   * The state of reading the source. `filling`: a chunk is being filled. `idle`: reading waits for the disk.
   * `exhausted`: the source has ended, and all its bytes are in chunks.
   */
  #reading: 'filling' | 'idle' | 'exhausted' = 'filling';
  /** The bytes from the source that are not in a chunk yet. */
  #unused: Uint8Array = new Uint8Array();
  #chunk: Buffer;
  #filled = 0;
  /** The chunks that wait for the disk. */
  readonly #full: Buffer[] = [];
  /** True while a chunk is being written, and during the pause that follows the write. */
  #isStoring = false;
  #cancelRest = (): void => {};
  /** When the work on the present chunk began, and the height of the log when the one before was stored. */
  #beganAt: Time;
  #heightBefore: number;
  #isRead = false;
  #hasEnded = false;
  #failure: { readonly error: unknown } | undefined;

  constructor(ports: Ports, job: Job) {
    this.#ports = ports;
    this.#job = job;
    this.#chunk = Buffer.allocUnsafe(job.chunkBytes);
    this.#reserved = Math.ceil(job.prelude.length / job.chunkBytes);
    this.#beganAt = ports.clock.now();
    this.#heightBefore = ports.context.log.head.height;
  }

  start(): void {
    const { prelude, chunkBytes } = this.#job;
    for (let at = 0; at < prelude.length; at += chunkBytes) {
      this.#ports.invoke({ type: 'store', data: prelude.subarray(at, at + chunkBytes) });
    }
    this.#guard(() => {
      this.#source = iteratorOf(this.#job.snapshot());
      this.#fill();
    });
  }

  /** Discards the snapshot, and closes its source. */
  cancel(): void {
    if (this.#hasEnded) return;
    this.#cancelRest();
    this.#seal(undefined);
    try {
      const closing = this.#source?.return?.();
      if (isPromise(closing)) closing.then(undefined, () => {});
    } catch {
      // An error from closing the source does not matter, because the snapshot is discarded anyway.
    }
  }

  /** Reads until the chunk is full or the source makes it wait. */
  #fill(): void {
    for (;;) {
      const taken = this.#unused.subarray(0, this.#chunk.length - this.#filled);
      this.#chunk.set(taken, this.#filled);
      this.#filled += taken.length;
      this.#unused = this.#unused.subarray(taken.length);
      if (this.#filled === this.#chunk.length) return this.#chunkIsFull();
      const step = this.#source!.next();
      if (isPromise(step)) {
        this.#releaseState();
        const resume = (arrived: unknown): void =>
          this.#guard(() => {
            if (this.#take(arrived as Step)) this.#fill();
          });
        step.then(resume, (error) => this.#fail(error));
        return;
      }
      if (!this.#take(step)) return;
    }
  }

  #chunkIsFull(): void {
    this.#full.push(this.#chunk);
    this.#chunk = Buffer.allocUnsafe(this.#job.chunkBytes);
    this.#filled = 0;
    this.#reading = 'idle';
    this.#proceed();
  }

  /** Consumes one result of the source's iterator. Returns false at the end of the source. */
  #take({ done, value }: Step): boolean {
    if (done) {
      if (this.#filled > 0) this.#full.push(this.#chunk.subarray(0, this.#filled));
      this.#reading = 'exhausted';
      this.#proceed();
      this.#releaseState();
      return false;
    }
    if (!isUint8Array(value)) throw new TypeError(`expected a Uint8Array, got ${typeof value}`);
    this.#unused = value;
    return true;
  }

  /** Starts the next possible work: writing a full chunk, filling another, or finishing the snapshot after the last. */
  #proceed(): void {
    if (!this.#isStoring) this.#storeNext();
    if (this.#reading === 'exhausted' && this.#full.length === 0) return this.#seal(this.#job.head);
    const mayReadAhead = !this.#isRead && this.#full.length * this.#job.chunkBytes < readAheadBytes;
    const mayFill = mayReadAhead || !this.#isStoring;
    if (this.#reading !== 'idle' || !mayFill) return;
    this.#reading = 'filling';
    // Fill the next chunk in a later turn. On a busy event loop, a chunk is stored within the turn that filled it, so
    // continuing at once would starve all other work.
    this.#ports.clock.soon(() => this.#guard(() => this.#fill()));
  }

  #storeNext(): void {
    const data = this.#full.shift();
    if (!data) return;
    this.#isStoring = true;
    this.#ports.invoke({ type: 'store', data }, () => this.#guard(() => this.#stored()));
  }

  /**
   * Called when a chunk is stored. Pauses before the next one if blocks are being committed, because chunks compete
   * with them for the event loop and the journal.
   */
  #stored(): void {
    const { clock, context } = this.#ports;
    const now = clock.now();
    const hasCommands = context.log.head.height > this.#heightBefore;
    this.#heightBefore = context.log.head.height;
    const restMs = Math.min(rest.factor * (now - this.#beganAt), rest.mostMs);
    const goOn = (): void => {
      this.#isStoring = false;
      this.#beganAt = clock.now();
      this.#guard(() => this.#proceed());
    };
    // Do not pause while a synchronous source is still being read: no command is applied until it has ended.
    if (hasCommands && this.#isRead && restMs > 0) this.#cancelRest = clock.at(now + restMs, goOn);
    else goOn();
  }

  #seal(head: Head | undefined): void {
    this.#hasEnded = true;
    this.#ports.invoke({ type: 'seal', head, reserved: this.#reserved }, () => this.#job.onEnd(this.#failure));
    this.#releaseState();
  }

  #releaseState(): void {
    if (this.#isRead) return;
    this.#isRead = true;
    this.#job.onRead();
  }

  #guard(task: () => void): void {
    if (this.#hasEnded) return;
    try {
      task();
    } catch (error) {
      this.#fail(error);
    }
  }

  #fail(error: unknown): void {
    if (this.#hasEnded) return;
    this.#ports.report('error', 'snapshot-failed', `snapshot failed, so the log is kept: ${messageOf(error)}`);
    this.#failure = { error };
    this.cancel();
  }
}

export function isPromise(value: unknown): value is PromiseLike<unknown> {
  return typeof (value as PromiseLike<unknown> | undefined)?.then === 'function';
}

/** Turns the return value of `snapshot` into an iterator. It may be bytes, any iterable, or a promise of either. */
export function iteratorOf(source: unknown): Iterator<unknown> | AsyncIterator<unknown> {
  if (isPromise(source)) {
    return (async function* () {
      const arrived = await source;
      yield* isUint8Array(arrived) ? [arrived] : (arrived as AsyncIterable<unknown>);
    })();
  }
  if (typeof source !== 'object' || source === null || isUint8Array(source)) return [source].values();
  if (Symbol.asyncIterator in source) return (source as AsyncIterable<unknown>)[Symbol.asyncIterator]();
  return Symbol.iterator in source ? (source as Iterable<unknown>)[Symbol.iterator]() : [source].values();
}
