import { EventEmitter } from 'node:events';
import { constants, type ServerHttp2Stream } from 'node:http2';
import { realTime } from '@synod/kernel/internal/real-time';
import type { CallWatch } from './call-watch.js';
import { dropFurtherData, ReceiveBuffer } from '../stream/receive-buffer.js';
import { UnfinishedMessage } from '../stream/unfinished-message.js';

/** A complete unary request up to this size is not counted, because it takes less memory than the call itself. */
const tinyBytes = 2 << 10;
/**
 * The figures for estimating the memory of a paused call: the overhead of a decoded message, and the length of Node's
 * queue. Such a call holds its receive buffer, the messages of its last chunk, and the messages in that queue.
 */
const paused = { messageBytes: 512, queuedMessages: 16 };

/** Tracks the memory that one open call uses in the gRPC and HTTP/2 layers. */
export class GuardedCall implements CallWatch {
  readonly stream: ServerHttp2Stream;
  /** Responses written to the stream. Each is written only after the previous one was flushed. */
  #sent = 0;
  readonly #message = new UnfinishedMessage();
  readonly #arrived: (call: GuardedCall, before: number) => void;
  /**
   * What keeps complete messages from reaching the service. `end`: a unary request is delivered only when the client
   * ends its stream. `service`: the service has paused the call.
   */
  #waitsFor: 'end' | 'service' | undefined;
  /**
   * The bytes that have arrived with the current group of `paused.queuedMessages` messages, and with the previous
   * group. Their sum estimates the bytes of the messages in Node's queue.
   */
  #recent = { current: 0, previous: 0 };
  /** The estimated memory of the messages that the last chunk has completed, in addition to their bytes on the wire. */
  decodedBytes = 0;
  /** Whether the client may safely make the call again, whatever has been served of it. */
  isResumable = false;
  #buffer: ReceiveBuffer | undefined;
  /** The state of `#buffer` when it was last counted. */
  #buffered = { bytes: 0, isLarge: false };
  #isCut = false;
  #seen = { sent: 0, unread: 0, began: 0 };
  #since = realTime.now();
  /** Roughly counts the messages that have begun, to detect whether the incomplete message is still the same one. */
  #began = 0;

  /** `arrived` is called when `unfinished` may have changed, with its previous value. */
  constructor(stream: ServerHttp2Stream, arrived: (call: GuardedCall, before: number) => void, isUnary = false) {
    this.stream = stream;
    this.#arrived = arrived;
    if (isUnary) {
      this.#waitsFor = 'end';
      stream.on('end', () => this.setPaused(false));
    }
    // grpc-js already listens for `data` and pauses the stream, so this second listener does not make it flow.
    stream.on('data', (piece: Uint8Array) => {
      if (this.#isCut) return;
      const before = this.unfinished;
      this.#take(piece);
      if (before === 0 || this.unfinished === 0) this.#began++;
      if (before > 0 || this.unfinished > 0) arrived(this, before);
    });
  }

  /** Also counts the data that waits in the stream, which can be a whole flow-control window. */
  countReceiveBuffer(): void {
    const buffer = new ReceiveBuffer(this.stream, () => {
      if (this.#isCut) return;
      const before = this.unfinished;
      this.#buffered = { bytes: buffer.bytes, isLarge: buffer.isLarge };
      if (this.unfinished !== before) this.#arrived(this, before);
    });
    this.#buffer = buffer;
  }

  sends(): void {
    this.#sent++;
  }

  /** Whether the service has stopped reading the call. */
  setPaused(isPaused: boolean): void {
    if (this.#isCut || this.stream.destroyed) return;
    const before = this.unfinished;
    this.#waitsFor = isPaused ? 'service' : undefined;
    if (this.unfinished !== before) this.#arrived(this, before);
  }

  /** Bytes of the incomplete message, and of messages that the service has not read. */
  get unfinished(): number {
    const recent = this.#recent.current + this.#recent.previous;
    if (this.#waitsFor === 'service') return this.#message.bytes + recent + this.decodedBytes + this.#buffered.bytes;
    const read = Math.max(this.#message.bytes, this.#waitsFor === 'end' && recent > tinyBytes ? recent : 0);
    return this.#buffered.isLarge ? read + this.#buffered.bytes : read;
  }

  /** Whether the stream holds more unread data than HTTP/2's default window would allow. */
  get hasLargeBuffer(): boolean {
    return this.#buffered.isLarge;
  }

  /** Bytes of responses that the client has not read. */
  get unread(): number {
    return this.stream.writableLength;
  }

  /** How long the call has been stuck on one message, in either direction. Must be called regularly. */
  standsStillMs(now: number): number {
    const seen = { sent: this.#sent, unread: this.unread, began: this.#began };
    // A paused stream is waiting for this server, not for its client.
    const waits = seen.unread > 0 || (this.unfinished > 0 && !this.stream.isPaused());
    const moved = seen.sent !== this.#seen.sent || seen.unread < this.#seen.unread || seen.began !== this.#seen.began;
    if (!waits || moved) this.#since = now;
    this.#seen = seen;
    return now - this.#since;
  }

  /**
   * Removes the stream's listeners when the call is over. Node keeps a connection's streams in a `Map`, whose old
   * tables keep them alive until a full garbage collection (see `ChurnMap`). Without listeners, a stream does not keep
   * the rest of its call alive.
   */
  release(): void {
    this.#buffer?.release();
    // Skips the stream's own override, and removes `removeListener` handlers first: both would add work per stream.
    EventEmitter.prototype.removeAllListeners.call(this.stream, 'removeListener');
    EventEmitter.prototype.removeAllListeners.call(this.stream);
    this.stream.on('error', ignore);
  }

  /** Resets the stream, which frees its buffered data at once. */
  cut(): void {
    this.#isCut = true;
    dropFurtherData(this.stream);
    this.stream.close(this.isResumable ? constants.NGHTTP2_REFUSED_STREAM : constants.NGHTTP2_ENHANCE_YOUR_CALM);
  }

  #take(piece: Uint8Array): void {
    const before = this.#message.finished;
    this.#message.take(piece);
    const { finished } = this.#message;
    this.decodedBytes = (finished - before) * paused.messageBytes;
    this.#recent.current += piece.length;
    if (Math.floor(finished / paused.queuedMessages) === Math.floor(before / paused.queuedMessages)) return;
    this.#recent = { current: 0, previous: this.#recent.current };
  }
}

/** Without a listener, a late error would crash the process. */
function ignore(): void {}
