import type { Http2Session } from 'node:http2';
import type { Socket } from 'node:net';
import type { Server } from '@grpc/grpc-js';
import { listenersOf } from './grpc-internals.js';

/**
 * The connections of a listening server. grpc-js offers no way to bound them, nor to end one whose other side does not
 * answer any more, nor to reach what listens.
 */
export class Connections {
  readonly #open = new Set<Socket>();
  /** In the order in which they came. */
  readonly #sessions = new Set<Http2Session>();

  /**
   * `most`: above it one without a call is closed, so that nobody who keeps idle ones keeps peers out, whose links are calls:
   * the oldest that never had one, or else the oldest; the new one if all have calls. `busy`: those with calls.
   */
  constructor(server: Server, most: number, busy: () => ReadonlySet<Http2Session | undefined>) {
    for (const listening of listenersOf(server)) {
      listening.maxConnections = Math.ceil(1.5 * most); // of many at once some are closed a moment later
      listening.on('session', (session: Http2Session) => {
        this.#sessions.add(session);
        session.once('close', () => this.#sessions.delete(session));
        if (this.#sessions.size > most) this.#closeIdle(busy());
      });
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
    oldest.close(); // whoever begins a call at this very moment is told that it was not taken
  }

  /** Whoever is there has gone. */
  destroy(): void {
    for (const socket of this.#open) socket.destroy();
  }
}
