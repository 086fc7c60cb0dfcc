import { hash as digest } from 'node:crypto';
import { ByteWriter, compareNatural, type ByteReader, type NodeId } from '@synod/kernel';
import type { Ballot } from './ballot.js';

/**
 * A value that the server `owner` has appended to its local log. Each owner numbers its entries in `sequence`, from 1
 * and without gaps.
 */
export interface Entry<T> {
  readonly owner: NodeId;
  readonly sequence: number;
  readonly value: T;
}

/** Assigns a new disk and address to a server. Like an entry, it is decided by the block that carries it. */
export interface Change {
  readonly server: NodeId;
  /** The identity of its new disk: 16 hexadecimal digits. */
  readonly disk: string;
  /** Where its peers reach it from then on, `host:port`. */
  readonly address: string;
}

/**
 * The value chosen by the Paxos instance of one height. Its ballot is that of its *first* proposal and part of its
 * hash: a proposer that takes the block over never rewrites it, or two servers could commit the same entries under
 * two hashes. The ballot under which it is accepted is kept beside the block.
 */
export interface Block<T> {
  /** The block's position in the chain, counted from 1 without gaps. */
  readonly height: number;
  /** The hexadecimal SHA-256 of the preceding block, or the option `genesis` in block 1. */
  readonly previous: string;
  /** The ballot of its first proposal; `ballot.server` is the proposer. */
  readonly ballot: Ballot;
  /** The entries, sorted by owner in natural order and then by sequence. Only a block with a `change` may have none. */
  readonly entries: readonly Entry<T>[];
  /** Replaces a server from the next height on. */
  readonly change?: Change;
  /**
   * About when the block was first proposed, in Unix milliseconds. Never less than that of the block before. Blocks
   * have no time until `Application.mayDateBlocks` allows it.
   */
  readonly time?: number;
  /** Hexadecimal SHA-256 of all the above in canonical bytes. */
  readonly hash: string;
}

/** All of a block that its hash covers. */
export type BlockContent<T> = Omit<Block<T>, 'hash'>;

/** The canonical bytes of the values in a block. Equal values give equal bytes, on every node. */
export interface ValueCodec<T> {
  write(writer: ByteWriter, value: T): void;
  read(reader: ByteReader): T;
  /**
   * About how many bytes a value takes, which bounds what one message carries. Small values may count as 0, because the
   * number of entries is limited too. Default: the value is written to find out.
   */
  size?(value: T): number;
}

export function sizeOf<T>(value: T, codec: ValueCodec<T>): number {
  if (codec.size) return codec.size(value);
  const writer = new ByteWriter();
  codec.write(writer, value);
  return writer.length;
}

/** How many entries `sizeOfEntries` encodes, at most. */
const sampledEntries = 8;

/**
 * About how many bytes these entries take in a message. `ValueCodec.size` may leave out the short fields of a value, so
 * their size is taken from a few entries that are spread over the list.
 */
export function sizeOfEntries<T>(entries: readonly Entry<T>[], codec: ValueCodec<T>): number {
  if (entries.length === 0) return 0;
  const samples = Math.min(sampledEntries, entries.length);
  const writer = new ByteWriter();
  let sampledValueBytes = 0;
  for (let sample = 0; sample < samples; sample++) {
    const entry = entries[Math.floor((sample * entries.length) / samples)]!;
    writeEntry(writer, entry, codec);
    sampledValueBytes += sizeOf(entry.value, codec);
  }
  const extraPerEntry = (writer.length - sampledValueBytes) / samples;
  return entries.reduce((bytes, { value }) => bytes + sizeOf(value, codec) + extraPerEntry, 0);
}

/**
 * Caches the bytes that a block's hash covers. A block is usually stored twice, as accepted and as committed, and
 * encoding a hundred thousand entries takes longer than hashing them. Blocks are immutable.
 */
const contents = new WeakMap<Block<unknown>, Uint8Array>();

/** Makes a block and its hash. Sorts the entries. */
export function makeBlock<T>(content: BlockContent<T>, codec: ValueCodec<T>): Block<T> {
  const sorted = { ...content, entries: [...content.entries].sort(compareEntries) };
  const bytes = bytesOf(sorted, codec);
  return blockOf(sorted, bytes, hashOf(bytes));
}

