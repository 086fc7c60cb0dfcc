import { Channel } from '../client/channel.js';
import { RemoteBackend } from '../client/remote-backend.js';
import { GrpcTransport, type Transport } from '../client/transport.js';
import { realClock } from '../clock.js';

/** The address of a local socket, as gRPC takes it. */
export function addressOfSocket(socket: string): string {
  return `unix:${socket}`;
}

export function socketTransport(socket: string): Transport {
  return new GrpcTransport(addressOfSocket(socket), undefined);
}

/** A remote client of a shared store's socket. */
export class SocketBackend extends RemoteBackend {
  readonly #leave: () => Promise<void>;

  /** `leave` runs after the client has closed, because the client needs a server to release its locks. */
  constructor(connect: () => Transport, leave: () => Promise<void>) {
    // The endpoint only names the one connection, and is never dialled.
    super({ endpoints: 'shared.invalid:1' }, realClock, () => new Channel(connect(), realClock));
    this.#leave = leave;
  }

  override async close(): Promise<void> {
    await super.close();
    await this.#leave();
  }
}
