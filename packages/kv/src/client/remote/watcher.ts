import type { SynodError } from '@synod/kernel';
import type { pb } from '../../protocol/protocol.js';
import { follow } from '../../common/signals.js';

/**
 * A watcher with more unread bytes than this is cancelled at the server, because pausing its stream would also stop the
 * other watchers on that stream.
 */
export const maxUnreadBytes = 4 << 20;
/** The bytes that are counted for a decoded response or event, in addition to its encoding. */
export const overheadBytes = 256;

/** One watcher on one server. */
export interface WatchCall {
  /**
   * The server's responses. The iteration throws `SynodError` if the stream fails. It ends by the signal, when the
   * server cancels the watcher, or when the reader has fallen behind and must watch again.
   */
  readonly responses: AsyncIterable<pb.WatchResponse>;
  requestProgress(): void;
}

/** The stream that a watcher is on. */
export interface WatcherCarrier {
  cancelWatcher(watcher: Watcher): void;
  requestProgress(watcher: Watcher): void;
}

/** Keeps the responses of one watcher until they are read. */
export class Watcher implements WatchCall {
  readonly request: pb.WatchCreateRequest;
  readonly responses: AsyncIterable<pb.WatchResponse>;
  /** The stream that carries this watcher. That stream sets this field and `id`. */
  carrier: WatcherCarrier | undefined;
  id = 0n;
  #isCancelled = false;
  #unread: pb.WatchResponse[] = [];
  #unreadBytes = 0;
  /** How the iteration ends once the unread responses are consumed. Undefined while more may come. */
  #end: SynodError | 'done' | undefined;
  #wake = (): void => {};

  /** `onEnd` is called when the reader has stopped. */
  constructor(request: pb.WatchCreateRequest, signal: AbortSignal, onEnd: () => void) {
    this.request = request;
    this.responses = this.#read(signal, onEnd);
  }

  get isCancelled(): boolean {
    return this.#isCancelled;
  }

  requestProgress(): void {
    if (!this.#isCancelled) this.carrier?.requestProgress(this);
  }

  /** Buffers a response for the reader. `bytes` estimates the memory that it takes. */
  take(response: pb.WatchResponse, bytes: number): void {
    if (this.#end) return;
    const last = this.#unread.at(-1);
    // A reader that is behind gets the events of several responses at once.
    if (last?.events.length && response.events.length > 0 && !response.fragment && !response.canceled) {
      for (const event of response.events) last.events.push(event);
      last.header = response.header;
      last.fragment = false;
    } else {
      this.#unread.push(response);
    }
    this.#unreadBytes += bytes;
    if (this.#unreadBytes > maxUnreadBytes && !response.fragment) this.cancel();
    this.#wake();
  }

  /** Cancels the watcher at the server. The buffered responses can still be read. */
  cancel(): void {
    if (this.#isCancelled) return;
    this.#isCancelled = true;
    this.carrier?.cancelWatcher(this);
    this.finish('done');
  }

  /** Ends the iteration after the buffered responses, normally or with an error. */
  finish(end: SynodError | 'done'): void {
    this.#end ??= end;
    this.#wake();
  }

  async *#read(signal: AbortSignal, onEnd: () => void): AsyncGenerator<pb.WatchResponse> {
    const abort = (): void => {
      this.#unread = [];
      this.cancel();
    };
    const unfollow = follow({ abort }, signal);
    try {
      while (this.#unread.length > 0 || !this.#end) {
        if (this.#unread.length === 0) await new Promise<void>((resolve) => (this.#wake = resolve));
        this.#unreadBytes = 0;
        for (const response of this.#unread.splice(0)) yield response;
      }
      if (this.#end !== 'done') throw this.#end;
    } finally {
      unfollow();
      abort();
      onEnd();
    }
  }
}
