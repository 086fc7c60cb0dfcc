import { Fifo, invariant, SynodError, type NodeId, type Time } from '@synod/kernel';
import { sizeOf, type Entry, type ValueCodec } from '../block.js';
import type { Limits, PaxosEffects } from '../options.js';
import { StoredLog } from './stored-log.js';

/**
 * What this server has executed and no block holds yet, in order of sequence: blocks hold the entries of an owner without
 * gaps, and so does what is left. In memory rest the values alone, as the application holds them too.
 */
export class LocalLog<T> {
  readonly owner: NodeId;
  readonly #values = new Fifo<T>();
  readonly #stored = new StoredLog<T>();
  readonly #codec: ValueCodec<T>;
  #last = 0;

  constructor(self: NodeId, codec: ValueCodec<T>) {
    this.owner = self;
    this.#codec = codec;
  }

  /** What is left of the run that began with the sequence `first`. Runs arrive in order. */
  recover(first: number, entries: readonly Entry<T>[]): void {
    this.#stored.recover(first);
    for (const { sequence, value } of entries) {
      const follows = this.length === 0 || sequence === this.#last + 1;
      invariant(follows, () => `entry ${sequence} follows ${this.#last} in the log`);
      this.#last = sequence;
      this.#values.push(value);
    }
  }

  /** Sequences are never used twice: what is committed counts even when the log is empty. */
  recoverCommitted(sequence: number): void {
    this.#last = Math.max(this.#last, sequence);
  }

  get length(): number {
    return this.#values.length;
  }

  /** The highest sequence that has been used. */
  get lastSequence(): number {
    return this.#last;
  }

  entries(): Iterable<Entry<T>> {
    return this.after(0);
  }

  /** The entries after one sequence. */
  *after(sequence: number): Iterable<Entry<T>> {
    for (let next = Math.max(this.#first, sequence + 1); next <= this.#last; next++) yield this.#entry(next);
  }

  has(sequence: number): boolean {
    return sequence >= this.#first && sequence <= this.#last;
  }

  /** The value under a sequence; undefined if the log does not hold that. */
  value(sequence: number): T | undefined {
    return this.#values.at(sequence - this.#first);
  }

  append(value: T, effects: PaxosEffects<T>, now: Time): Entry<T> {
    const entry = { owner: this.owner, sequence: ++this.#last, value };
    this.#values.push(value);
    this.#stored.append(entry, sizeOf(value, this.#codec), effects, now);
    return entry;
  }

  /** The oldest entries that one message may carry, and whether there are more. */
  page({ gatherEntries, messageBytes }: Pick<Limits, 'gatherEntries' | 'messageBytes'>): {
    log: readonly Entry<T>[];
    more: boolean;
  } {
    const log: Entry<T>[] = [];
    const most = Math.min(gatherEntries, this.length);
    for (let bytes = 0; log.length < most;) {
      const entry = this.#entry(this.#first + log.length);
      bytes += sizeOf(entry.value, this.#codec);
      if (log.length > 0 && bytes > messageBytes) break;
      log.push(entry);
    }
    return { log, more: log.length < this.length };
  }

  /** A block holds entries of a disk that this one replaced: their numbers are used. */
  passOver(committed: readonly Entry<T>[]): void {
    for (const { owner, sequence } of committed) if (owner === this.owner) this.recoverCommitted(sequence);
  }

  /**
   * Removes exactly the entries that the chain holds up to a sequence, and returns them; later ones stay. Throws
   * `SynodError` `disk_cut` if the log ends before.
   */
  removeUpTo(sequence: number, effects: PaxosEffects<T>): readonly Entry<T>[] {
    if (sequence > this.#last) {
      throw lost(`the chain holds entry ${sequence} of ${this.owner}, its log ends at ${this.#last}`);
    }
    const committed: Entry<T>[] = [];
    for (const entry of this.entries()) {
      if (entry.sequence > sequence) break;
      committed.push(entry);
    }
    this.remove(committed, effects);
    return committed;
  }

  /**
   * Removes exactly the own entries that a committed block holds; later ones stay. Throws `SynodError` `disk_cut` if the
   * log does not hold one.
   */
  remove(committed: readonly Entry<T>[], effects: PaxosEffects<T>): void {
    const { length } = this;
    for (const { owner, sequence } of committed) {
      if (owner !== this.owner) continue;
      const isFirst = this.length > 0 && sequence === this.#first;
      if (!isFirst) throw lost(`a block holds entry ${sequence} of ${owner}, its log does not`);
      this.#values.shift();
    }
    if (this.length < length) this.#stored.removeBelow(this.#first, this.entries(), effects);
  }

  get #first(): number {
    return this.#last - this.length + 1;
  }

  #entry(sequence: number): Entry<T> {
    return { owner: this.owner, sequence, value: this.value(sequence)! };
  }
}

/** An entry is sent only once it is durable, so if the chain has it and the log does not, the disk has lost it. */
function lost(evidence: string): SynodError {
  return new SynodError('disk_cut', `${evidence}: this disk has lost acknowledged writes`);
}
