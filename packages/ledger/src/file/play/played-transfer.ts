import type { NodeId, SynodError } from '@synod/kernel';
import type { FileTransfer } from '../set-reader.js';

/** What became of a transfer: executed (`local`, `consensus`), queued, rejected, or never sent. */
export type TransferDisposition = 'local' | 'consensus' | 'pending' | 'rejected' | 'skipped';

/** A transfer and its disposition so far. */
export interface PlayedTransfer {
  readonly transfer: FileTransfer;
  fate: TransferDisposition;
  /** Why it was skipped, is pending or was rejected; empty if it was executed. */
  reason: string;
  /** Its number in its owner's log; 0 if it was not executed. */
  sequence: number;
}

/** A set that begins to be played. */
export interface BegunSet {
  readonly name: string;
  /** Its position in the file, from 1. */
  readonly number: number;
  readonly live: readonly NodeId[];
  /** The number of its transfers. */
  readonly total: number;
}

/** Receives the events of a play as they happen. */
export interface PlayObserver {
  setBegan?(set: BegunSet): void;
  /** Called in the order of the responses, which may differ from that of the file. */
  decided?(played: PlayedTransfer, done: number, total: number): void;
  /** A pending transfer, of this set or an earlier one, was executed or withdrawn. That may be after the set's end. */
  leftQueue?(played: PlayedTransfer, isOfThisSet: boolean): void;
  /** @internal Why the pending transfers wait now. That may change after the set's end. */
  stillPending?(transfers: readonly { readonly id: string; readonly reason: string }[]): void;
  /** The end of a set. `stopped` is the error that ended it early, in which case it is played again next. */
  setEnded?(stopped?: Error): void;
}

/** Whether the server refused a transfer as one that can never be executed. It then counts as rejected. */
export function isRefusal(error: SynodError): boolean {
  return error.definite && (error.code === 'invalid_argument' || error.code === 'id_conflict');
}
