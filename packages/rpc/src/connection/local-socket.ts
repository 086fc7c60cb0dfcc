// A socket on this host whose path may change, such as that of a shared store.
import { connect, Socket } from 'node:net';

/** @internal */
export interface LocalSocket {
  /** Names the socket in messages, and to a `Connection`. It stays the same when the path changes. */
  readonly address: string;
  /** What a client must send before anything else, if the server waits for that. */
  readonly greeting?: Buffer;
  /** The path at which the server listens now. Undefined if it is known that none does. */
  locate(): string | undefined;
}

/**
 * Prepares a connection that has just been made to `path`, and calls `onReady` when it may be used. Destroys it instead
 * if the server has left that path meanwhile, because a stranger may be listening there now.
 */
export function confirm(socket: LocalSocket, path: string, connection: Socket, onReady: () => void): void {
  if (socket.locate() !== path) {
    connection.destroy();
  } else if (socket.greeting === undefined) {
    onReady();
  } else {
    connection.write(socket.greeting, (error) => {
      if (!error) onReady();
    });
  }
}

/**
 * Connects to a local socket. The caller must send nothing before `onReady` is called or data arrives. Every failure
 * shows as the event `close`.
 */
export function connectTo(socket: LocalSocket, onReady: () => void = () => {}): Socket {
  const path = socket.locate();
  if (path === undefined) return new Socket().destroy();
  const connection = connect({ path }, () => confirm(socket, path, connection, onReady));
  connection.on('error', () => {}); // `close` follows
  return connection;
}
