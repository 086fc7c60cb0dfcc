// A client that cuts, cancels, splits and mutates valid traffic. A seed decides all that it sends on one connection.
import { once } from 'node:events';
import { connect } from 'node:net';
import { Duplex } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { connect as connectTls } from 'node:tls';
import { until } from '@synod/kernel/testing';
import { drawIndex, seededRandom } from '@synod/simulator';
import { frame, frameTypes, hasFrame, uint32, withPrefix } from './traffic.mjs';
import { http1Request, http2Headers, http2Opening, http2Request } from './traffic.mjs';

/**
 * @typedef {import('./traffic.mjs').Request} Request
 * @typedef {import('./traffic.mjs').Header} Header
 * @typedef {'http/1.1' | 'h2'} Version
 *
 * @typedef {object} Port
 * @property {string} address `host:port` of a server that the test has started
 * @property {Request[]} requests
 * @property {Version[]} httpVersions those over which it serves the requests that are not gRPC
 * @property {import('node:tls').ConnectionOptions} [tls]
 * @property {() => Promise<void>} probe Makes a request on another connection. Rejects unless it is served.
 */

/** @type {Header[]} */
const oddHeaders = [
  ['grpc-timeout', '1n'],
  ['grpc-timeout', '1m'],
  ['grpc-timeout', '99999999H'],
  ['grpc-timeout', 'soon\xff'],
  ['grpc-encoding', 'unknown%'],
  ['content-type', 'text/plain'],
  ['content-length', '3'],
  ['connection', 'upgrade'],
  ['upgrade', 'h2c'],
  ['expect', '100-continue'],
  ['origin', 'null'],
  ['hasleader', 'true'],
  ['grpc-metadata-hasleader', 'tr\xfce'],
  ['synod-cluster', '%ff'],
  ['synod-server', '\xff'],
  ['odd-bin', '!'],
];
const authorities = ['localhost', '#initially=[127.0.0.1:2379]', `#initially=[${'127.0.0.1:2379;'.repeat(20)}]`];
/** The limits of varints and lengths, and the structure of JSON. */
const oddBytes = [0, 1, 0x7f, 0x80, 0xff, ...Buffer.from('{}[]"\\-e')];
const largestVarint = Buffer.from('ffffffffffffffffff01', 'hex');

/**
 * Sends a request undamaged, and waits for the beginning of its response. That shows that damage is all that keeps the
 * others from the code that serves them.
 *
 * @param {Port} port
 * @param {Request} request
 */
export async function sendIntact(port, request) {
  /** @type {Version[]} */
  const versions = request.protocol === 'grpc' ? ['h2'] : port.httpVersions;
  for (const version of versions) {
    const { socket, received } = await open(port, version, true);
    const pieces = request.protocol === 'grpc' ? request.messages.map((each) => withPrefix(each)) : request.messages;
    const frames =
      version === 'h2'
        ? [...http2Opening('go'), ...http2Request(1, http2Headers(request, 'localhost'), pieces)]
        : http1Request(request.path, [], pieces);
    socket.write(Buffer.concat(frames));
    const isAnswered = () =>
      version === 'h2' ? hasFrame(received(), frameTypes.data) : received().includes('HTTP/1.1 200');
    await until(isAnswered, `${request.path} is answered over ${version}`, { timeoutMs: 20_000 }).finally(() =>
      socket.destroy(),
    );
  }
}

/**
 * Makes one damaged connection, and then probes the server.
 *
 * @param {Port} port
 * @param {number} seed
 */
export async function sendDamaged(port, seed) {
  const dice = new Dice(seed);
  const first = dice.pick(port.requests);
  const version = first.protocol === 'grpc' ? 'h2' : dice.pick(port.httpVersions);
  const fitting = port.requests.filter(({ protocol }) => version === 'h2' || protocol === 'http');
  const requests = [first, ...Array.from({ length: dice.below(3) }, () => dice.pick(fitting))];
  const frames = version === 'h2' ? http2Frames(dice, requests) : http1Frames(dice, requests);
  const { tcp, socket } = await open(port, version, !dice.chance(0.05));
  for (const write of writesOf(dice, frames)) {
    // Below TLS, the bytes are a damaged record.
    const layer = dice.chance(0.02) ? tcp : socket;
    layer.write(write);
    await (dice.chance(0.3) ? port.probe() : nextTurn());
  }
  const ending = dice.pick(['close', 'reset', 'half-close']);
  if (ending === 'half-close') socket.end();
  if (dice.chance(0.6)) await port.probe();
  if (ending === 'reset' && !tcp.destroyed) tcp.resetAndDestroy();
  socket.destroy();
  tcp.destroy();
  await port.probe();
}

/**
 * @param {Port} port
 * @param {Version} version
 * @param {boolean} usesTls whether to use it if the port does
 */
async function open({ address, tls }, version, usesTls) {
  const { hostname, port } = new URL(`http://${address}`);
  const tcp = connect({ host: hostname, port: Number(port), noDelay: true });
  await once(tcp, 'connect');
  const socket =
    tls && usesTls ? connectTls({ ...tls, socket: relayTo(tcp), host: hostname, ALPNProtocols: [version] }) : tcp;
  if (socket !== tcp) await once(socket, 'secureConnect');
  /** @type {Buffer[]} */
  const pieces = [];
  socket.on('data', (/** @type {Buffer} */ piece) => pieces.push(piece));
  // The server may hang up at any time.
  for (const layer of [tcp, socket]) layer.on('error', () => {});
  return { tcp, socket, received: () => Buffer.concat(pieces) };
}

