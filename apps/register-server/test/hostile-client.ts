import type { ClientHttp2Stream } from 'node:http2';
import { grpcMessage, RawStreams } from '@synod/transport/testing';
import { encodeRequest } from './foreign-client.js';

const service = 'synod.register.v1.RegisterService';
const MiB = 1024 * 1024;

/** A misbehaving client on one connection, whose flow control lets the server send nothing. */
export class HostileClient {
  readonly #streams: RawStreams;

  constructor(address: string) {
    this.#streams = new RawStreams(address, { takes: 0 });
  }

  /** Begins messages of almost 2 MiB, and sends half of each. */
  sendHalves(count: number): void {
    const half = grpcMessage(Buffer.alloc(MiB), 2 * MiB - 1);
    for (let i = 0; i < count; i++) this.#open('Session').write(half);
  }

  /** Announces an oversized message, and sends malformed bytes and items without an operation. */
  sendNonsense(): void {
    this.#open('Session').write(grpcMessage(Buffer.alloc(10), 2 ** 31));
    this.#open('Session').write(grpcMessage(Buffer.alloc(1000, 0xff)));
    this.#open('Session').write(Buffer.alloc(1000, 0xff));
    this.#open('Session').write(grpcMessage(encodeRequest(service, 'Session', { items: [{ number: 1 }] })));
    this.#open('Nonsense').end(grpcMessage(Buffer.alloc(1000)));
  }

  /** Requests these values in `frames` session frames, and in calls and watches, but reads no response. */
  readNothing(keys: readonly string[], frames: number): void {
    const items = keys.map((key, i) => ({ number: i + 1, request: { read: { key } } }));
    const session = this.#open('Session');
    for (let i = 0; i < frames; i++) session.write(grpcMessage(encodeRequest(service, 'Session', { items })));
    for (const key of keys.slice(0, 4)) {
      for (const method of ['Read', 'Watch'])
        this.#open(method).end(grpcMessage(encodeRequest(service, method, { key })));
    }
    this.#open('Cells').end(grpcMessage(Buffer.alloc(0)));
  }

  close(): void {
    this.#streams.close();
  }

  #open(method: string): ClientHttp2Stream {
    return this.#streams.open(`/${service}/${method}`);
  }
}
