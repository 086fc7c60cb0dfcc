// A *group* is a list of transfers out of one account, which are all executed or all rejected. Its transfers are called
// *parts*. They are ordinary transfers in the log and in the chain, so peers and stores need to know nothing of groups.
//
// 1. One step. The home checks the sum, and appends all parts in one atomic write (`LedgerState.execute`).
// 2. One decision. A short group waits for a round as one item, and meanwhile the id of every part is taken (`Waiting`).
//    Otherwise a client could pay the fee by itself, and the group would then pay it again.
// 3. Never queued, because the stored queue pays its transfers one by one.
// 4. One block. Say that a block took only the payment from the log of S1, and S1 then lost its disk. The fee would be
//    lost, and the payment would stay. So no promise ends inside a group (`Consensus.appendTogether`).
// 5. The ids of a group are all new, or they repeat that whole group in order (`areOutcomesOf`).
// 6. An earlier release refuses a group, because the request has no transfer that it knows (`transfer-wire.ts` of the
//    transport).
import type { Outcome } from './encoding/records.js';
import { sameTransfer, type Transfer } from './transfer.js';

/** A single transfer, or a group that begins with it if `others` is present. */
export interface TransferOrGroup {
  readonly transfer: Transfer;
  readonly others?: readonly Transfer[] | undefined;
}

export function transfersOf({ transfer, others = [] }: TransferOrGroup): Transfer[] {
  return [transfer, ...others];
}

export function totalOf({ transfer, others }: TransferOrGroup): bigint {
  return others ? others.reduce((sum, { amount }) => sum + amount, transfer.amount) : transfer.amount;
}

export function sameTransfers(a: readonly Transfer[], b: readonly Transfer[]): boolean {
  return a.length === b.length && a.every((transfer, i) => sameTransfer(transfer, b[i]!));
}

/** Returns the text that an executed part of a group stores as its `reason`. It is stored data, and must never change. */
export function groupMark(index: number, length: number): string {
  return `part ${index + 1} of ${length} of a group`;
}

/** The outcome that answers for a whole group, given those of its parts. */
export function outcomeOfGroup(outcomes: readonly Outcome[]): Outcome {
  return { ...outcomes[0]!, lastSequence: outcomes.at(-1)!.sequence };
}

/**
 * Whether these are the outcomes of this very group: all were rejected, or all were executed in a row and carry its
 * marks. The marks expose a repeat that omits the last parts.
 */
export function areOutcomesOf(outcomes: readonly Outcome[], parts: readonly Transfer[]): boolean {
  const transfers = outcomes.map(({ transfer }) => transfer);
  if (!sameTransfers(transfers, parts)) return false;
  if (outcomes.every(({ status }) => status === 'rejected')) return true;
  const first = outcomes[0]!.sequence;
  return outcomes.every((outcome, i) => {
    const isMarked = outcome.reason === groupMark(i, parts.length);
    return outcome.sequence === first + i && (isMarked || mayBeRebuilt(outcome));
  });
}

/** A replacement or a restore makes outcomes from the blocks. Those have the status `consensus`, and lack the mark. */
function mayBeRebuilt({ status, reason }: Outcome): boolean {
  return status === 'consensus' && reason === '';
}
