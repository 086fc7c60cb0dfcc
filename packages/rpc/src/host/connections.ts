import type { Http2Session } from 'node:http2';
import type { Socket } from 'node:net';
import type { Server } from '@grpc/grpc-js';
import { listenersOf } from './grpc-internals.js';

/**
 * Tracks the connections of a listening server. grpc-js has no API to limit them, to close an unresponsive one, or to
 * reach its listeners.
 */
export class Connections {
  readonly #open = new Set<Socket>();
  /** Oldest first. */
  readonly #sessions = new Set<Http2Session>();

  /**
   * When more than `most` connections are open, an idle one is closed, so that idle clients cannot keep peers out. A
   * peer's link is an open call, so its connection is never idle. The oldest connection that never had a call is
   * closed, or else the oldest idle one. If all others are busy, that is the new connection itself. `busy` returns the
   * connections that have calls.
   */
  constructor(
    server: Server,
    most: number,
    busy: () => ReadonlySet<Http2Session | undefined>,
    onOverload: (reason: string) => void,
  ) {
    const reason = `more than ${most} connections are open, so idle and new ones are closed`;
    for (const listening of listenersOf(server)) {
      listening.maxConnections = Math.ceil(1.5 * most); // headroom for bursts, because closing takes a moment
      listening.on('session', (session: Http2Session) => {
        this.#sessions.add(session);
        session.once('close', () => this.#sessions.delete(session));
        if (this.#sessions.size <= most) return;
        onOverload(reason);
        this.#closeIdle(busy());
      });
      listening.on('drop', () => onOverload(reason));
      listening.on('connection', (socket: Socket) => {
        this.#open.add(socket);
        socket.once('close', () => this.#open.delete(socket));
      });
    }
  }

  #closeIdle(busy: ReadonlySet<Http2Session | undefined>): void {
    let oldest: Http2Session | undefined;
    for (const session of this.#sessions) {
      if (busy.has(session)) continue;
      oldest ??= session;
      if (session.state.lastProcStreamID !== 0) continue; // it has had calls
      this.#sessions.delete(session);
      return session.destroy();
    }
    if (!oldest) return;
    this.#sessions.delete(oldest);
    oldest.close(); // a graceful close: a call that starts right now is refused, not lost
  }

  /** Closes all sockets without waiting for the other end. */
  destroy(): void {
    for (const socket of this.#open) socket.destroy();
  }
}
