import { invariant, type NodeId, type RecordReader } from '@synod/kernel';
import { hasItsHash, sizeOf, type Block, type ValueCodec } from '../block.js';
import type { Snapshot } from '../messages.js';
import type { PageLimits, PaxosEffects } from '../options.js';
import { paxosKeys, type PaxosRecord } from '../encoding/records.js';
import { assertNoFork } from '../fork.js';

/**
 * The heights `from` to `to`, inclusive, that remain to be filled in after a snapshot. `hash` is that of block `to`. A
 * second snapshot extends the range, which may then include blocks that are stored.
 */
export interface MissingBlocks {
  readonly from: number;
  readonly to: number;
  readonly hash: string;
}

/**
 * The committed chain of one server. Its head is kept in memory, and its blocks in storage, from which they are never
 * deleted. A snapshot leaves a gap of skipped blocks. The gap is filled from the top down, so that each block can be
 * checked against the hash that its successor names.
 */
export class Chain<T> {
  readonly #codec: ValueCodec<T>;
  readonly #reader: RecordReader<PaxosRecord<T>>;
  readonly #sequences = new Map<NodeId, number>();
  readonly #genesis: string;
  #height = 0;
  #hash: string;
  #time: number | undefined;
  #missing: MissingBlocks | undefined;

  constructor(genesis: string, codec: ValueCodec<T>, reader: RecordReader<PaxosRecord<T>>) {
    this.#genesis = genesis;
    this.#hash = genesis;
    this.#codec = codec;
    this.#reader = reader;
  }

  recoverHead(height: number, hash: string, time?: number): void {
    this.#height = height;
    this.#hash = hash;
    this.#time = time;
  }

  recoverOwner(owner: NodeId, sequence: number): void {
    this.#sequences.set(owner, sequence);
  }

  recoverMissing({ from, to, hash }: MissingBlocks): void {
    this.#missing = { from, to, hash };
  }

  /** Committed height; 0 before the first block. */
  get height(): number {
    return this.#height;
  }

  /** Hash of the block at `height`, or of the genesis. */
  get hash(): string {
    return this.#hash;
  }

  /** The time of the block at `height`, if it has one. */
  get time(): number | undefined {
    return this.#time;
  }

  /** The sequence number of the last committed entry of the server `owner`; 0 if there is none. */
  committedSequence(owner: NodeId): number {
    return this.#sequences.get(owner) ?? 0;
  }

