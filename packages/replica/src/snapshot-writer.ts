import { isUint8Array } from 'node:util/types';
import type { Head } from '@synod/paxos/multi';
import type { ReplicaOptions } from './options.js';
import type { Ports } from './ports.js';
import { messageOf } from './thrown.js';

export type SnapshotFunction = NonNullable<ReplicaOptions<never, never>['snapshot']>;
type Step = IteratorResult<unknown>;

interface Job {
  readonly snapshot: SnapshotFunction;
  readonly head: Head;
  /** The library's own part of the state. */
  readonly prelude: Uint8Array;
  readonly chunkBytes: number;
  /** Called once, when the state may change again. Possibly before the constructor returns. */
  readonly onRead: () => void;
  /** Called once, when the snapshot is stored or discarded. `failure`: what the application threw. */
  readonly onEnd: (failure: { readonly error: unknown } | undefined) => void;
}

/** Takes one snapshot: reads the application's bytes and stores them in chunks, one write at a time. */
export class SnapshotWriter {
  readonly #ports: Ports;
  readonly #job: Job;
  readonly #reserved: number;
  #source: Iterator<unknown> | AsyncIterator<unknown> | undefined;
  /** The bytes from the source that are not in a chunk yet. */
  #rest: Uint8Array = new Uint8Array();
  #chunk: Buffer;
  #filled = 0;
  #isRead = false;
  #hasEnded = false;
  #failure: { readonly error: unknown } | undefined;

  constructor(ports: Ports, job: Job) {
    this.#ports = ports;
    this.#job = job;
    this.#chunk = Buffer.allocUnsafe(job.chunkBytes);
    this.#reserved = Math.ceil(job.prelude.length / job.chunkBytes);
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
    this.#seal(undefined);
    try {
      const closing = this.#source?.return?.();
      if (isPromise(closing)) closing.then(undefined, () => {});
    } catch {
      // The snapshot is discarded anyway.
    }
  }

  /** Reads until the chunk is full or the source makes it wait. */
  #fill(): void {
    for (;;) {
      const taken = this.#rest.subarray(0, this.#chunk.length - this.#filled);
      this.#chunk.set(taken, this.#filled);
      this.#filled += taken.length;
      this.#rest = this.#rest.subarray(taken.length);
      if (this.#filled === this.#chunk.length) return this.#store(() => this.#fillNext());
      const step = this.#source!.next();
      if (isPromise(step)) {
        this.#read();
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

  /**
   * Begins the next chunk in a later turn. On a busy event loop, a chunk is stored within the turn that filled it, so going
   * on at once would keep every request and message waiting for many chunks, and keep the event loop busy.
   */
  #fillNext(): void {
    const fill = (): void => this.#guard(() => this.#fill());
    // Nothing is applied until a synchronous source has been read, so its callers are served best by an early end.
    if (this.#isRead) this.#ports.clock.soon(fill);
    else fill();
  }

  /** Returns false at the end of the source. */
  #take({ done, value }: Step): boolean {
    if (done) {
      if (this.#filled > 0) this.#store();
      this.#seal(this.#job.head);
      return false;
    }
    if (!isUint8Array(value)) throw new TypeError(`expected a Uint8Array, got ${typeof value}`);
    this.#rest = value;
    return true;
  }

  #store(done?: () => void): void {
    const data = this.#chunk.subarray(0, this.#filled);
    if (done) this.#chunk = Buffer.allocUnsafe(this.#job.chunkBytes);
    this.#filled = 0;
    this.#ports.invoke({ type: 'store', data }, done);
  }

  #seal(head: Head | undefined): void {
    this.#hasEnded = true;
    this.#ports.invoke({ type: 'seal', head, reserved: this.#reserved }, () => this.#job.onEnd(this.#failure));
    this.#read();
  }

  #read(): void {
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

/** An `async` function that returns bytes is accepted too. */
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
