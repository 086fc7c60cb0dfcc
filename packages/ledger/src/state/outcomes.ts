import { keyPart, type Effects, type RecordReader } from '@synod/kernel';
import type { LedgerProtocol } from '../protocol.js';
import type { LedgerRecord, Outcome, OutcomeRecord } from '../encoding/records.js';
import type { AccountId } from '../transfer.js';

/** Consecutive ids per bucket, and the most outcomes in one. Every write of a bucket rewrites all of them. */
const bucketSize = 25;
/** Records that stay in memory from step to step. */
const mostRecent = 256;

/**
 * What became of each transfer that was decided here, on disk for ever. A key costs the store many times what an outcome
 * does, so ids that follow one another share a record (docs/internals/ledger-paxos.md#transfers). Where many accounts use
 * the same ids their bucket overflows: from then on each has a key of its own.
 */
export class Outcomes {
  readonly #reader: RecordReader<LedgerRecord>;
  /** Cached records by key; null if there is none. Unlike the reader, it includes the current step's writes. */
  #recent = new Map<string, OutcomeRecord | null>();

  constructor(reader: RecordReader<LedgerRecord>) {
    this.#reader = reader;
  }

  /** Called when a step begins, which is the only safe time to clear the cache. */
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

/** The bucket that was named last: its key is made, and hashed, once. */
let last = { stem: '', part: -1, key: '' };

/** Not among what a start reads. Counted ids come nearly in this order, the shorter ones first: LevelDB has little to sort. */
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

/** NaN if there is none. */
function digitAt(text: string, at: number): number {
  const digit = text.charCodeAt(at) - 0x30;
  return digit >= 0 && digit <= 9 ? digit : NaN;
}