  /** The sequence number of each server's last committed entry. */
  get sequences(): readonly (readonly [NodeId, number])[] {
    return [...this.#sequences];
  }

  /** The total number of entries in the chain. */
  get entries(): number {
    let entries = 0;
    for (const sequence of this.#sequences.values()) entries += sequence;
    return entries;
  }

  /** The blocks that this server has skipped with a snapshot, and has not filled in yet. */
  get missing(): MissingBlocks | undefined {
    return this.#missing;
  }

  /**
   * Whether `block` can be appended: it has the next height, names this chain's last hash, and matches its own hash.
   */
  fits(block: Block<T>): boolean {
    return block.height === this.#height + 1 && block.previous === this.#hash && hasItsHash(block, this.#codec);
  }

  append(block: Block<T>, effects: PaxosEffects<T>): void {
    invariant(block.height === this.#height + 1, () => `block ${block.height} does not follow height ${this.#height}`);
    assertNoFork(
      block.previous === this.#hash,
      () =>
        `block ${block.height} does not continue this chain: its predecessor is ${block.previous}, ours ${this.#hash}`,
    );
    effects.put(paxosKeys.block(block.height), { kind: 'block', block });
    this.#moveTo(block, this.#advance(block), effects);
  }

  /** Moves the head to that of a peer's snapshot, and records the skipped blocks as missing. */
  skipTo(head: Pick<Snapshot, 'height' | 'hash' | 'time' | 'sequences'>, effects: PaxosEffects<T>): void {
    const from = this.#missing?.from ?? this.#height + 1;
    for (const [owner, sequence] of this.#sequences) {
      const then = head.sequences.find(([other]) => other === owner)?.[1] ?? 0;
      assertNoFork(
        then >= sequence,
        () => `a snapshot of height ${head.height} holds ${then} entries of ${owner}, we ${sequence}`,
      );
    }
    this.#moveTo(head, head.sequences, effects);
    this.#setMissing({ from, to: head.height, hash: head.hash }, effects);
  }

  /**
   * Stores missing blocks, given from the highest downwards, and returns how many it stored. It stops at the first
   * block that does not have the hash which the block above it names.
   */
  fill(blocks: readonly Block<T>[], effects: PaxosEffects<T>): number {
    let missing = this.#missing;
    let filled = 0;
    for (const block of blocks) {
      if (missing?.to !== block.height || missing.hash !== block.hash || !hasItsHash(block, this.#codec)) break;
      effects.put(paxosKeys.block(block.height), { kind: 'block', block });
      const overtaken = paxosKeys.overtaken(block.height);
      if (this.#reader.get(overtaken)) effects.put(overtaken, undefined);
      if (block.height === missing.from) this.#mustContinue(block);
      missing = block.height > missing.from ? { ...missing, to: block.height - 1, hash: block.previous } : undefined;
      filled++;
    }
    if (filled > 0) this.#setMissing(missing, effects);
    return filled;
  }

  /**
   * Committed blocks from a height on, up to the first that is missing: as many as one message may carry, at least one
   * if there is one.
   */
  page(from: number, limits: PageLimits, count = Number.POSITIVE_INFINITY): readonly Block<T>[] {
    const first = Math.max(from, 1);
    const last = this.#missing && first <= this.#missing.to ? this.#missing.from - 1 : this.#height;
    return this.#page(limits, (i) => (first + i <= last && i < count ? this.#block(first + i) : undefined));
  }

  /**
   * Returns a page of blocks from a height downwards. In place of a missing block it may hold one that this server has
   * only accepted, so the recipient must check the hashes, as `fill` does.
   */
  pageDown(from: number, limits: PageLimits): readonly Block<T>[] {
    return this.#page(limits, (i) => {
      const block = this.#reader.get(paxosKeys.block(from - i)) ?? this.#reader.get(paxosKeys.overtaken(from - i));
      return block?.kind === 'block' || block?.kind === 'accepted' ? block.block : undefined;
    });
  }

  /**
   * Collects `at(0)`, `at(1)` and so on, until one is undefined or the page is full. The first block is included
   * whatever its size.
   */
  #page({ pageEntries, messageBytes }: PageLimits, at: (i: number) => Block<T> | undefined): Block<T>[] {
    const blocks: Block<T>[] = [];
    let entries = 0;
    let bytes = 0;
    for (let block = at(0); block; block = at(blocks.length)) {
      entries += block.entries.length;
      for (const { value } of block.entries) bytes += sizeOf(value, this.#codec);
      if (blocks.length > 0 && (entries > pageEntries || bytes > messageBytes)) break;
      blocks.push(block);
    }
    return blocks;
  }

  #block(height: number): Block<T> {
    const record = this.#reader.get(paxosKeys.block(height));
    invariant(record?.kind === 'block', `block ${height} of ${this.#height} is missing in storage`);
    return record.block;
  }

  #moveTo(
    { height, hash, time }: Pick<Snapshot, 'height' | 'hash' | 'time'>,
    sequences: Iterable<readonly [NodeId, number]>,
    effects: PaxosEffects<T>,
  ): void {
    invariant(height > this.#height, 'the committed height only rises');
    this.#height = height;
    this.#hash = hash;
    this.#time = time;
    effects.put(paxosKeys.head, { kind: 'head', height, hash, ...(time !== undefined && { time }) });
    for (const [owner, sequence] of sequences) {
      this.#sequences.set(owner, sequence);
      effects.put(paxosKeys.owner(owner), { kind: 'owner', sequence });
    }
  }

  #setMissing(missing: MissingBlocks | undefined, effects: PaxosEffects<T>): void {
    this.#missing = missing;
    effects.put(paxosKeys.missing, missing && { kind: 'missing', ...missing });
  }

  /**
   * Asserts that the lowest missing block links to the block below the gap. If it does not, the snapshot came from a
   * different chain.
   */
  #mustContinue(block: Block<T>): void {
    const own = block.height === 1 ? this.#genesis : this.#block(block.height - 1).hash;
    assertNoFork(
      block.previous === own,
      () => `block ${block.height} does not continue this chain: its predecessor is ${block.previous}, ours ${own}`,
    );
  }

  /**
   * Returns the last sequence number of each server that has entries in the block. Asserts that each server's entries
   * continue its committed ones without a gap.
   */
  #advance(block: Block<T>): Map<NodeId, number> {
    const moved = new Map<NodeId, number>();
    for (const { owner, sequence } of block.entries) {
      const before = moved.get(owner) ?? this.committedSequence(owner);
      invariant(
        sequence === before + 1,
        () => `block ${block.height} holds ${owner}'s entry ${sequence} after ${before}`,
      );
      moved.set(owner, sequence);
    }
    return moved;
  }
}
