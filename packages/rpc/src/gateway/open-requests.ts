import type { ClientHttp2Session } from 'node:http2';
import { getHeapStatistics } from 'node:v8';
import { ownHeapLimit } from '@synod/kernel/internal/own-heap';
import type { Response } from './exchange.js';

/** An open request takes up to 40 KiB of the heap with its connection, so all of them take less than a third. */
const heapBytesPerRequest = 128 << 10;

/** Bun's heap has no limit, but its requests need one. */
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
    // A pipelined response of HTTP/1.1 that has not had its turn does not close with its connection.
    session.once('close', () => {
      this.#count -= responses.size;
      responses.clear();
    });
    return responses;
  }
}
