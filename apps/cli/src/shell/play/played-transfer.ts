import { showTransfer } from '@synod/ledger';
import type { PlayedTransfer, TransferDisposition } from '@synod/ledger/internal/set-play';

export type { BegunSet, PlayedTransfer, PlayObserver, TransferDisposition } from '@synod/ledger/internal/set-play';

/** A transfer of the file and its disposition, formatted for display. */
export interface TransferRow {
  readonly id: string;
  /** `S1 → S3: 45` */
  readonly transfer: string;
  readonly fate: TransferDisposition;
  /** Why it was skipped, is pending or was rejected; empty if it was executed. */
  readonly reason: string;
}

export function transferRow({ transfer, fate, reason }: PlayedTransfer): TransferRow {
  return { id: transfer.id, transfer: showTransfer(transfer), fate, reason };
}
