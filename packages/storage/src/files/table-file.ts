import { storedCrc32c } from './crc32c.js';
import { Cursor } from './cursor.js';
import { Damage } from './damage.js';
import { unsnappy } from './snappy.js';

/**
 * LevelDB's table format (doc/table_format.md): data blocks, a filter, a metaindex that names the filter, an index
 * that names the data blocks, a footer that names those two. Every block is followed by its compression (1 byte) and
 * the checksum of both (4).
 */
const FOOTER = 48;
const MAGIC = 0xdb4775248b80fb57n;
const TRAILER = 5;
const SNAPPY = 1;

/** In a data block, the key ends with its sequence number and type. */
type TableFileEntry = readonly [key: Buffer, value: Uint8Array];

interface BlockHandle {
  readonly offset: number;
  /** The block's size in bytes, without the compression type and checksum that follow it. */
  readonly size: number;
}

/**
 * Verifies the checksum of every block of a table, which LevelDB 1.20 does not do with classic-level's settings. Throws
 * `Damage` unless all blocks are intact, and cover the file without gaps from its first byte to its footer.
 */
export function checkTable(bytes: Uint8Array): void {
  const { footerAt, metaindex, index } = footerOf(bytes);
  const blocks = [...handlesIn(bytes, index), ...handlesIn(bytes, metaindex)];
  let end = 0;
  for (const handle of blocks) {
    if (handle.offset !== end) throw new Damage(`no block begins at byte ${end}`);
    checkBlock(bytes, handle);
    end += handle.size + TRAILER;
  }
  if (metaindex.offset !== end || index.offset !== end + metaindex.size + TRAILER) {
    throw new Damage(`no block begins at byte ${end}`);
  }
  if (index.offset + index.size + TRAILER !== footerAt) throw new Damage('the index does not end at the footer');
}

/** The entries of a table that `checkTable` has passed, in their order. */
export function* readTableFile(bytes: Uint8Array): Generator<TableFileEntry> {
  for (const block of handlesIn(bytes, footerOf(bytes).index)) yield* entriesOf(bytes, block);
}

function footerOf(bytes: Uint8Array): { footerAt: number; metaindex: BlockHandle; index: BlockHandle } {
  const footerAt = bytes.length - FOOTER;
  if (footerAt < 0 || new DataView(bytes.buffer, bytes.byteOffset).getBigUint64(footerAt + 40, true) !== MAGIC) {
    throw new Damage('has no valid table footer');
  }
  const footer = new Cursor(bytes.subarray(footerAt));
  const metaindex = handleAt(footer);
  const index = handleAt(footer);
  return { footerAt, metaindex, index };
}

function handleAt(cursor: Cursor): BlockHandle {
  return { offset: cursor.varint(), size: cursor.varint() };
}

function checkBlock(bytes: Uint8Array, { offset, size }: BlockHandle): void {
  const end = offset + size + 1;
  if (end + 4 > bytes.length) throw new Damage(`the block at byte ${offset} extends past the end of the file`);
  const stored = new DataView(bytes.buffer, bytes.byteOffset + end).getUint32(0, true);
  if (storedCrc32c(bytes, offset, end) !== stored) {
    throw new Damage(`the block at byte ${offset} does not match its checksum`);
  }
}

/** Verifies an index or metaindex block, and returns the offset and size of each block that it lists. */
function handlesIn(bytes: Uint8Array, handle: BlockHandle): BlockHandle[] {
  checkBlock(bytes, handle);
  return Array.from(entriesOf(bytes, handle), ([, value]) => handleAt(new Cursor(value)));
}

/**
 * Decodes the entries of a block. Each has three lengths: of the prefix that its key shares with the previous key, of
 * the rest of the key, and of the value. The rest of the key and the value follow.
 */
function* entriesOf(bytes: Uint8Array, { offset, size }: BlockHandle): Generator<TableFileEntry> {
  const stored = bytes.subarray(offset, offset + size);
  const block = bytes[offset + size] === SNAPPY ? unsnappy(stored) : stored;
  const restarts = new DataView(block.buffer, block.byteOffset).getUint32(block.length - 4, true);
  const entries = new Cursor(block.subarray(0, block.length - 4 * (restarts + 1)));
  let previous: Uint8Array = new Uint8Array();
  while (!entries.atEnd) {
    const shared = entries.varint();
    const unshared = entries.varint();
    const valueLength = entries.varint();
    const key = Buffer.allocUnsafe(shared + unshared);
    key.set(previous.subarray(0, shared));
    key.set(entries.take(unshared), shared);
    yield [key, entries.take(valueLength)];
    previous = key;
  }
}
