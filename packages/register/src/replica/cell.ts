import type { Timestamp } from '../timestamp.js';

/** A register's value, together with the timestamp of the write that set it. */
export interface Cell extends Timestamp {
  /**
   * Undefined in a tombstone, which marks a deleted register and keeps the timestamp of the deletion. Also undefined in
   * the reply to a request for timestamps only.
   */
  readonly value: Uint8Array | undefined;
}

export interface KeyedCell {
  readonly key: string;
  readonly cell: Cell;
}
