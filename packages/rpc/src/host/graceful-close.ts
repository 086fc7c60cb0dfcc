import { constants, type Http2Session, type Http2Stream } from 'node:http2';
import { realTime } from '@synod/kernel/internal/real-time';

/**
 * Makes a graceful close of a server's session safe, whether Synod, grpc-js or Node asks for it.
 *
 * Node can read more input before it sends the GOAWAY of `close()`. If that input is a request, Node 20.20 and 24.16
 * free the stream that nghttp2 is still reading, which can crash the process. So the GOAWAY goes first, and the session
 * is closed when it has left. From then on, nghttp2 ignores new requests.
 */
export function sendGoawayBeforeClose(session: Http2Session): void {
  // Bun and Deno have an HTTP/2 of their own.
  if ('bun' in process.versions || 'deno' in process.versions) return;
  const close = session.close.bind(session);
  let isClosing = false;
  session.close = (onClosed) => {
    if (onClosed) session.once('close', onClosed);
    if (isClosing || session.destroyed) return;
    isClosing = true;
    session.removeAllListeners('stream').on('stream', refuse);
    session.goaway();
    realTime.setImmediate(() => close());
  };
}

/** Tells the client that its request was not processed. The reset waits until nghttp2 has finished reading. */
function refuse(stream: Http2Stream): void {
  stream.on('error', () => {}); // Node reports the reset as an error
  realTime.setImmediate(() => stream.close(constants.NGHTTP2_REFUSED_STREAM));
}
