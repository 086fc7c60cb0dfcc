// Keeps the backlog in the buffers of a slow link short.
//
// HTTP/2 lets a sender have a whole window in flight, and a proxy or a router may buffer all of it. At 2 Mbit/s, a ping
// of the keepalive then waits for 17 seconds behind that data, either end closes the connection, and a long message
// never gets through. So a new stream holds data back until pings have shown how fast its link is.
import type { Http2Stream } from 'node:http2';
import type { Packed } from './framing.js';
import type { LinkLimits } from './link-limits.js';

/**
 * How much unconfirmed data may be in flight, as the time that the link needs to carry it. It is well below the
 * keepalive timeouts of both ends.
 */
const backlogMs = 2_000;
/** A smaller request is not worth a ping, and does not count towards the backlog. */
const leastCountedBytes = 64 << 10;

/** The stream that a `Pacer` writes to. */
export interface PacedStream {
  write(packed: Packed, onWritten?: () => void): void;
  /** Calls `done` once the peer has received all completed writes. Its argument is false if that cannot be told. */
  confirm(done: (isConfirmed: boolean) => void): void;
}

/**
 * Writes the requests of one stream in order, and holds them back while the link is busy. Once the link has proved to
 * be fast, it permanently stops holding them back.
 */
export class Pacer {
  readonly #stream: PacedStream;
  readonly #frameBytes: number;
  readonly #windowBytes: number;
  readonly #now: () => number;
  #waiting: Packed[] = [];
  /** How many unconfirmed bytes may be in flight. Infinity once a whole window takes less than `backlogMs`. */
  #allowedBytes: number;
  #unconfirmedBytes = 0;
  /** The part of `#unconfirmedBytes` whose writes have completed, and that no ping covers yet. */
  #writtenBytes = 0;
  /**
   * The period for which the link has had unconfirmed bytes. The rate is measured over all of it, because a single ping
   * may cover bytes that had crossed the link before it was sent.
   */
  #busy = { since: 0, confirmedBytes: 0 };
  #isConfirming = false;

  constructor(stream: PacedStream, limits: Pick<LinkLimits, 'frameBytes' | 'windowBytes'>, now: () => number) {
    this.#stream = stream;
    this.#frameBytes = limits.frameBytes;
    this.#windowBytes = limits.windowBytes;
    this.#allowedBytes = limits.frameBytes;
    this.#now = now;
  }

  send(packed: Packed): void {
    if (this.#allowedBytes === Infinity) return this.#stream.write(packed);
    this.#waiting.push(packed);
    this.#writeWaiting();
  }

  #writeWaiting(): void {
    let written = 0;
    for (const packed of this.#waiting) {
      if (this.#unconfirmedBytes >= this.#allowedBytes) break;
      this.#write(packed);
      written++;
    }
    if (written > 0) this.#waiting = this.#waiting.slice(written);
  }

  #write(packed: Packed): void {
    const { bytes } = packed;
    if (bytes < leastCountedBytes) return this.#stream.write(packed);
    if (this.#unconfirmedBytes === 0) this.#busy = { since: this.#now(), confirmedBytes: 0 };
    this.#unconfirmedBytes += bytes;
    this.#stream.write(packed, () => {
      this.#writtenBytes += bytes;
      this.#confirmIfDue();
    });
  }

  #confirmIfDue(): void {
    const bytes = this.#writtenBytes;
    if (bytes === 0 || this.#isConfirming || this.#allowedBytes === Infinity) return;
    this.#writtenBytes = 0;
    this.#isConfirming = true;
    this.#stream.confirm((isConfirmed) => {
      this.#isConfirming = false;
      this.#unconfirmedBytes -= bytes;
      this.#busy.confirmedBytes += bytes;
      this.#allowedBytes = isConfirmed ? this.#allowance() : Infinity;
      this.#confirmIfDue();
      this.#writeWaiting();
    });
  }

  /** The bytes that the link carries in `backlogMs`, but at least one frame. */
  #allowance(): number {
    const { since, confirmedBytes } = this.#busy;
    const bytes = (backlogMs * confirmedBytes) / (this.#now() - since);
    return bytes < this.#windowBytes ? Math.max(this.#frameBytes, bytes) : Infinity;
  }
}

/**
 * Pings the other end of an HTTP/2 stream after all data that was written to the stream, so that the reply confirms
 * that data.
 */
export function pingBehind(stream: Http2Stream | undefined, done: (isAnswered: boolean) => void): void {
  if (!stream?.writable) return queueMicrotask(() => done(false));
  // A ping overtakes data that still waits in the stream, so an empty write first waits until that has left.
  stream.write(Buffer.alloc(0), () => {
    const { session } = stream;
    if (!session || session.destroyed) return done(false);
    session.ping((error) => done(!error));
  });
}
