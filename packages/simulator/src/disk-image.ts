import type { DiskState } from '@synod/kernel';

/** The highest write number heard from a peer's disk, and the incarnation that reported it. */
export interface HeardWrite {
  readonly incarnation: bigint;
  readonly number: number;
}

/**
 * What a node has heard about its peers' disks, by disk name. The simulator keeps this itself, because it must not ask the
 * code under test which rollbacks that code ought to detect.
 */
export type HeardWrites = ReadonlyMap<string, HeardWrite>;

/** The contents of a disk that is not mounted: a former disk, or a backup. */
export interface DiskImage {
  readonly name: string;
  readonly records: ReadonlyMap<string, Uint8Array>;
  /** The number of its last write. */
  readonly number: number;
  /** What its node had heard before that write began. */
  readonly heard: HeardWrites;
  /** It lacks writes that the disk of this name has confirmed. */
  readonly cut: boolean;
}

/** Whether a process has started on a disk without a write that an earlier process on that disk reported. */
export function lacksHeardWrite(heard: HeardWrites, { disk, incarnation, recovered }: DiskState): boolean {
  const write = heard.get(disk);
  return write !== undefined && write.incarnation < incarnation && write.number > recovered;
}
