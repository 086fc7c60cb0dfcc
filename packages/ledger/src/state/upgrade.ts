import type { Effects, RecordReader } from '@synod/kernel';
import type { LedgerRecord } from '../encoding/records.js';
import type { LedgerProtocol } from '../protocol.js';

/** Outside the keys that are read at start, so that an earlier release still opens a store that uses no new format. */
const keys = {
  /** Releases up to 0.2.0 cannot read memos and openings. */
  openings: 'format/upgraded',
  /** Releases up to 0.3.0 cannot read blocks with a time. */
  times: 'format/times',
};

/**
 * Whether a format may be used that earlier releases cannot read. The switch is durable, so that using the format
 * never again needs all servers.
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

  /** Makes the switch if it is possible now, and returns whether it is made. */
  check(effects: Effects<LedgerProtocol>): boolean {
    if (!this.#isDone && this.#allUpgraded?.()) this.record(effects);
    return this.#isDone;
  }

  /** Makes the switch. */
  record(effects: Effects<LedgerProtocol>): void {
    this.#isDone = true;
    effects.put(this.#key, { kind: 'upgraded' });
  }
}
