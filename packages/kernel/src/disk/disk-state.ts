import type { Admission } from './disk-contract.js';

/** The time in which one process has a disk open. */
export interface DiskEpoch {
  /** Names the disk: random, given to it when it is made. */
  readonly disk: string;
  /** Names this epoch: random, 64 bits. */
  readonly incarnation: bigint;
  /** The number of the last durable write when it was opened. */
  readonly recovered: number;
}

/** An epoch of a disk in which something was written. */
export interface EarlierDiskEpoch {
  readonly incarnation: bigint;
  /** The number of the last write before its first. */
  readonly after: number;
}

/** What a node says of its disk to a peer before anything else. */
export interface DiskState extends DiskEpoch {
  /** The earlier epochs that wrote, oldest first. If there are many, only the latest are kept. */
  readonly earlier: readonly EarlierDiskEpoch[];
  /** Only where the protocol lets a new disk take over by itself: see `Machine.admission`. */
  readonly admission?: Admission;
}
