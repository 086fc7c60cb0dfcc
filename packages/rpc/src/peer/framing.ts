import { SynodError } from '@synod/kernel';
import { asBuffer } from '../encoding/as-buffer.js';
import type { Fragment, LinkRequest } from '../gen/synod/peer/v1/peer.js';

/** The most bytes that Protobuf adds to one message in a frame. */
const framing = 6;

/** The most bytes that a frame without messages takes. */
const emptyFrame = 10;

/** A request for the stream. */
export interface Packed {
  readonly request: LinkRequest;
  /** Its approximate size on the wire. */
  readonly bytes: number;
}

/**
 * Packs the messages of one turn into frames, in order. A message that is too long for a frame is split into fragments,
 * because gRPC limits the size of what a server receives. `number` is the sender's last durable write number.
 */
export function pack(messages: readonly Uint8Array[], frameBytes: number, number: number): Packed[] {
  const packed: Packed[] = [];
  let frame: Buffer[] = [];
  let bytes = 0;
  const endFrame = (): void => {
    if (frame.length > 0) packed.push({ request: frameOf(frame, number), bytes });
    frame = [];
    bytes = 0;
  };
  for (const message of messages.map(asBuffer)) {
    if (bytes + message.length + framing > frameBytes) endFrame();
    if (message.length + framing > frameBytes) {
      packed.push(...fragments(message, frameBytes, number));
    } else {
      frame.push(message);
      bytes += message.length + framing;
    }
  }
  endFrame();
  return packed;
}

/** A frame that carries only a write number. */
export function packNumber(number: number): Packed {
  return { request: frameOf([], number), bytes: emptyFrame };
}

function frameOf(messages: Buffer[], number: number): LinkRequest {
  return { content: { $case: 'frame', value: { messages, number } } };
}

function fragments(message: Buffer, frameBytes: number, number: number): Packed[] {
  const pieces: Packed[] = [];
  for (let start = 0; start < message.length; start += frameBytes) {
    const end = start + frameBytes;
    const data = message.subarray(start, end);
    const last = end >= message.length;
    const value = { data, last, number: last ? number : 0 };
    pieces.push({ request: { content: { $case: 'fragment', value } }, bytes: data.length });
  }
  return pieces;
}

/** Joins fragments into a message. They need no sequence numbers, because the stream is ordered. */
export class Reassembly {
  readonly #limit: number;
  #pieces: Buffer[] = [];
  #length = 0;

  /** `limit` is the length of the longest message that is accepted, in bytes. */
  constructor(limit: number) {
    this.#limit = limit;
  }

  /** Whether some fragments of a message have arrived, but not its last one. */
  get unfinished(): boolean {
    return this.#pieces.length > 0;
  }

  /** The bytes that have arrived of the incomplete message. */
  get bytes(): number {
    return this.#length;
  }

  /** Adds a fragment, and returns the message after its last one. Throws `resource_exhausted` above the limit. */
  take({ data, last }: Fragment): Uint8Array | undefined {
    if (data.length === 0) throw new SynodError('invalid_argument', 'a fragment is empty');
    this.#length += data.length;
    if (this.#length > this.#limit) {
      throw new SynodError('resource_exhausted', `a message is longer than ${this.#limit} bytes`);
    }
    this.#pieces.push(data);
    if (!last) return undefined;
    const message = Buffer.concat(this.#pieces, this.#length);
    this.#pieces = [];
    this.#length = 0;
    return message;
  }
}
