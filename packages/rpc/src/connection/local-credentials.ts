import type { Socket } from 'node:net';
import { CallCredentials, ChannelCredentials, type experimental } from '@grpc/grpc-js';
import { confirm, type LocalSocket } from './local-socket.js';

/**
 * Plain text for a channel to one path of a local socket. grpc-js dials that path again by itself, and these credentials
 * let it use a connection only if the server is still there.
 */
export class LocalCredentials extends ChannelCredentials {
  readonly #socket: LocalSocket;
  readonly #path: string;

  constructor(socket: LocalSocket, path: string) {
    super();
    this.#socket = socket;
    this.#path = path;
  }

  _isSecure(): boolean {
    return false;
  }

  _equals(other: ChannelCredentials): boolean {
    return other === this;
  }

  _createSecureConnector(): experimental.SecureConnector {
    return {
      connect: (connection) => this.#confirmed(connection),
      waitForReady: () => Promise.resolve(),
      getCallCredentials: () => CallCredentials.createEmpty(),
      destroy: () => {},
    };
  }

  #confirmed(connection: Socket): Promise<experimental.SecureConnectResult> {
    return new Promise((resolve, reject) => {
      connection.on('error', () => {}); // `close` follows
      connection.once('close', () => reject(new Error(`${this.#socket.address} has moved or closed`)));
      confirm(this.#socket, this.#path, connection, () => resolve({ socket: connection, secure: false }));
    });
  }
}