/** Whether a block that arrived from elsewhere has the hash it claims. */
export function hasItsHash<T>(block: Block<T>, codec: ValueCodec<T>): boolean {
  if (!contents.has(block)) contents.set(block, bytesOf(block, codec));
  return hashOf(contents.get(block)!) === block.hash;
}

export function compareEntries(a: Entry<unknown>, b: Entry<unknown>): number {
  return a.owner === b.owner ? a.sequence - b.sequence : compareNatural(a.owner, b.owner);
}

export function writeBlock<T>(writer: ByteWriter, block: Block<T>, codec: ValueCodec<T>): void {
  const bytes = contents.get(block);
  if (bytes) writer.raw(bytes);
  else writeContent(writer, block, codec);
  writer.text(block.hash);
}

/**
 * Decodes a block. The block keeps a view of the reader's bytes for later hashing and writing, so the caller must not
 * modify them.
 */
export function readBlock<T>(reader: ByteReader, codec: ValueCodec<T>): Block<T> {
  const start = reader.at;
  const { time, change, height } = readStart(reader);
  const previous = reader.text();
  const ballot = readBallot(reader);
  const entries = readEntries(reader, codec);
  return blockOf({ height, previous, ballot, entries, change, time }, reader.since(start), reader.text());
}

export function writeBallot(writer: ByteWriter, ballot: Ballot): void {
  writer.number(ballot.round).text(ballot.server);
}

export function readBallot(reader: ByteReader): Ballot {
  return { round: reader.number(), server: reader.name() };
}

export function writeEntry<T>(writer: ByteWriter, entry: Entry<T>, codec: ValueCodec<T>): void {
  writer.text(entry.owner).number(entry.sequence);
  codec.write(writer, entry.value);
}

export function readEntry<T>(reader: ByteReader, codec: ValueCodec<T>): Entry<T> {
  return { owner: reader.name(), sequence: reader.number(), value: codec.read(reader) };
}

/** Writes the count, then each entry. */
export function writeEntries<T>(writer: ByteWriter, entries: readonly Entry<T>[], codec: ValueCodec<T>): void {
  writer.number(entries.length);
  for (const entry of entries) writeEntry(writer, entry, codec);
}

export function readEntries<T>(reader: ByteReader, codec: ValueCodec<T>): Entry<T>[] {
  const entries: Entry<T>[] = [];
  for (let left = reader.number(); left > 0; left--) entries.push(readEntry(reader, codec));
  return entries;
}

/**
 * Copies field by field: a spread with an added field gets a new hidden class in V8 each time, which slows its readers.
 */
function blockOf<T>(content: BlockContent<T>, bytes: Uint8Array, hash: string): Block<T> {
  const { height, previous, ballot, entries, change, time } = content;
  const plain =
    time === undefined
      ? { height, previous, ballot, entries, hash }
      : { height, previous, ballot, entries, time, hash };
  const block = change ? { ...plain, change } : plain;
  contents.set(block, bytes);
  return block;
}

function bytesOf<T>(content: BlockContent<T>, codec: ValueCodec<T>): Uint8Array {
  const writer = new ByteWriter(64 + content.entries.length * 64);
  writeContent(writer, content, codec);
  return writer.finish();
}

function hashOf(bytes: Uint8Array): string {
  return digest('sha256', bytes, 'hex');
}

/**
 * An encoded block starts with its height, which is never 0. A 0 in that place announces an optional part (a time or a
 * change), so blocks without such parts need no extra bytes. A change continues with its server's name. A time
 * continues with an empty string, which is not a valid name.
 */
const partFollows = 0;

/** Reads the optional parts and the height. */
function readStart(reader: ByteReader): Pick<Block<unknown>, 'time' | 'change' | 'height'> {
  let time: number | undefined;
  let change: Change | undefined;
  let height = reader.number();
  while (height === partFollows) {
    const server = reader.text();
    if (server === '') time = reader.number();
    else change = { server, disk: reader.text(), address: reader.text() };
    height = reader.number();
  }
  return { time, change, height };
}

function writeContent<T>(writer: ByteWriter, block: BlockContent<T>, codec: ValueCodec<T>): void {
  const { time, change } = block;
  if (time !== undefined) writer.number(partFollows).text('').number(time);
  if (change) writer.number(partFollows).text(change.server).text(change.disk).text(change.address);
  writer.number(block.height).text(block.previous);
  writeBallot(writer, block.ballot);
  writeEntries(writer, block.entries, codec);
}
