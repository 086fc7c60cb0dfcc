import type { Timestamp } from '../timestamp.js';

/** A value and when it was written, as messages carry it. */
export interface Cell extends Timestamp {
  /** Undefined: a tombstone. The register was deleted, and keeps the timestamp of that for ever. */
  readonly value: Uint8Array | undefined;
}

export interface KeyedCell {
  readonly key: string;
  readonly cell: Cell;
}
