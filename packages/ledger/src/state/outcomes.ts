import { keyPart, type Effects, type RecordReader } from '@synod/kernel';
import type { LedgerProtocol } from '../protocol.js';
import type { LedgerRecord, Outcome, OutcomeRecord } from '../encoding/records.js';
import type { AccountId } from '../transfer.js';

/**
 * How many consecutive ids share one record (a bucket), and the most outcomes that a bucket holds. Adding an outcome
 * rewrites the whole bucket.
 */
const bucketSize = 25;
/** The cache is cleared at the start of a step if it holds more records than this. */
const mostRecent = 256;

/**
 * Stores the outcome of every transfer that this server has executed or rejected. Outcomes are never deleted, because a
 * repeated transfer whose id was forgotten would be paid twice.
 *
 * A key costs the store much more than an outcome does, so consecutive ids share one record, called a bucket
 * (docs/internals/ledger-paxos.md#transfers). A bucket can overflow if several accounts use the same ids. Each further
 * outcome then gets a key of its own.
 */
export class Outcomes {
  readonly #reader: RecordReader<LedgerRecord>;
  /** Cached records by key; null if there is none. Unlike the reader, it includes the current step's writes. */
  #recent = new Map<string, OutcomeRecord | null>();

  constructor(reader: RecordReader<LedgerRecord>) {
    this.#reader = reader;
  }

  /**
   * Clears the cache if it has grown too large. Call this only when a step begins: later in the step, the cache may
   * hold writes that the reader does not show yet.
   */
  begin(): void {
    if (this.#recent.size > mostRecent) this.#recent = new Map();
  }

  find(account: AccountId, id: string): Outcome | undefined {
    const bucket = this.#read(bucketKey(id));
    for (let outcome = bucket; outcome; outcome = outcome.earlier) {
      if (outcome.transfer.from === account && outcome.transfer.id === id) return outcome;
    }
    return isFull(bucket) ? this.#read(overflowKey(account, id)) : undefined;
  }

  /** Stores the outcome of a transfer that has none yet. */
  add(outcome: Outcome, effects: Effects<LedgerProtocol>): Outcome {
    const { from, id } = outcome.transfer;
    const key = bucketKey(id);
    const bucket = this.#read(key);
    if (isFull(bucket)) this.#put(overflowKey(from, id), outcome, undefined, effects);
    else this.#put(key, outcome, bucket, effects);
    return outcome;
  }

  #put(key: string, outcome: Outcome, earlier: OutcomeRecord | undefined, effects: Effects<LedgerProtocol>): void {
    const { transfer, status, sequence, reason } = outcome;
    const record: OutcomeRecord = { kind: 'outcome', transfer, status, sequence, reason, earlier };
    this.#recent.set(key, record);
    effects.put(key, record);
  }

  #read(key: string): OutcomeRecord | undefined {
    let record = this.#recent.get(key);
    if (record === undefined) {
      const stored = this.#reader.get(key);
      this.#recent.set(key, (record = stored?.kind === 'outcome' ? stored : null));
    }
    return record ?? undefined;
  }
}

function isFull(bucket: OutcomeRecord | undefined): boolean {
  let size = 0;
  for (let outcome = bucket; outcome; outcome = outcome.earlier) size++;
  return size >= bucketSize;
}

/**
 * The last key that `bucketKey` built for a numbered id. Consecutive ids reuse the string, so that map lookups need not
 * hash it again.
 */
let last = { stem: '', part: -1, key: '' };

/**
 * Returns the key of the bucket for a transfer id. Ids that end in two digits share buckets: `c-175` to `c-199` have
 * one. These keys lie outside the range that is loaded at the start. They begin with the id's length, so that ids which
 * count up are written nearly in key order, and LevelDB has little to sort.
 */
function bucketKey(id: string): string {
  const count = 10 * digitAt(id, id.length - 2) + digitAt(id, id.length - 1);
  if (Number.isNaN(count)) return `outcome/${id.length}/${keyPart(id)}`;
  const stem = id.slice(0, -2);
  const part = Math.floor(count / bucketSize);
  if (part !== last.part || stem !== last.stem) {
    last = { stem, part, key: `outcome/${id.length}/${keyPart(stem)}+${part}` };
  }
  return last.key;
}

function overflowKey(account: AccountId, id: string): string {
  return `outcome/${id.length}/${keyPart(id)}/${keyPart(account)}`;
}

/** The value of the decimal digit at this position, or NaN if there is no digit. */
function digitAt(text: string, at: number): number {
  const digit = text.charCodeAt(at) - 0x30;
  return digit >= 0 && digit <= 9 ? digit : NaN;
}
