// HTTP/2's default flow-control window lets a client send 64 KiB in a round trip. These watchers enlarge it. The window is a
// setting of the connection, so it applies to all its calls, and `CallGuard` counts what they receive without reading it.
import type { Http2Session } from 'node:http2';
import { streamOf } from './call-guard.js';
import type { CallWatcher } from './call-watch.js';
import type { GrpcService } from './grpc-service.js';
import type { GrpcLimits } from './limits.js';

/**
 * The size of a lent window. HTTP/2 renews a window when half of it is used, so this size always leaves room for the
 * largest value of a register.
 */
const lentBytes = 2 << 20;
/** A chunk of this size nearly fills an HTTP/2 frame, which indicates that the client has more data to send. */
const bulkBytes = 16_000;

/** Gives a connection the `windowBytes` of each service that it calls. */
export function widenWindows(services: readonly GrpcService[]): CallWatcher {
  const windows = new Map(services.map(({ name, windowBytes }) => [name, windowBytes]));
  return ({ path }, call) => {
    const bytes = windows.get(serviceOf(path));
    const { session } = streamOf(call);
    if (bytes !== undefined && session) widen(session, bytes);
    return undefined;
  };
}

/**
 * Gives a large window to connections that send much data to these services, until they close. A busy server pauses its
 * sessions, and their windows then fill up. So that it need not reset them, these windows together are at most half of
 * `maxUnfinishedBytes`.
 */
export function lendWindows(services: readonly GrpcService[], { maxUnfinishedBytes }: GrpcLimits): CallWatcher {
  const names = new Set(services.map(({ name }) => name));
  const mostBorrowers = Math.floor(maxUnfinishedBytes / 2 / lentBytes);
  const borrowers = new Set<Http2Session>();
  const lend = (session: Http2Session | undefined): void => {
    if (!session || borrowers.has(session) || borrowers.size >= mostBorrowers) return;
    borrowers.add(session);
    session.once('close', () => borrowers.delete(session));
    widen(session, lentBytes);
  };
  return ({ path }, call) => {
    if (!names.has(serviceOf(path))) return undefined;
    const stream = streamOf(call);
    stream.on('data', (piece: Uint8Array) => {
      if (piece.length >= bulkBytes) lend(stream.session);
    });
    return undefined;
  };
}

/** The window that each connection was given. Node allows only a few unacknowledged settings, so none is sent twice. */
const given = new WeakMap<Http2Session, number>();

function widen(session: Http2Session, bytes: number): void {
  if (session.destroyed || (given.get(session) ?? 0) >= bytes) return;
  given.set(session, bytes);
  session.settings({ initialWindowSize: bytes });
  session.setLocalWindowSize(bytes);
}

function serviceOf(path: string): string {
  return path.slice(1, path.lastIndexOf('/'));
}
