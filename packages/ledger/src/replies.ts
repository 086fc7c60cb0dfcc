import type { Effects, OperationId } from '@synod/kernel';
import type { ReasonCode } from './internal/transfer-reasons.js';
import type { Consensus } from '@synod/paxos';
import type { LedgerProtocol, TransferOutcome } from './protocol.js';
import type { Outcome } from './encoding/records.js';
import type { Transfer } from './transfer.js';

type LedgerEffects = Effects<LedgerProtocol>;

/** Why a transfer is not executed. Only a pending one is sent with its code, since its text does not always tell. */
export interface Reason {
  readonly reason: string;
  readonly reasonCode: ReasonCode;
}

/** Sends callers the outcomes of their transfers. */
export class Replies {
  readonly #consensus: Consensus<Transfer>;

  constructor(consensus: Consensus<Transfer>) {
    this.#consensus = consensus;
  }

  /** `reason` stands in for the one on record. */
  decided(askers: readonly OperationId[], record: Outcome, effects: LedgerEffects, reason = record.reason): void {
    const { transfer, status, sequence } = record;
    const { height, log } = this.#consensus;
    const committed = sequence > 0 && !log.has(sequence);
    answer(askers, { id: transfer.id, status, sequence, reason, committed, height }, effects);
  }

  pending(askers: readonly OperationId[], { id }: Transfer, why: Reason, effects: LedgerEffects): void {
    const { height } = this.#consensus;
    answer(askers, { id, status: 'pending', sequence: 0, ...why, committed: false, height }, effects);
  }
}

function answer(askers: readonly OperationId[], outcome: TransferOutcome, effects: LedgerEffects): void {
  for (const asker of askers) effects.answer(asker, { type: 'outcome', outcome });
}
