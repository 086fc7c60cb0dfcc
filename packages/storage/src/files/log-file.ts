import { storedCrc32c } from './crc32c.js';
import { Damage } from './damage.js';

/**
 * LevelDB's log format (doc/log_format.md), of its logs and manifests alike: blocks of 32 KiB, each a sequence of
 * fragments that never span two blocks: checksum (4 bytes), length (2), type (1), content. A record is one FULL
 * fragment, or FIRST, MIDDLE…, LAST. Less than a header's room at the end of a block stays empty.
 */
const BLOCK = 32_768;
const HEADER = 7;
const FULL = 1;
const FIRST = 2;
const LAST = 4;

export interface LogFile {
  readonly records: readonly Uint8Array[];
  /** The offset of the broken record at which reading stopped, as after a torn write. Undefined if there is none. */
  readonly tornAt: number | undefined;
}

/**
 * Reads the records of a LevelDB log or manifest. A broken last record counts as a torn write. Throws `Damage` if it
 * finds a valid record after a broken one (see `recordFrom`), because the broken one must then have been complete once.
 */
export function readLogFile(bytes: Uint8Array): LogFile {
  const records: Uint8Array[] = [];
  let fragments: Uint8Array[] = [];
  let at = 0;
  let recordAt = 0;
  const torn = (resumesAt: number | undefined): LogFile => {
    if (resumesAt === undefined) return { records, tornAt: recordAt };
    throw new Damage(`the record at byte ${recordAt} is incomplete, but another follows at byte ${resumesAt}`);
  };
  while ((at = headerFrom(at)) < bytes.length) {
    if (fragments.length === 0) recordAt = at;
    const end = endOfFragment(bytes, at);
    if (end === undefined) return torn(recordFrom(bytes, at));
    const begins = bytes[at + 6]! <= FIRST;
    if (begins && fragments.length > 0) return torn(at);
    if (!begins && fragments.length === 0) return torn(recordFrom(bytes, end));
    fragments.push(bytes.subarray(at + HEADER, end));
    if (bytes[at + 6] === FULL || bytes[at + 6] === LAST) {
      records.push(fragments.length === 1 ? fragments[0]! : Buffer.concat(fragments));
      fragments = [];
    }
    at = end;
  }
  if (fragments.length > 0) return torn(undefined);
  return { records, tornAt: undefined };
}

/**
 * The offset of a record with an intact first fragment at any place behind `from`. Unlike `recordFrom`, this also finds
 * one behind a destroyed header. It suits only a manifest, which holds no stored values.
 */
export function anyRecordBehind(bytes: Uint8Array, from: number): number | undefined {
  for (let at = from + 1; at + HEADER <= bytes.length; at++) {
    if (bytes[at + 6]! <= FIRST && endOfFragment(bytes, at) !== undefined) return at;
  }
  return undefined;
}

/**
 * The offset of the next fragment header: `at` itself, or the start of the next block if this block has no room for a
 * header.
 */
function headerFrom(at: number): number {
  const room = BLOCK - (at % BLOCK);
  return room < HEADER ? at + room : at;
}

/** The end offset of the fragment at `at`, or undefined if its length, type or checksum is invalid. */
function endOfFragment(bytes: Uint8Array, at: number): number | undefined {
  const end = statedEnd(bytes, at);
  return end !== undefined && isType(bytes[at + 6]) && checksumAt(bytes, at) === storedCrc32c(bytes, at + 6, end)
    ? end
    : undefined;
}

/** Where the fragment ends according to its header. Undefined if that is outside its block or the file. */
function statedEnd(bytes: Uint8Array, at: number): number | undefined {
  const end = at + HEADER + (bytes[at + 4]! | (bytes[at + 5]! << 8));
  return end <= endOfBlock(bytes, at) ? end : undefined;
}

function endOfBlock(bytes: Uint8Array, at: number): number {
  return Math.min(bytes.length, at - (at % BLOCK) + BLOCK);
}

function checksumAt(bytes: Uint8Array, at: number): number {
  return new DataView(bytes.buffer, bytes.byteOffset + at).getUint32(0, true);
}

function isType(type: number | undefined): boolean {
  return type !== undefined && type >= FULL && type <= LAST;
}

/**
 * Where the next record with an intact first fragment begins, from the fragment at `from` on. It looks only where
 * LevelDB has put a header: at the start of a block and at the end of a fragment. Any other place may be inside a
 * stored value, which can hold any bytes.
 *
 * Records behind a destroyed header in the same block are not found. In a log, LevelDB drops those too, so the store is
 * left at an earlier checkpoint, which the journal either continues or exposes as damage (journal/chain.ts).
 */
function recordFrom(bytes: Uint8Array, from: number): number | undefined {
  for (let at = from; (at = headerFrom(at)) + HEADER <= bytes.length;) {
    const end = endOfFragment(bytes, at);
    if (end !== undefined && bytes[at + 6]! <= FIRST) return at;
    at = end ?? endOfBrokenFragment(bytes, at) ?? endOfBlock(bytes, at);
  }
  return undefined;
}

/** Where a fragment that is not whole ends, if enough of its header is left to know. */
function endOfBrokenFragment(bytes: Uint8Array, at: number): number | undefined {
  const checksum = checksumAt(bytes, at);
  // A checksum of zero suggests a sector that was never written. Part of the length may be in that sector, so it is not
  // trusted.
  if (checksum === 0) return undefined;
  const type = bytes[at + 6];
  const stated = statedEnd(bytes, at);
  if (type === FULL || type === LAST) {
    // If only the length is damaged, the checksum matches at the fragment's true end, so search for that. A crafted
    // value in a checkpoint cannot fake such a match, because that record ends with a salted checksum of the journal,
    // which is unpredictable.
    for (let end = at + HEADER; end + HEADER <= endOfBlock(bytes, at); end++) {
      if (endOfFragment(bytes, end) !== undefined && storedCrc32c(bytes, at + 6, end) === checksum) return end;
    }
    return stated;
  }
  if (stated === undefined) return undefined;
  // FIRST and MIDDLE fragments reach to the end of their block. So the stated end is used only if the checksum shows
  // that this was a FULL or LAST fragment whose type byte is damaged.
  const fragment = Uint8Array.from(bytes.subarray(at + 6, stated));
  const fits = (original: number): boolean =>
    storedCrc32c(fragment.fill(original, 0, 1), 0, fragment.length) === checksum;
  return fits(FULL) || fits(LAST) ? stated : undefined;
}
