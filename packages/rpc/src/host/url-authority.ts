import type { Server as Listener, Socket } from 'node:net';
import { realTime } from '@synod/kernel/internal/real-time';
import { isHttp1 } from './protocols.js';

/*
 * Some of etcd's clients send an invalid `:authority`. etcd 3.4's Go client sends `http://host:port` when it dials one
 * server directly, as `etcdctl endpoint status` does, and 3.5.0 always sends `#initially=[ENDPOINTS]`. Node resets such
 * a stream and has no option to allow it, so this module overwrites the value before Node sees it.
 *
 * The client sends no call until it has the server's SETTINGS. This module therefore sends it empty SETTINGS, and
 * removes their acknowledgement from the bytes that it passes to Node. Only the first call needs to be changed, because
 * later calls refer to the same value by its index in HPACK's header table.
 */

const preface = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');
const emptySettings = Buffer.from('000000040000000000', 'hex');
const settingsAck = Buffer.from('000000040100000000', 'hex');
/** How Go's gRPC begins a connection. Other clients are passed on at once. */
const goOpening = Buffer.concat([preface, emptySettings]);
/** A GOAWAY frame which says that no call was served, so that a client repeats a call that it has just sent. */
const goAway = Buffer.from('0000080700000000000000000000000000', 'hex');
const pingHeader = Buffer.from('000008060000000000', 'hex');
/**
 * How the invalid values begin: `http://`, `https://` and `#initially` in HPACK's Huffman code, and `#initially` as
 * plain text.
 */
const beginnings = [
  ...['9d29aee30c', '9d29ad1718', 'ffa3546498'].map((hex) => Buffer.from(hex, 'hex')),
  Buffer.from('#initially'),
];
const hpack = { authorityLiteral: 0x41, lengthMask: 0x7f };
const frame = { headerBytes: 9, headersType: 1, flagsAt: 4, ackFlag: 1 };
/** A connection that makes no call within these limits is closed. */
const limits = { openingMs: 30_000, bytes: 1 << 20, pings: 100 };

/** Makes an HTTP/2 listener accept a URL as the authority of a connection's calls, and hand over HTTP/1 connections. */
export function acceptUrlAuthority(
  listener: Listener,
  serveHttp1?: (socket: Socket) => void,
  isClosed = (): boolean => !listener.listening,
): void {
  const handlers = listener.listeners('connection') as ((socket: Socket) => void)[];
  listener.removeAllListeners('connection').on('connection', (socket: Socket) => {
    readOpening(socket, (opening) => {
      if (isClosed()) socket.resume().end(isHttp1(opening) ? '' : goAway);
      else if (serveHttp1 && isHttp1(opening)) serveHttp1(socket);
      else handlers.forEach((handler) => handler.call(listener, socket));
    });
  });
}

function readOpening(socket: Socket, serve: (opening: Buffer) => void): void {
  let bytes = Buffer.alloc(0);
  let [hasAnswered, answeredPings] = [false, 0];
  const close = (): void => void socket.destroy();
  const timer = realTime
    .setTimeout(() => {
      if (hasAnswered) socket.off('readable', read).end(goAway, close);
      else close();
    }, limits.openingMs)
    .unref();
  /** Resolves once all that was sent has been written. */
  let written: Promise<unknown> | undefined;
  const send = (answer: Buffer): void => {
    written = new Promise((resolve) => socket.write(answer, resolve));
  };
  const passOn = (rest: Buffer): void => {
    socket.off('readable', read).off('end', close).unshift(rest);
    const handOver = (): void => {
      realTime.clearTimeout(timer);
      if (socket.writable) serve(rest);
      else close();
    };
    // The hand-over waits for earlier writes, because HTTP/2 bypasses the socket's write queue, and Node aborts the
    // process if a TLS socket gets two writes at once.
    if (written) written.then(handOver).catch((error: Error) => socket.destroy(error));
    else handOver();
  };
  function read(): void {
    bytes = Buffer.concat([bytes, ...readBuffered(socket)]);
    if (bytes.length > limits.bytes) return close();
    const start = bytes.subarray(0, goOpening.length);
    if (!start.equals(goOpening.subarray(0, start.length))) return passOn(bytes);
    if (start.length < goOpening.length) return;
    if (!hasAnswered) send(emptySettings);
    hasAnswered = true;
    const frames = framesIn(bytes.subarray(preface.length));
    const pings = frames.filter((each) => pingHeader.equals(each.subarray(0, frame.headerBytes)));
    if (pings.length > limits.pings) return close();
    for (const ping of pings.slice(answeredPings)) {
      send(Buffer.from(ping).fill(frame.ackFlag, frame.flagsAt, frame.flagsAt + 1));
    }
    answeredPings = pings.length;
    const ack = frames.find((each) => each.equals(settingsAck));
    const call = frames.find((each) => each[3] === frame.headersType);
    if (!ack || !call) return;
    overwriteUrl(call);
    const incomplete = bytes.subarray(frames.reduce((sum, each) => sum + each.length, preface.length));
    passOn(Buffer.concat([preface, ...frames.filter((each) => each !== ack && !pings.includes(each)), incomplete]));
  }
  socket
    .on('readable', read)
    .on('end', close)
    .on('error', close)
    .once('close', () => realTime.clearTimeout(timer));
}

/** Takes all that a socket has buffered. From Node 26 on, each `read()` returns only one chunk. */
function readBuffered(socket: Socket): Buffer[] {
  const chunks: Buffer[] = [];
  for (;;) {
    const chunk = socket.read() as Buffer | null;
    if (chunk === null) return chunks;
    chunks.push(chunk);
  }
}

/** The complete frames, as views of the bytes. */
function framesIn(bytes: Buffer): Buffer[] {
  const frames: Buffer[] = [];
  for (let at = 0; at + frame.headerBytes <= bytes.length;) {
    const end = at + frame.headerBytes + bytes.readUIntBE(at, 3);
    if (end <= bytes.length) frames.push(bytes.subarray(at, end));
    at = end;
  }
  return frames;
}

/**
 * Overwrites an invalid `:authority` in a HEADERS frame with `x` characters. The new value is no longer than the
 * decoded URL, so the server's header table never evicts an entry that the client's table still has.
 */
function overwriteUrl(headers: Buffer): void {
  for (const beginning of beginnings) {
    const at = headers.indexOf(beginning, frame.headerBytes);
    if (at < 0) continue;
    // A length of 127 or more goes on in further bytes, with the lowest seven bits first.
    for (const start of [at - 1, at - 2, at - 3]) {
      const [first = 0, low = 0, high = 0] = headers.subarray(start, at).map((byte) => byte & hpack.lengthMask);
      const end = at + first + low + (high << 7);
      const isLength = (first === hpack.lengthMask) === start < at - 1 && end <= headers.length;
      if (isLength && headers[start - 1] === hpack.authorityLiteral) headers.fill('x', at, end)[start] = first;
    }
  }
}
