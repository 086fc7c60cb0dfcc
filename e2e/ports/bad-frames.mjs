// A client of a shared store's socket `frames` that damages what it sends (packages/kv/src/shared/frames/frames.ts).
import { connect } from 'node:net';
import { drawIndex, seededRandom } from '@synod/simulator';
import { kinds } from '../../packages/kv/src/shared/frames/frames.js';

/**
 * @param {number} kind
 * @param {number} call
 * @param {Buffer} payload
 */
function frameOf(kind, call, payload) {
  const header = Buffer.alloc(9);
  header.writeUInt32BE(payload.length);
  header.writeUInt32BE(call, 4);
  header[8] = kind;
  return Buffer.concat([header, payload]);
}

/**
 * @template T
 * @param {() => number} random
 * @param {T[]} items
 */
function pick(random, items) {
  return /** @type {T} */ (items[drawIndex(random, items.length)]);
}

/**
 * The frames of three calls, of which one is repeated, left out, cut short or has a changed byte.
 *
 * @param {{ path: string, messages: Buffer[] }[]} requests
 * @param {number} seed
 */
export function damageFrames(requests, seed) {
  const random = seededRandom(seed, 'frames');
  const frames = [1, 2, 3].flatMap((call) => {
    const { path, messages } = pick(random, requests);
    const open = frameOf(kinds.open, call, Buffer.from(`\x01${path}`));
    return [open, ...messages.map((message) => frameOf(kinds.message, call, message))];
  });
  const frame = pick(random, frames);
  const byte = drawIndex(random, frame.length);
  const changed = Buffer.from(frame).fill(drawIndex(random, 256), byte, byte + 1);
  const damages = [[frame, frame], [], [frame.subarray(0, byte)], [changed], [changed], [changed]];
  frames.splice(frames.indexOf(frame), 1, ...pick(random, damages));
  return Buffer.concat(frames);
}

/**
 * Resolves when the server has closed the connection, which it does at the latest after these bytes.
 *
 * @param {string} path
 * @param {Buffer} bytes
 */
export function sendFrames(path, bytes) {
  const socket = connect({ path }).on('error', () => {});
  socket.resume().end(bytes);
  return new Promise((resolve) => socket.on('close', resolve));
}
