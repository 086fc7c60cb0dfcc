// The protocol on a shared store's socket `frames`. It carries the calls and messages of the gRPC services, without
// HTTP/2. All calls of a client share one connection, so a process at its limit of open files can still begin calls.
//
// A frame is the length of its payload (4 bytes), the number of its call (4 bytes), its kind (1 byte), and the payload.
// Numbers are big-endian. The client numbers its calls from 1, and 0 stands for the connection.
import type { Socket } from 'node:net';
import { realTime } from '@synod/kernel/internal/real-time';

export const kinds = {
  /** The server's first frame. The client sends nothing before it, so until then it may turn to the other socket. */
  hello: 0,
  /** The client begins a call. The payload is one byte, which is 1 if the call needs a leader, and the method's path. */
  open: 1,
  /** A request or a response. */
  message: 2,
  /** The client sends no further request in this call. */
  end: 3,
  /** The client has given the call up. */
  cancel: 4,
  /** The server has passed on requests of this `weightOf` (4 bytes), so the client may send as much again. */
  credit: 5,
  /** The server ends a call. The payload is gRPC's status code (1 byte) and its details. */
  status: 6,
  /** The server has not read this call, or with the number 0 any open call, and will not. The payload says why. */
  refusal: 7,
} as const;

export const wholeConnection = 0;
export const noPayload: Buffer = Buffer.alloc(0);
/** The longest request, which is the same as on the gRPC socket. */
export const maxRequestBytes: number = 2 << 20;
/**
 * The client sends a call's next request only while less than this is without credit. So a call that the server has
 * paused delays no other, such as the renewal of a lock.
 */
export const windowBytes: number = 1 << 20;

const headerBytes = 9;
/** A shorter payload is copied behind its header, which is cheaper than a second write. */
const copiedBytes = 16 << 10;

/** How much of its call's window a request takes. An empty one takes memory too. */
export function weightOf(request: Buffer): number {
  return request.length + 128;
}

export interface Frame {
  readonly kind: number;
  readonly call: number;
  readonly payload: Buffer;
}

/** The other end has broken the protocol, so the connection must be closed. */
export class MalformedFrame extends Error {}

/** Sends the frames of one tick with one system call. `onWritten` is called when the system has taken this one. */
export function sendFrame(socket: Socket, { kind, call, payload }: Frame, onWritten?: () => void): void {
  if (!socket.writable) return;
  if (socket.writableCorked === 0) {
    socket.cork();
    realTime.nextTick(() => socket.uncork());
  }
  const isCopied = payload.length < copiedBytes;
  const start = Buffer.allocUnsafe(headerBytes + (isCopied ? payload.length : 0));
  start.writeUInt32BE(payload.length, 0);
  start.writeUInt32BE(call, 4);
  start.writeUInt8(kind, 8);
  if (isCopied) {
    start.set(payload, headerBytes);
    socket.write(start, onWritten);
  } else {
    socket.write(start);
    socket.write(payload, onWritten);
  }
}

/** Cuts the bytes of a connection into frames. */
export class FrameReader {
  readonly #maxPayloadBytes: number;
  readonly #onFrame: (frame: Frame) => void;
  readonly #header = Buffer.alloc(headerBytes);
  /** The payload that is arriving in several chunks. Undefined while a header is. */
  #payload: Buffer | undefined;
  /** How many bytes of that payload or header are there. */
  #filled = 0;

  constructor(maxPayloadBytes: number, onFrame: (frame: Frame) => void) {
    this.#maxPayloadBytes = maxPayloadBytes;
    this.#onFrame = onFrame;
  }

  /** The memory that is taken by a frame which has not arrived whole. */
  get unfinishedBytes(): number {
    return this.#payload?.length ?? this.#filled;
  }

  /** Throws `MalformedFrame` if a frame is too long. */
  push(chunk: Buffer): void {
    let at = 0;
    while (at < chunk.length) {
      const target = this.#payload ?? this.#header;
      const copied = chunk.copy(target, this.#filled, at);
      at += copied;
      this.#filled += copied;
      if (this.#filled < target.length) return;
      this.#filled = 0;
      if (target !== this.#header) {
        this.#finish(target);
        continue;
      }
      const length = this.#header.readUInt32BE(0);
      if (length > this.#maxPayloadBytes) throw new MalformedFrame(`a frame of ${length} bytes is too long`);
      if (at + length > chunk.length) {
        this.#payload = Buffer.allocUnsafe(length);
        continue;
      }
      at += length;
      this.#finish(chunk.subarray(at - length, at));
    }
  }

  #finish(payload: Buffer): void {
    this.#payload = undefined;
    this.#onFrame({ kind: this.#header.readUInt8(8), call: this.#header.readUInt32BE(4), payload });
  }
}
