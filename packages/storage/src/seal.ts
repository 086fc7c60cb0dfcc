import { crc32 } from 'node:zlib';
import { SynodError } from '@synod/kernel';

const CHECKSUM_BYTES = 4;

/**
 * Prefixes a value with a big-endian CRC-32 of its LevelDB key and its content. LevelDB 1.20, as classic-level uses it,
 * does not verify the blocks that it reads, and would return damaged bytes as a value. Including the key also detects a
 * value that turns up under the wrong key.
 */
export function seal(key: string, content: Uint8Array): Uint8Array {
  const sealed = Buffer.allocUnsafe(CHECKSUM_BYTES + content.length);
  sealed.writeUInt32BE(checksum(key, content), 0);
  sealed.set(content, CHECKSUM_BYTES);
  return sealed;
}

/**
 * Verifies a sealed value, and returns its content as a view. Throws `SynodError` `corrupt`, naming `key`, if the
 * checksum does not match.
 */
export function unseal(key: string, sealed: Uint8Array): Uint8Array {
  const content = sealed.subarray(CHECKSUM_BYTES);
  if (sealed.length < CHECKSUM_BYTES || checksumOf(sealed) !== checksum(key, content)) {
    throw new SynodError('corrupt', `stored bytes of ${key} do not match their checksum`);
  }
  return content;
}

/** Reads the big-endian checksum in the first four bytes of a sealed value. */
function checksumOf(sealed: Uint8Array): number {
  return ((sealed[0]! << 24) | (sealed[1]! << 16) | (sealed[2]! << 8) | sealed[3]!) >>> 0;
}

/**
 * The CRC-32 of key and content. Empty content is skipped, because Node's `crc32` ignores its initial value and returns
 * 0 for a view without memory.
 */
function checksum(key: string, content: Uint8Array): number {
  const ofKey = crc32(key);
  return content.length === 0 ? ofKey : crc32(content, ofKey);
}
