import type { NodeId } from './machine.js';

/** One opening of a disk by one process. */
export interface Opening {
  /** Names the disk: random, given to it when it is made. */
  readonly disk: string;
  /** Names this opening: random, 64 bits. */
  readonly incarnation: bigint;
  /** The number of the last durable write when it was opened. */
  readonly recovered: number;
}

/** An opening of a disk in which something was written. */
export interface EarlierOpening {
  readonly incarnation: bigint;
  /** The number of the last write before its first. */
  readonly after: number;
}

/** A disk's claim that peers have admitted it: they have recorded it as the disk that votes under its node's name. */
export interface Admission {
  /** What the protocol knows the disk by. */
  readonly identity: string;
  readonly by: readonly NodeId[];
}

/** What a node says of its disk to a peer before anything else. */
export interface Standing extends Opening {
  /** The openings before this one that wrote, oldest first; of many the last. */
  readonly earlier: readonly EarlierOpening[];
  /** Only where the protocol lets a new disk take over by itself: see `Machine.admission`. */
  readonly admission?: Admission;
}
