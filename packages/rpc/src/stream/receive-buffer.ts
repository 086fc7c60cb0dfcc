import type { Readable } from 'node:stream';
import { pieceBytes } from './unfinished-message.js';

/** An unread stream holds this much under HTTP/2's default window: that window, and what Node reads ahead. */
const narrowBytes = 80 << 10;

/**
 * Follows the data that has arrived on an HTTP/2 stream and that nothing has read yet. A client may send a whole flow-control
 * window to a paused stream, and Node has no event for that, so the stream's `push` and `read` are observed.
 */
export class ReceiveBuffer {
  #bytes = 0;
  /** An estimate of the number of chunks that hold those bytes. */
  #pieces = 0;
  #onChange: (() => void) | undefined;

  constructor(stream: Readable, onChange: () => void) {
    this.#onChange = onChange;
    const push = stream.push.bind(stream);
    const read = stream.read.bind(stream);
    stream.push = (piece: unknown) => {
      const wantsMore = push(piece);
      this.#update(stream.readableLength);
      return wantsMore;
    };
    stream.read = (size) => {
      const piece: unknown = read(size);
      this.#update(stream.readableLength);
      return piece;
    };
  }

  /**
   * Whether the buffer holds more than the default window would allow. Smaller buffers need not be counted, because the
   * limit on open calls bounds their memory.
   */
  get isLarge(): boolean {
    return this.#bytes > narrowBytes;
  }

  /**
   * The approximate memory of this buffer. For a large buffer, that includes the overhead of each piece, because a client
   * can fill a window byte by byte.
   */
  get bytes(): number {
    return this.isLarge ? this.#bytes + Math.ceil(this.#pieces) * pieceBytes : this.#bytes;
  }

  /** Reports no more changes, so that the stream does not keep the listener alive. */
  release(): void {
    this.#onChange = undefined;
  }

  #update(bytes: number): void {
    if (bytes === this.#bytes) return;
    if (bytes > this.#bytes) this.#pieces++;
    else this.#pieces *= bytes / this.#bytes;
    this.#bytes = bytes;
    this.#onChange?.();
  }
}

/**
 * Drops all further data on a stream that nothing will read. The dropped data does not renew the client's flow-control
 * window.
 */
export function dropFurtherData(stream: Readable): void {
  const push = stream.push.bind(stream);
  stream.push = (piece: unknown) => {
    const isEnd = piece === null;
    return isEnd && push(null);
  };
}
