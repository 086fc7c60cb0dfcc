import { randomBytes } from 'node:crypto';
import { crc32 } from 'node:zlib';
import { Damage } from '../files/damage.js';
import { numberOf, type JournalPosition } from './entry.js';

/**
 * The bytes of a journal file. Everything begins at a multiple of a block, so that no write touches what an earlier one
 * made durable:
 *
 * ```
 * block 0   header: magic (8 bytes), salt (8), number of the entry before the first one here (8), its checksum (4),
 *           CRC-32 of these (4), zeros
 * block 1…  frames: length of the content (4), CRC-32 of salt, length and content (4), content, zeros to the end of a block
 * ```
 *
 * Numbers are big-endian. A file is used again and again from its beginning: each use has a salt of its own, so that no
 * frame of an earlier one passes for one of this, nor do bytes that a caller has stored. A header lies in one sector of a
 * disk, which is written wholly or not at all.
 */
export const BLOCK = 4096;

const MAGIC = Buffer.from('synodjrn', 'latin1');
const SALT_AT = MAGIC.length;
const SALT_BYTES = 8;
const NUMBER_AT = SALT_AT + SALT_BYTES;
const CHECKSUM_AT = NUMBER_AT + 8;
const HEADER_CRC_AT = CHECKSUM_AT + 4;
const HEADER_BYTES = HEADER_CRC_AT + 4;
/** The bytes before the content of a frame: its length and its checksum. */
const FRAME_HEAD = 8;
/** The most bytes of the entry number with which the content begins. */
const NUMBER_BYTES = 8;

/** Holds the salt and the length together, because a second call to `crc32` costs more than copying them. */
const saltAndLength = Buffer.allocUnsafeSlow(SALT_BYTES + 4);

/** One use of a journal file, from its beginning on. */
export interface Use {
  readonly salt: Uint8Array;
  /** The entry that the first one here follows. */
  readonly after: JournalPosition;
}

export function newUse(after: JournalPosition): Use {
  return { salt: randomBytes(SALT_BYTES), after };
}

/** Returns one whole block. */
export function encodeHeader({ salt, after }: Use): Buffer {
  const header = Buffer.alloc(BLOCK);
  MAGIC.copy(header);
  header.set(salt, SALT_AT);
  header.writeBigUInt64BE(BigInt(after.number), NUMBER_AT);
  header.writeUInt32BE(after.checksum, CHECKSUM_AT);
  header.writeUInt32BE(crc32(header.subarray(0, HEADER_CRC_AT)), HEADER_CRC_AT);
  return header;
}

/** Throws `Damage` if the header is missing or damaged. */
export function decodeHeader(file: Buffer): Use {
  if (file.length < BLOCK) throw new Damage(`has ${file.length} bytes, too few for a header`);
  if (
    !MAGIC.equals(file.subarray(0, SALT_AT)) ||
    file.readUInt32BE(HEADER_CRC_AT) !== crc32(file.subarray(0, HEADER_CRC_AT)) ||
    file.subarray(HEADER_BYTES, BLOCK).some((byte) => byte !== 0)
  ) {
    throw new Damage('its header is damaged');
  }
  return {
    salt: Buffer.from(file.subarray(SALT_AT, NUMBER_AT)),
    after: { number: Number(file.readBigUInt64BE(NUMBER_AT)), checksum: file.readUInt32BE(CHECKSUM_AT) },
  };
}

export interface Frame {
  /** Whole blocks. */
  readonly bytes: Buffer;
  readonly checksum: number;
}

/** `memory`: where the frame is made if it fits there. */
export function encodeFrame({ salt }: Use, content: Uint8Array, memory?: Buffer): Frame {
  const length = wholeBlocks(FRAME_HEAD + content.length);
  const bytes = memory && length <= memory.length ? memory.subarray(0, length) : Buffer.allocUnsafe(length);
  bytes.writeUInt32BE(content.length, 0);
  const checksum = crc32(content, checksumBefore(salt, bytes));
  bytes.writeUInt32BE(checksum, 4);
  bytes.set(content, FRAME_HEAD);
  bytes.fill(0, FRAME_HEAD + content.length);
  return { bytes, checksum };
}

export interface ReadFrame {
  readonly content: Uint8Array;
  readonly checksum: number;
}

/**
 * Reads all frames of the current use. A broken last frame may be a torn write, which was never acknowledged. Throws
 * `Damage` if a valid frame follows a broken one: only one write is in flight at a time, so the broken one was once
 * complete.
 */
export function readFrames(file: Buffer, use: Use): ReadFrame[] {
  const frames: ReadFrame[] = [];
  let at = BLOCK;
  for (let frame = frameAt(file, at, use); frame; frame = frameAt(file, at, use)) {
    frames.push(frame);
    at += wholeBlocks(FRAME_HEAD + frame.content.length);
  }
  // The rest of the file holds data of earlier uses, in which any four bytes may look like a length. The entry number
  // rules most blocks out at once, while a checksum would read that many bytes for each block.
  const broken = use.after.number + frames.length + 1;
  for (let later = at + BLOCK; later < file.length; later += BLOCK) {
    const number = numberOf(file.subarray(later + FRAME_HEAD, later + FRAME_HEAD + NUMBER_BYTES)) ?? 0;
    const canFollow = number > broken && number <= broken + (later - at) / BLOCK;
    if (!canFollow || !frameAt(file, later, use)) continue;
    throw new Damage(`the entry at byte ${at} is incomplete, but another follows at byte ${later}`);
  }
  return frames;
}

/** Returns undefined if no complete frame begins at `at`. */
function frameAt(file: Buffer, at: number, { salt }: Use): ReadFrame | undefined {
  if (at + FRAME_HEAD > file.length) return undefined;
  const length = file.readUInt32BE(at);
  const start = at + FRAME_HEAD;
  if (length === 0 || start + length > file.length) return undefined;
  const content = file.subarray(start, start + length);
  const checksum = file.readUInt32BE(at + 4);
  const before = checksumBefore(salt, file.subarray(at, at + 4));
  return crc32(content, before) === checksum ? { content, checksum } : undefined;
}

/** The checksum of the salt and of the length, which is the first four bytes of `frame`. */
function checksumBefore(salt: Uint8Array, frame: Buffer): number {
  for (let i = 0; i < SALT_BYTES; i++) saltAndLength[i] = salt[i]!;
  saltAndLength.writeUInt32BE(frame.readUInt32BE(0), SALT_BYTES);
  return crc32(saltAndLength);
}

function wholeBlocks(bytes: number): number {
  return Math.ceil(bytes / BLOCK) * BLOCK;
}
