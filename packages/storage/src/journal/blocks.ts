// The format of a journal file, and the rule that tells a torn write from damage (`readFrames`). `journal.ts` describes
// the whole recovery.
import { randomBytes } from 'node:crypto';
import { crc32 } from 'node:zlib';
import { Damage } from '../files/damage.js';
import { numberOf, type JournalPosition } from './entry.js';

/**
 * The block size of a journal file. The header and every frame begin on a block boundary, so a torn write cannot damage
 * a block that an earlier write made durable. Each frame holds one entry:
 *
 * ```
 * block 0   header: magic (8 bytes), salt (8), number of the entry before the first one here (8), its checksum (4),
 *           CRC-32 of these (4), zeros
 * block 1…  frames: length of the content (4), CRC-32 of salt, length and content (4), content, zeros to the end of a block
 * ```
 *
 * Numbers are big-endian. A file is overwritten from its start again and again, and each such *use* has a new random
 * salt. So neither a frame left from an earlier use, nor a stored value that imitates a frame, has a valid checksum.
 * The header's fields fit into one sector, which a disk is assumed to write wholly or not at all, so they are not torn.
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
/** A frame's content begins with its entry number, which takes at most this many bytes. */
const NUMBER_BYTES = 8;

/** Holds the salt and the length together, because a second call to `crc32` costs more than copying them. */
const saltAndLength = Buffer.allocUnsafeSlow(SALT_BYTES + 4);

/**
 * One pass of writing through a journal file, from its header on. Each use overwrites the previous one, and has a new
 * random salt.
 */
export interface Use {
  readonly salt: Uint8Array;
  /** The last journal entry before this use. The first frame of the file continues from it. */
  readonly after: JournalPosition;
}

export function newUse(after: JournalPosition): Use {
  return { salt: randomBytes(SALT_BYTES), after };
}

/** Encodes the header of a journal file, padded with zeros to one block. */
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
  /** The encoded frame, padded with zeros to a whole number of blocks. */
  readonly bytes: Buffer;
  readonly checksum: number;
}

/**
 * Frames an entry with its length and a salted checksum. The frame is built in `memory` if it fits, and otherwise in a
 * new buffer.
 */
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
  // Search the rest of the file for a valid frame, which would prove damage. The rest holds data of earlier uses, in
  // which any four bytes may look like a huge length, so a checksum for every block would be slow. It is computed only
  // where the entry number could follow that of the broken frame.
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
