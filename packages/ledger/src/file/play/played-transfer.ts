import type { NodeId, SynodError } from '@synod/kernel';
import type { FileTransfer } from '../set-reader.js';

/** The result of playing a transfer: executed (`local`, `consensus`), queued, rejected, or never sent (`skipped`). */
export type TransferDisposition = 'local' | 'consensus' | 'pending' | 'rejected' | 'skipped';

/** A transfer and its disposition so far. */
export interface PlayedTransfer {
  readonly transfer: FileTransfer;
  fate: TransferDisposition;
  /** The reason why the transfer was skipped, is pending or was rejected; empty if it was executed. */
  reason: string;
  /**
   * The transfer's sequence number in the log of the sender's home; 0 if it was skipped, rejected or queued, even if it
   * was later executed from the queue.
   */
  sequence: number;
}

/** A set that begins to be played. */
export interface BegunSet {
  readonly name: string;
  /** The set's position in the file, from 1. */
  readonly number: number;
  readonly live: readonly NodeId[];
  /** The number of transfers in the set. */
  readonly total: number;
}

/** Receives progress events while a transaction file is played. */
export interface PlayObserver {
  setBegan?(set: BegunSet): void;
  /**
   * Reports the result of one transfer. Results come in the order of the responses, which may differ from file order.
   */
  decided?(played: PlayedTransfer, done: number, total: number): void;
  /** A pending transfer, of this set or an earlier one, was executed or withdrawn. That may be after the set's end. */
  leftQueue?(played: PlayedTransfer, isOfThisSet: boolean): void;
  /**
   * @internal Reports the current reason why each pending transfer waits. The reasons may change after the set's end.
   */
  stillPending?(transfers: readonly { readonly id: string; readonly reason: string }[]): void;
  /** The end of a set. `stopped` is the error that ended it early, in which case it is played again next. */
  setEnded?(stopped?: Error): void;
}

/** Whether the server refused a transfer as one that can never be executed. It then counts as rejected. */
export function isRefusal(error: SynodError): boolean {
  return error.definite && (error.code === 'invalid_argument' || error.code === 'id_conflict');
}
