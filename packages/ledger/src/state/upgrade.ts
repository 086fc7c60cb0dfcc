import type { Effects, RecordReader } from '@synod/kernel';
import type { LedgerRecord } from '../encoding/records.js';
import type { LedgerProtocol } from '../protocol.js';

/**
 * The keys that record which formats are enabled. They lie outside the range that is loaded at the start, so that an
 * earlier release can still open a store in which no new format has been used.
 */
const keys = {
  /** Releases up to 0.2.0 cannot read memos and openings. */
  openings: 'format/upgraded',
  /** Releases up to 0.3.0 cannot read blocks with a time. */
  times: 'format/times',
};

/**
 * Decides whether this server may use a format that earlier releases cannot read. The format is enabled once all
 * members are known to read it. That fact is stored, so that the format stays usable while a member is down.
 */
export class Upgrade {
  readonly #key: string;
  readonly #allUpgraded: (() => boolean) | undefined;
  #isDone: boolean;

  constructor(format: keyof typeof keys, allUpgraded: (() => boolean) | undefined, reader: RecordReader<LedgerRecord>) {
    this.#key = keys[format];
    this.#allUpgraded = allUpgraded;
    this.#isDone = allUpgraded === undefined || reader.get(this.#key) !== undefined;
  }

  get isDone(): boolean {
    return this.#isDone;
  }

  /** Enables the format if all members are known to read it. Returns whether the format is enabled. */
  check(effects: Effects<LedgerProtocol>): boolean {
    if (!this.#isDone && this.#allUpgraded?.()) this.record(effects);
    return this.#isDone;
  }

  /** Enables the format permanently, by storing a record. */
  record(effects: Effects<LedgerProtocol>): void {
    this.#isDone = true;
    effects.put(this.#key, { kind: 'upgraded' });
  }
}