/**
 * Keeps TLS from taking over the socket's handle. Node crashes if a socket is written to after that.
 *
 * @param {import('node:net').Socket} tcp
 */
function relayTo(tcp) {
  const relay = new Duplex({
    read() {},
    write: (bytes, _encoding, done) => void tcp.write(bytes, () => done()),
    final: (done) => void tcp.end(() => done()),
  });
  tcp.on('data', (bytes) => relay.push(bytes));
  tcp.on('close', () => relay.destroy());
  relay.on('close', () => tcp.destroy());
  return relay;
}

/**
 * @param {Dice} dice
 * @param {Request[]} requests
 */
function http1Frames(dice, requests) {
  return requests.flatMap(({ path, messages }) => {
    const pieces = messages.flatMap((message) => dice.split(dice.mutate(message, 0.3)));
    return http1Request(dice.chance(0.05) ? `${path}%` : path, headersOf(dice), pieces);
  });
}

/**
 * @param {Dice} dice
 * @param {Request[]} requests
 */
function http2Frames(dice, requests) {
  const client = dice.pick(/** @type {const} */ (['go', 'go', 'other', 'other', 'deaf']));
  const frames = http2Opening(client);
  for (const [index, request] of requests.entries()) {
    const stream = 2 * index + 1;
    const path = dice.chance(0.1) ? `${request.path}%` : request.path;
    const authority = client === 'go' && index === 0 ? dice.pick(authorities) : 'localhost';
    const headers = [...http2Headers({ ...request, path }, authority), ...headersOf(dice)];
    const isCompressed = dice.chance(0.1);
    if (isCompressed) headers.push(['grpc-encoding', 'gzip']);
    const messages = request.messages.map((message) => dice.mutate(message, 0.3));
    const body = request.protocol === 'grpc' ? messages.map((each) => withPrefix(each, isCompressed)) : messages;
    const pieces = body.flatMap((message) => dice.split(dice.mutate(message, 0.05)));
    const own = http2Request(stream, headers, pieces);
    if (dice.chance(0.2)) own.pop(); // the stream stays open
    if (dice.chance(0.4)) own.splice(1 + dice.below(own.length), 0, interruption(dice, stream));
    frames.push(...own);
  }
  return frames;
}

/**
 * @param {Dice} dice
 * @returns {Header[]}
 */
function headersOf(dice) {
  return dice.chance(0.3) ? [dice.pick(oddHeaders)] : [];
}

/**
 * @param {Dice} dice
 * @param {number} stream
 */
function interruption(dice, stream) {
  const code = uint32(dice.pick([0, 2, 8, 8, 0xffff])); // no error, internal error, cancel, unknown
  if (dice.chance(0.6)) return frame(frameTypes.reset, 0, stream, code);
  return dice.pick([
    frame(frameTypes.goAway, 0, 0, Buffer.concat([uint32(0), code])),
    frame(frameTypes.goAway, 0, 0, Buffer.concat([uint32(0), uint32(0)])),
    frame(frameTypes.windowUpdate, 0, stream, uint32(dice.pick([0, 1, 2 ** 31 - 1]))),
    frame(frameTypes.data, 1, stream),
  ]);
}

/**
 * Damages the frames, and groups them into writes, which need not end where a frame does.
 *
 * @param {Dice} dice
 * @param {Buffer[]} frames
 */
function writesOf(dice, frames) {
  if (dice.chance(0.1)) frames.splice(dice.below(frames.length), 0, dice.pick(frames));
  if (dice.chance(0.1)) frames.splice(dice.below(frames.length), 1);
  const pause = dice.below(frames.length + 1);
  const writes = [frames.slice(0, pause), frames.slice(pause)].flatMap((group) =>
    dice.split(dice.mutate(Buffer.concat(group), 0.1)),
  );
  return dice.chance(0.2) ? writes.slice(0, dice.below(writes.length)) : writes;
}

/** The random choices of one seed. */
class Dice {
  #random;

  /** @param {number} seed */
  constructor(seed) {
    this.#random = seededRandom(seed);
  }

  /** @param {number} probability */
  chance(probability) {
    return this.#random() < probability;
  }

  /** @param {number} count */
  below(count) {
    return drawIndex(this.#random, count);
  }

  /**
   * @template T
   * @param {readonly T[]} choices
   */
  pick(choices) {
    return /** @type {T} */ (choices[this.below(choices.length)]);
  }

  /**
   * Returns the bytes whole, or in several pieces.
   *
   * @param {Buffer} bytes
   * @returns {Buffer[]}
   */
  split(bytes) {
    if (bytes.length < 2 || this.chance(0.6)) return [bytes];
    const at = 1 + this.below(bytes.length - 1);
    return [bytes.subarray(0, at), ...this.split(bytes.subarray(at))];
  }

  /**
   * With this probability, replaces, inserts, repeats or removes some bytes.
   *
   * @param {Buffer} bytes
   * @param {number} probability
   * @returns {Buffer}
   */
  mutate(bytes, probability) {
    if (!this.chance(probability)) return bytes;
    const at = this.below(bytes.length);
    const before = bytes.subarray(0, at);
    const after = bytes.subarray(at + 1);
    const parts = this.pick([
      [before, Buffer.of(this.below(256)), after],
      [before, Buffer.of((bytes[at] ?? 0) ^ (1 << this.below(8))), after],
      [before, Buffer.of(this.pick(oddBytes)), after],
      [before, largestVarint, after],
      [before, bytes],
      [before, after],
      [before],
    ]);
    return this.mutate(Buffer.concat(parts), 0.3);
  }
}
