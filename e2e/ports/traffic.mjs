// What a client sends on one connection, written out by hand so that every layer of it can be damaged.
import { gzipSync } from 'node:zlib';
import { createFileRegistry, fromBinary, fromJson, toBinary } from '@bufbuild/protobuf';
import { FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt';
import { descriptors } from '../../packages/rpc/src/gen/descriptors.js';

/**
 * @typedef {object} Request A valid request.
 * @property {'grpc' | 'http'} protocol A plain HTTP request can travel over HTTP/1 or HTTP/2.
 * @property {string} path
 * @property {Buffer[]} messages Its body; an HTTP request without one is a GET.
 *
 * @typedef {[name: string, value: string]} Header
 * @typedef {import('@bufbuild/protobuf').JsonObject} Json
 */

export const frameTypes = { data: 0, headers: 1, reset: 3, settings: 4, ping: 6, goAway: 7, windowUpdate: 8 };
const flags = { endStream: 1, ack: 1, endHeaders: 4 };
const longestFrame = 16_384;
const preface = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');
const registry = createFileRegistry(fromBinary(FileDescriptorSetSchema, Buffer.from(descriptors, 'base64')));

/**
 * @param {string} method such as `etcdserverpb.KV/Range`
 * @param {...Json} messages
 * @returns {Request}
 */
export function grpc(method, ...messages) {
  const [service = '', name] = method.split('/');
  const input = registry.getService(service)?.methods.find((each) => each.name === name)?.input;
  if (!input) throw new Error(`there is no method ${method}`);
  const encoded = messages.map((message) => Buffer.from(toBinary(input, fromJson(input, message))));
  return { protocol: 'grpc', path: `/${method}`, messages: encoded };
}

/**
 * @param {string} path
 * @param {...Json} messages
 * @returns {Request}
 */
export function http(path, ...messages) {
  return { protocol: 'http', path, messages: messages.map((message) => Buffer.from(JSON.stringify(message))) };
}

/**
 * A message with gRPC's prefix.
 *
 * @param {Buffer} message
 * @param {boolean} [isCompressed]
 */
export function withPrefix(message, isCompressed = false) {
  const content = isCompressed ? gzipSync(message) : message;
  return Buffer.concat([Buffer.of(isCompressed ? 1 : 0), uint32(content.length), content]);
}

/**
 * @param {number} type
 * @param {number} flags
 * @param {number} stream
 * @param {Buffer} [payload]
 */
export function frame(type, flags, stream, payload = Buffer.alloc(0)) {
  return Buffer.concat([uint32(payload.length).subarray(1), Buffer.of(type, flags), uint32(stream), payload]);
}

/** @param {number} value */
export function uint32(value) {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(value);
  return bytes;
}

/**
 * The frames that open an HTTP/2 connection. Go's are those that make a server look for a URL as the authority.
 *
 * @param {'go' | 'other' | 'deaf'} client A deaf client gives the server no room for a response.
 */
export function http2Opening(client) {
  const windowSetting = Buffer.concat([Buffer.of(0, 4), uint32(client === 'deaf' ? 0 : 65_535)]);
  return [
    preface,
    frame(frameTypes.settings, 0, 0, client === 'go' ? undefined : windowSetting),
    frame(frameTypes.ping, 0, 0, Buffer.alloc(8)),
    frame(frameTypes.settings, flags.ack, 0),
  ];
}

/**
 * @param {Request} request
 * @param {string} authority
 * @returns {Header[]}
 */
export function http2Headers({ protocol, path, messages }, authority) {
  return [
    [':method', protocol === 'http' && messages.length === 0 ? 'GET' : 'POST'],
    [':scheme', 'http'],
    [':path', path],
    [':authority', authority],
    ['content-type', protocol === 'grpc' ? 'application/grpc' : 'application/json'],
  ];
}

/**
 * The frames of one request. The last one ends its stream.
 *
 * @param {number} stream
 * @param {Header[]} headers
 * @param {Buffer[]} pieces
 */
export function http2Request(stream, headers, pieces) {
  const frames = [frame(frameTypes.headers, flags.endHeaders, stream, Buffer.concat(headers.map(hpackLiteral)))];
  for (const piece of pieces) {
    for (let at = 0; at < piece.length; at += longestFrame) {
      frames.push(frame(frameTypes.data, 0, stream, piece.subarray(at, at + longestFrame)));
    }
  }
  frames.push(frame(frameTypes.data, flags.endStream, stream));
  return frames;
}

/** @param {Header} header */
function hpackLiteral([name, value]) {
  // Go names the authority by its place in the static table.
  const named = name === ':authority' ? [Buffer.of(0x41)] : [Buffer.of(0), hpackString(name)];
  return Buffer.concat([...named, hpackString(value)]);
}

/** @param {string} text */
function hpackString(text) {
  const length = [Math.min(text.length, 127)];
  if (text.length >= 127) {
    let rest = text.length - 127;
    for (; rest >= 128; rest >>= 7) length.push(128 | (rest & 127));
    length.push(rest);
  }
  return Buffer.concat([Buffer.from(length), Buffer.from(text, 'latin1')]);
}

/**
 * The head of an HTTP/1 request, and the chunks of its body.
 *
 * @param {string} path
 * @param {Header[]} headers
 * @param {Buffer[]} pieces
 */
export function http1Request(path, headers, pieces) {
  const lines = ['host: localhost', ...headers.map(([name, value]) => `${name}: ${value}`)].join('\r\n');
  if (pieces.length === 0) return [Buffer.from(`GET ${path} HTTP/1.1\r\n${lines}\r\n\r\n`, 'latin1')];
  const head = Buffer.from(`POST ${path} HTTP/1.1\r\n${lines}\r\ntransfer-encoding: chunked\r\n\r\n`, 'latin1');
  const chunks = [...pieces, Buffer.alloc(0)].map((piece) =>
    Buffer.concat([Buffer.from(`${piece.length.toString(16)}\r\n`), piece, Buffer.from('\r\n')]),
  );
  return [head, ...chunks];
}

/**
 * Whether these bytes from a server hold an HTTP/2 frame of this type.
 *
 * @param {Buffer} bytes
 * @param {number} type
 */
export function hasFrame(bytes, type) {
  for (let at = 0; at + 9 <= bytes.length; at += 9 + bytes.readUIntBE(at, 3)) {
    if (bytes[at + 3] === type) return true;
  }
  return false;
}
