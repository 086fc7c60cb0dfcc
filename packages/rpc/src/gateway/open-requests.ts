import type { ClientHttp2Session } from 'node:http2';
import { getHeapStatistics } from 'node:v8';
import { ownHeapLimit } from '@synod/kernel/internal/own-heap';
import type { Response } from './exchange.js';

/**
 * The heap size is divided by this to get the limit on open requests. A request and its connection use up to 40 KiB, so
 * at the limit all requests together use less than a third of the heap.
 */
const heapBytesPerRequest = 128 << 10;

/** The heap size from which the limit on requests is derived. It is finite even on Bun, whose heap has no limit. */
function heapBytes(): number {
  return Math.min(ownHeapLimit(), getHeapStatistics().heap_size_limit);
}

/** Counts the HTTP requests that are being answered. Each costs several times as much as a call of gRPC. */
export class OpenRequests {
  readonly limit = Math.floor(heapBytes() / heapBytesPerRequest);
  readonly #ofSession = new WeakMap<ClientHttp2Session, Set<Response>>();
  #count = 0;

  get isFull(): boolean {
    return this.#count >= this.limit;
  }

  /** Counts a request until its response or its session closes. */
  add(session: ClientHttp2Session, response: Response): void {
    const responses = this.#ofSession.get(session) ?? this.#follow(session);
    responses.add(response);
    this.#count++;
    response.once('close', () => {
      if (responses.delete(response)) this.#count--;
    });
  }

  #follow(session: ClientHttp2Session): Set<Response> {
    const responses = new Set<Response>();
    this.#ofSession.set(session, responses);
    // An HTTP/1.1 response that still waits in a pipeline does not emit `close` when its connection closes.
    session.once('close', () => {
      this.#count -= responses.size;
      responses.clear();
    });
    return responses;
  }
}
