// The stored form of `LibraryState`, which is kept in the store's metadata record and in snapshots.
import type { Block } from '@synod/paxos/multi';
import type { Difference, Evidence, Witness } from './report.js';
import type { VersionTag } from './version-tag.js';

export interface SavedLibraryState {
  /** The height of the last block that this saved state includes. */
  readonly height: number;
  readonly versions: VersionHistory;
  readonly comparison: SavedComparer;
}

/** The application's active version, and a bounded list of the versions that are known to precede it. */
export interface VersionHistory {
  /** The active version. Absent until the log has a command or a version switch. */
  readonly inForce?: VersionTag | undefined;
  readonly past: readonly VersionTag[];
}

/** The height and the time of the last block with commands. The height is 0 if that is not known. */
export type LastChange = Pick<Block, 'height' | 'time'>;

/** The stored form of a `Comparison`: this server's evidence, and the latest report of each server. */
export interface SavedComparison {
  readonly own: Evidence;
  readonly witnesses: readonly Witness[];
  /** The last height for which a majority of the voters reported the same digest as this server took, or 0. */
  readonly matchedAt: number;
  /** Evidence up to this height is void, because a server has changed outcomes with `acceptChangedOutcomes`. */
  readonly retractedUpTo: number;
  readonly verdict?: Difference | undefined;
  readonly isFinal?: boolean;
}

export interface SavedComparer extends SavedComparison {
  /** The disk id of the server that saved this record. Another disk's record can arrive in a snapshot or a backup. */
  readonly disk: string;
  readonly lastChange: LastChange;
  /**
   * Whether the servers' application states had differed for some time when this was saved, with no majority to show
   * which state was right.
   */
  readonly isDisputed?: boolean;
}
