import type { Server as Listener, Socket } from 'node:net';

/*
 * etcd 3.4's Go client sends `:authority: http://host:port` when it dials one server directly, as `etcdctl endpoint
 * status` does. Node resets such a stream and has no option to allow it, so the value is overwritten before Node sees it.
 * The client sends no call until it has the server's SETTINGS. It therefore gets empty ones first, whose acknowledgement
 * is then removed. Only the first call is looked at: later ones refer to its value by an index.
 */

const preface = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');
const emptySettings = Buffer.from('000000040000000000', 'hex');
const settingsAck = Buffer.from('000000040100000000', 'hex');
/** How Go's gRPC begins a connection. Other clients are passed on at once. */
const goOpening = Buffer.concat([preface, emptySettings]);
/** The beginnings of `http://` and `https://` in HPACK's Huffman code. */
const schemes = ['9d29aee30c', '9d29ad1718'].map((hex) => Buffer.from(hex, 'hex'));
const hpack = { authorityLiteral: 0x41, huffmanBit: 0x80 };
const frame = { headerBytes: 9, headersType: 1 };
/** A connection without a call is passed on after `idleMs`. One that does not begin as HTTP/2 demands is closed. */
const limits = { idleMs: 2_000, openingMs: 30_000, bytes: 1 << 20 };

/** Makes an HTTP/2 listener accept a URL as the authority of a connection's calls. */
export function acceptUrlAuthority(listener: Listener): void {
  const handlers = listener.listeners('connection') as ((socket: Socket) => void)[];
  listener.removeAllListeners('connection').on('connection', (socket: Socket) => {
    readOpening(socket, () => handlers.forEach((handler) => handler.call(listener, socket)));
  });
}

function readOpening(socket: Socket, serve: () => void): void {
  let bytes = Buffer.alloc(0);
  let [hasAnswered, isIdle] = [false, false];
  const timers = [
    setTimeout(() => {
      isIdle = true;
      read();
    }, limits.idleMs).unref(),
    setTimeout(() => socket.destroy(), limits.openingMs).unref(),
  ];
  const stopTimers = (): void => timers.forEach(clearTimeout);
  const close = (): void => void socket.destroy();
  const passOn = (rest: Buffer): void => {
    stopTimers();
    socket.off('readable', read).off('end', close).unshift(rest);
    serve();
  };
  function read(): void {
    bytes = Buffer.concat([bytes, (socket.read() as Buffer | null) ?? Buffer.alloc(0)]);
    if (bytes.length > limits.bytes) return close();
    const start = bytes.subarray(0, goOpening.length);
    if (!start.equals(goOpening.subarray(0, start.length))) return passOn(bytes);
    if (start.length < goOpening.length) return;
    if (!hasAnswered) socket.write(emptySettings);
    hasAnswered = true;
    const frames = framesIn(bytes.subarray(preface.length));
    const ack = frames.find((each) => each.equals(settingsAck));
    const call = frames.find((each) => each[3] === frame.headersType);
    if (!ack || (!call && !isIdle)) return;
    if (call) overwriteUrl(call);
    const at = ack.byteOffset - bytes.byteOffset;
    passOn(Buffer.concat([bytes.subarray(0, at), bytes.subarray(at + ack.length)]));
  }
  socket.on('readable', read).on('end', close).on('error', close).once('close', stopTimers);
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

/** The new value is shorter than the decoded URL, so the server's header table never drops what the client's still has. */
function overwriteUrl(headers: Buffer): void {
  for (const scheme of schemes) {
    const at = headers.indexOf(scheme, frame.headerBytes);
    const length = (headers[at - 1] ?? 0) - hpack.huffmanBit;
    const isAuthority = headers[at - 2] === hpack.authorityLiteral && length > 0 && length < 0x7f;
    if (isAuthority && at + length <= headers.length) headers.fill('x', at, at + length)[at - 1] = length;
  }
}
