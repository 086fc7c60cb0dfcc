import type { Readable, Writable } from 'node:stream';
import { http2StreamOf, lowestLayerOf } from './layers.js';
import { prefixLength, UnfinishedMessage } from './unfinished-message.js';

/*
 * A fast path for the messages of long-lived calls. Between a call and its HTTP/2 stream, grpc-js copies each message,
 * creates promises for filters that do nothing, and pauses and resumes the stream. Ordinary messages bypass that work,
 * much like header prediction in TCP. Anything else, including every error, is left to grpc-js
 * (docs/internals/decisions.md).
 */

/** Back pressure begins when this much waits in a client's HTTP/2 stream. */
const defaultAheadBytes = 1 << 20;

/**
 * Emits `data` directly for a chunk that is exactly one uncompressed message, unless the call is paused or an earlier
 * message is still passing through grpc-js. Does nothing if the stream has already been read.
 */
export function readFast(call: Readable, deserialize: (bytes: Buffer) => unknown, mostBytes = Infinity): void {
  const stream = http2StreamOf(call);
  const readSlowly = stream?.listeners('data')[0] as ((piece: Buffer) => void) | undefined;
  if (!stream || !readSlowly || stream.readableDidRead) return;

  const slow = new UnfinishedMessage();
  let delivered = 0;
  const push = call.push.bind(call);
  call.push = (message: unknown) => {
    delivered++;
    return push(message);
  };

  stream.on('data', (piece: Buffer) => {
    const isNext = slow.bytes === 0 && slow.finished === delivered && call.readableLength === 0;
    const isWanted = call.readableFlowing === true && !call.destroyed && !stream.closed;
    const message =
      isNext && isWanted && isOneMessage(piece, mostBytes) ? attempt(deserialize, contentOf(piece)) : undefined;
    if (message !== undefined) return void call.emit('data', message);
    slow.take(piece);
    readSlowly(piece);
  });
  stream.off('data', readSlowly);
}

/**
 * Sends a client's writes straight to the lowest layer, uncompressed. Call it only after the server has responded and
 * has received all earlier writes. Until then grpc-js may hold a message that would be overtaken.
 *
 * A write takes a turn of the event loop to complete. The next one does not wait for that, so that the HTTP/2 stream can
 * send them together, and a busy process does not fall ever further behind.
 */
export function writeFast<Message>(
  call: Writable,
  serialize: (message: Message) => Buffer,
  aheadBytes = defaultAheadBytes,
): void {
  const lowest = lowestLayerOf(call);
  const stream = lowest.http2Stream;
  const send = lowest.sendMessageWithContext?.bind(lowest);
  if (!stream || !send) return;
  const writeSlowly = call._write.bind(call);
  call._write = (message: Message, encoding, done) => {
    const content = stream.writable ? attempt(serialize, message) : undefined;
    if (!content) return writeSlowly(message, encoding, done);
    const hasRoom = stream.writableLength + content.length < aheadBytes;
    send({ callback: hasRoom ? undefined : done }, withPrefix(content));
    if (hasRoom) done();
  };
}

/**
 * Enables `readFast` and `writeFast` on a client's call of encoded messages that writes before its server has
 * responded. The first response proves only that the first request has arrived. If the client has written more by then,
 * a fast write could overtake those requests, so all writes stay on the normal path.
 */
export function takeFastPath(call: Readable & Writable): void {
  const same = (bytes: Buffer): Buffer => bytes;
  const write = call._write.bind(call);
  let written = 0;
  call._write = (message, encoding, done) => {
    written++;
    write(message, encoding, done);
  };
  call.once('metadata', () => readFast(call, same));
  call.once('data', () => {
    if (written === 1) writeFast(call, same);
  });
}

/**
 * Sends the messages that are queued on a server's call in one write. grpc-js would take a turn of the event loop and a
 * system call for each. Messages are queued only behind an earlier one, so the response headers have already been sent.
 */
export function joinWrites<Message>(call: Writable, serialize: (message: Message) => Buffer): void {
  const stream = http2StreamOf(call);
  if (!stream) return;
  call._writev = (waiting, done) => {
    const messages = waiting.map(({ chunk }) => chunk as Message);
    // The last one passes through grpc-js, so that the host sees the call make progress.
    const last = messages.pop()!;
    const joined = attempt((all) => Buffer.concat(all.map((message) => withPrefix(serialize(message)))), messages);
    if (!joined) return void stream.destroy(new Error('a response cannot be encoded'));
    if (stream.writable) stream.write(joined);
    call._write(last, 'binary', done);
  };
}

function isOneMessage(piece: Buffer, mostBytes: number): boolean {
  const length = piece.length - prefixLength;
  return length >= 0 && length <= mostBytes && piece[0] === 0 && piece.readUInt32BE(1) === length;
}

function contentOf(piece: Buffer): Buffer {
  return piece.subarray(prefixLength);
}

function withPrefix(content: Buffer): Buffer {
  const message = Buffer.allocUnsafe(prefixLength + content.length);
  message[0] = 0;
  message.writeUInt32BE(content.length, 1);
  message.set(content, prefixLength);
  return message;
}

/** Returns undefined if `convert` throws. grpc-js then hits the same error, and ends the call in its usual way. */
function attempt<From, To>(convert: (from: From) => To, from: From): To | undefined {
  try {
    return convert(from);
  } catch {
    return undefined;
  }
}
