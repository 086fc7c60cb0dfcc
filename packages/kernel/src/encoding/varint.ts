/** The highest number that V8 keeps as an integer on every platform: above it each takes memory of its own. */
const highestSmall = 2 ** 30 - 1;

/** Whether it is a whole number from 0 to 127, as lengths and kinds are: its own varint. */
export function isOneByte(value: number): boolean {
  return (value & 0x7f) === value;
}

/**
 * Writes a whole number from 0 to 2^53-1 as LEB128: seven bits a byte, the lowest first; all bytes but the last have the highest bit set.
 * There must be room for eight. Returns where it ends.
 */
export function writeVarint(bytes: Uint8Array, at: number, value: number): number {
  let end = at;
  let large = value;
  for (; large > highestSmall; large = Math.floor(large / 128)) bytes[end++] = (large & 0x7f) | 0x80;
  let rest = large | 0;
  for (; rest > 0x7f; rest >>= 7) bytes[end++] = (rest & 0x7f) | 0x80;
  bytes[end] = rest;
  return end + 1;
}
