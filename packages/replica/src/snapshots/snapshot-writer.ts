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
  /** The library's own part of the state. */
  readonly prelude: Uint8Array;
  readonly chunkBytes: number;
  /** Called once, when the state may change again. Possibly before the constructor returns. */
  readonly onRead: () => void;
  /** Called once, when the snapshot is stored or discarded. `failure`: what the application threw. */
  readonly onEnd: (failure: { readonly error: unknown } | undefined) => void;
}

/** Nothing is applied while a synchronous source is read, so that runs ahead of the disk by up to this much. */
const readAheadBytes = 64 << 20;
/** While blocks are committed, a rest follows each chunk. It is so many times as long as the chunk took, within a bound. */
const rest = { factor: 3, mostMs: 50 };

/** Takes one snapshot: reads the application's bytes and stores them in chunks, one write at a time. */
export class SnapshotWriter {
  readonly #ports: Ports;
  readonly #job: Job;
  readonly #reserved: number;
  #source: Iterator<unknown> | AsyncIterator<unknown> | undefined;
  /** `idle`: it waits for the disk. `exhausted`: all its bytes are in chunks. */
  #reading: 'filling' | 'idle' | 'exhausted' = 'filling';
  /** The bytes from the source that are not in a chunk yet. */
  #unused: Uint8Array = new Uint8Array();
  #chunk: Buffer;
  #filled = 0;
  /** The chunks that wait for the disk. */
  readonly #full: Buffer[] = [];
  /** A chunk is being written, or the rest after it goes on. */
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
      // The snapshot is discarded anyway.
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

  /** Returns false at the end of the source. */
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

  /** Begins whatever can begin: a write, the filling of the next chunk, or the seal. */
  #proceed(): void {
    if (!this.#isStoring) this.#storeNext();
    if (this.#reading === 'exhausted' && this.#full.length === 0) return this.#seal(this.#job.head);
    const mayReadAhead = !this.#isRead && this.#full.length * this.#job.chunkBytes < readAheadBytes;
    const mayFill = mayReadAhead || !this.#isStoring;
    if (this.#reading !== 'idle' || !mayFill) return;
    this.#reading = 'filling';
    // On a busy event loop a chunk is stored within the turn that filled it, so going on at once would starve all else.
    this.#ports.clock.soon(() => this.#guard(() => this.#fill()));
  }

  #storeNext(): void {
    const data = this.#full.shift();
    if (!data) return;
    this.#isStoring = true;
    this.#ports.invoke({ type: 'store', data }, () => this.#guard(() => this.#stored()));
  }

  /** Chunks share the event loop and the journal with blocks, so they take only a part of the time while there are any. */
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
    // Until a synchronous source has been read, commands are served best by an early end.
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
