import type { Effects, RecordReader } from '@synod/kernel';
import type { LedgerRecord } from '../encoding/records.js';
import type { LedgerBlock, LedgerProtocol } from '../protocol.js';
import { isExtended } from '../transfer.js';

/** Outside the keys that are read at start, so that an earlier release still opens a store that uses no new format. */
const key = 'format/upgraded';

/**
 * Whether memos and openings may be logged, which releases up to 0.2.0 cannot read. The switch is durable, so that a
 * covered transfer needs only its home even if it has a memo.
 */
export class Upgrade {
  readonly #allUpgraded: (() => boolean) | undefined;
  #isDone: boolean;

  constructor(allUpgraded: (() => boolean) | undefined, reader: RecordReader<LedgerRecord>) {
    this.#allUpgraded = allUpgraded;
    this.#isDone = allUpgraded === undefined || reader.get(key) !== undefined;
  }

  /** Makes the switch if it is possible now, and returns whether it is made. */
  check(effects: Effects<LedgerProtocol>): boolean {
    if (!this.#isDone && this.#allUpgraded?.()) this.#record(effects);
    return this.#isDone;
  }

  /** A block in the new format proves that another server has made the switch. */
  applied({ entries }: LedgerBlock, effects: Effects<LedgerProtocol>): void {
    if (!this.#isDone && entries.some(({ value }) => isExtended(value))) this.#record(effects);
  }

  #record(effects: Effects<LedgerProtocol>): void {
    this.#isDone = true;
    effects.put(key, { kind: 'upgraded' });
  }
}
