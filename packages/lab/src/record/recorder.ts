import { once } from 'node:events';
import type { Writable } from 'node:stream';
import { finished } from 'node:stream/promises';
import { toJson } from '@synod/client';
import { invariant } from '@synod/kernel';
import type { Operation, Outcome, Tag } from '@synod/linearizability';
import { monotonicTime } from './monotonic-time.js';

/**
 * Writes the operations of register clients as a history (docs/reference/fault-tests.md). An invocation is recorded before
 * the request is sent, and a completion after the response.
 */
export class Recorder {
  readonly #output: Writable;
  readonly #now: () => bigint;
  #processes = 0;
  #failure: Error | undefined;
  #draining: Promise<void> | undefined;

  /** `now` returns monotonic nanoseconds. */
  constructor(output: Writable, now = monotonicTime) {
    this.#output = output;
    this.#now = now;
    output.on('error', (error) => (this.#failure = error));
  }

  /** Adds a client to the history. */
  client(): RecordedClient {
    return new RecordedClient(
      () => this.#processes++,
      (event) => this.#write(event),
    );
  }

  /**
   * Resolves when the stream can take more. Await it before each operation to bound memory on a slow disk. Rejects with
   * the stream's error, after which nothing is recorded.
   */
  async drained(): Promise<void> {
    if (this.#failure) throw this.#failure;
    if (!this.#output.writableNeedDrain) return;
    this.#draining ??= once(this.#output, 'drain').then(() => {
      this.#draining = undefined;
    });
    await this.#draining;
  }

  /** Ends the stream. Resolves when it is flushed, or rejects with its error. */
  async end(): Promise<void> {
    this.#output.end();
    await finished(this.#output);
  }

  #write({ process, type, f, key, value, tag, mismatch }: RecordedEvent): void {
    this.#output.write(`${toJson({ process, type, f, key, value, time: this.#now(), tag, mismatch })}\n`);
  }
}

/** A pair is the expected and the new value of a `cas`. */
type RecordedValue = string | null | readonly [string | null, string];

interface RecordedEvent {
  readonly process: number;
  readonly type: 'invoke' | Outcome;
  readonly f: Operation['f'];
  readonly key: string;
  readonly value: RecordedValue;
  readonly tag?: Tag | undefined;
  readonly mismatch?: true;
}

/** One client in a history: it has one operation at a time, and a new process number after each unknown outcome. */
export class RecordedClient {
  readonly #newProcess: () => number;
  readonly #write: (event: RecordedEvent) => void;
  #process: number;
  #open: Pick<RecordedEvent, 'f' | 'key' | 'value'> | undefined;

  constructor(newProcess: () => number, write: (event: RecordedEvent) => void) {
    this.#newProcess = newProcess;
    this.#write = write;
    this.#process = newProcess();
  }

  /** Records an invocation. `value` is the value to write, or null for a read. */
  invoke(f: Operation['f'], key: string, value: RecordedValue): void {
    invariant(!this.#open, 'a client must have at most one operation in flight');
    this.#open = { f, key, value };
    this.#write({ process: this.#process, type: 'invoke', ...this.#open });
  }

  /** Records success. `value` is the value written or read. */
  ok(value: RecordedValue, tag?: Tag): void {
    this.#end({ type: 'ok', value, tag });
  }

  /** Records that the operation had no effect. */
  fail(): void {
    this.#end({ type: 'fail' });
  }

  /** A `cas` found another value than it expected. */
  mismatch(): void {
    this.#end({ type: 'fail', mismatch: true });
  }

  /** Records an unknown outcome: the operation may have taken effect, or still may. */
  info(): void {
    this.#end({ type: 'info' });
    this.#process = this.#newProcess();
  }

  #end(ending: Pick<RecordedEvent, 'type' | 'tag' | 'mismatch'> & { readonly value?: RecordedValue }): void {
    invariant(this.#open, 'an operation completed without being invoked');
    this.#write({ process: this.#process, ...this.#open, ...ending });
    this.#open = undefined;
  }
}
