// Implements CRC-32C (Castagnoli), which LevelDB uses and `node:zlib` lacks. Every table in use is checksummed when a
// store opens, so this code must be fast: it handles 16 bytes in each step, with 16 lookup tables (Kounavis and Berry,
// *Novel Table Lookup-Based Algorithms for High-Performance CRC Generation*, 2008).
const stepBytes = 16;

/** At `256 * n + byte`: what a byte adds to the checksum if `n` more bytes follow it. */
const tables = makeTables();

function makeTables(): Int32Array {
  const shares = new Int32Array(256 * stepBytes);
  for (let byte = 0; byte < 256; byte++) {
    let crc = byte;
    for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? (crc >>> 1) ^ 0x82f63b78 : crc >>> 1;
    shares[byte] = crc;
  }
  for (let at = 256; at < shares.length; at++) {
    const crc = shares[at - 256]!;
    shares[at] = (crc >>> 8) ^ shares[crc & 0xff]!;
  }
  return shares;
}

/** The contribution of a four-byte word to the checksum, if `following` more bytes come after it in the step. */
function shareOf(word: number, following: number): number {
  const start = 256 * following;
  return (
    tables[start + 768 + (word & 0xff)]! ^
    tables[start + 512 + ((word >>> 8) & 0xff)]! ^
    tables[start + 256 + ((word >>> 16) & 0xff)]! ^
    tables[start + (word >>> 24)]!
  );
}

/**
 * The running checksum of a range whose length is a multiple of `stepBytes`. The loop has a function of its own,
 * because code after it would make V8 discard the version that it optimizes during the first call.
 */
function crcOfSteps(words: DataView, from: number, to: number): number {
  let crc = -1;
  for (let at = from; at < to; at += stepBytes) {
    crc = shareOf(crc ^ words.getInt32(at, true), 12);
    crc ^= shareOf(words.getInt32(at + 4, true), 8);
    crc ^= shareOf(words.getInt32(at + 8, true), 4);
    crc ^= shareOf(words.getInt32(at + 12, true), 0);
  }
  return crc;
}

/**
 * The CRC-32C of `bytes[from, to)`, masked as LevelDB stores it: rotated, plus a constant. LevelDB masks checksums
 * because they may be embedded in data that is checksummed again.
 */
export function storedCrc32c(bytes: Uint8Array, from: number, to: number): number {
  const words = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const endOfSteps = to - ((to - from) % stepBytes);
  let crc = crcOfSteps(words, from, endOfSteps);
  for (let at = endOfSteps; at < to; at++) crc = tables[(crc ^ bytes[at]!) & 0xff]! ^ (crc >>> 8);
  crc = ~crc >>> 0;
  return (((crc >>> 15) | (crc << 17)) + 0xa282ead8) >>> 0;
}
