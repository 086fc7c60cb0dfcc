import type { ServerWritableStream } from '@grpc/grpc-js';
import { SynodError } from '@synod/kernel';
import { isLaterTag } from '@synod/register/vocabulary';
import type { ReadResult, Tag } from '@synod/register';
import type { WatchRequest, WatchResponse } from '@synod/rpc/internal/gen/synod/register/v1/register_service';
import { fail } from '@synod/rpc/internal/host/handlers';
import type { Backlog } from '@synod/rpc/internal/session/backlog';
import { writeRead } from './register-wire.js';

export type WatchCall = ServerWritableStream<WatchRequest, WatchResponse>;

/** The most values that may wait for one slow reader. */
const maxWaiting = 1_000;
const maxWaitingBytes = 4 * 1024 * 1024;

/** Sends the values of one register to one client, with rising tags. */
export class ValueWatcher {
  readonly #call: WatchCall;
  readonly #backlog: Backlog;
  #hasBegun = false;
  #last: Tag | undefined;
  #waiting = 0;
  #waitingBytes = 0;
  #hasFailed = false;
  #isGone = false;

  constructor(call: WatchCall, backlog: Backlog) {
    this.#call = call;
    this.#backlog = backlog;
  }

  /** Whether the watcher has been offered its first value. */
  get hasBegun(): boolean {
    return this.#hasBegun;
  }

  /** Whether it gets no more values. Its call stays open until the client has read the queued ones. */
  get hasFailed(): boolean {
    return this.#hasFailed;
  }

  /** Sends the value if it is the first, or newer than the last. A reader that is too far behind is ended. */
  offer(value: ReadResult): void {
    if (this.#hasBegun && !isLaterTag(value.tag, this.#last)) return;
    this.#hasBegun = true;
    this.#last = value.tag;
    const bytes = value.value?.length ?? 0;
    const isBehind = this.#waiting >= maxWaiting || this.#waitingBytes + bytes > maxWaitingBytes;
    if (isBehind || !this.#backlog.takes(this.#waitingBytes + bytes)) {
      return this.fail(new SynodError('resource_exhausted', 'the watcher fell too far behind: start a new watch'));
    }
    this.#waiting++;
    this.#waitingBytes += bytes;
    this.#backlog.answered(0, bytes);
    this.#call.write(writeRead(value), () => {
      this.#waiting--;
      this.#read(bytes);
    });
  }

  /**
   * Called when the call has ended. It releases the bytes of all unread values from the backlog, because they will
   * never be read, and grpc-js does not always call back for their writes.
   */
  gone(): void {
    this.#read(this.#waitingBytes);
    this.#isGone = true;
  }

  fail(error: SynodError): void {
    this.#hasFailed = true;
    fail(this.#call, error);
  }

  #read(bytes: number): void {
    if (this.#isGone) return;
    this.#waitingBytes -= bytes;
    this.#backlog.read(bytes);
  }
}
