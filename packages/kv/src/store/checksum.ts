// The checksum of one key. Servers compare the sums of these checksums to detect that their states have diverged.
import buffer from 'node:buffer';
import { crc32 } from 'node:zlib';
import type { Change } from './history.js';

/** Up to this length, hashing a string in a JavaScript loop is faster than calling zlib's CRC-32. */
const shortLength = 128;

/** From this length on, it is cheaper to remember a value's checksum than to read the value again when it is replaced. */
const rememberedLength = 4_096;
const remembered = new WeakMap<Change, number>();

/** A long binary value is encoded in pieces of this length, which fit into the processor's cache. */
const pieceLength = 16_384;
/** Node lacks `transcode` if it was built without ICU. Other runtimes have it only in part. */
const canTranscode =
  typeof buffer.transcode === 'function' && !('bun' in process.versions) && !('deno' in process.versions);

/**
 * Returns a 32-bit checksum of a key, its value and its metadata. Servers of different releases compare sums of these,
 * so the algorithm must never change.
 */
export function checksumOf(change: Change): number {
  if (change.value.length < rememberedLength) return compute(change);
  const known = remembered.get(change);
  if (known !== undefined) return known;
  const checksum = compute(change);
  remembered.set(change, checksum);
  return checksum;
}

function compute({ key, value, create, mod, version, lease }: Change): number {
  let hash = mixText(mixText(0, key), value);
  hash = mix(hash, create);
  hash = mix(hash, mod);
  hash = mix(hash, version);
  return lease === 0n ? hash : mix(hash, Number(BigInt.asIntN(32, lease ^ (lease >> 32n))));
}

function mixText(start: number, text: string): number {
  let hash = mix(start, text.length);
  if (text.length > shortLength) return mix(hash, crcOfUtf8(text));
  for (let at = 0; at < text.length; at++) hash = Math.imul(hash ^ text.charCodeAt(at), 0x01_00_01_93);
  return hash;
}

/**
 * Returns `crc32(text)` for a text with one character for each byte. Unless that text is ASCII, `crc32` encodes it as
 * UTF-8 one character at a time, which takes three times as long as `transcode` does.
 */
function crcOfUtf8(text: string): number {
  const isLongBinary = text.length >= pieceLength && Buffer.byteLength(text) > text.length;
  if (!isLongBinary || !canTranscode) return crc32(text);
  let crc = 0;
  for (let from = 0; from < text.length; from += pieceLength) {
    const piece = Buffer.from(text.slice(from, from + pieceLength), 'utf16le');
    crc = crc32(buffer.transcode(piece, 'utf16le', 'utf8'), crc);
  }
  return crc;
}

/**
 * Mixes `value` into `hash`. Each bit affects many others, so that two differences are unlikely to cancel out in a sum.
 */
function mix(hash: number, value: number): number {
  const product = Math.imul(hash ^ value, 0x85_eb_ca_6b);
  return Math.imul(product ^ (product >>> 15), 0xc2_b2_ae_35) ^ (product >>> 13);
}
