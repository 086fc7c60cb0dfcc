// The library's state as the store's note and every snapshot hold it.
import type { Block } from '@synod/paxos/multi';
import type { Difference, Evidence, Witness } from './report.js';
import type { VersionTag } from './version-tag.js';

export interface SavedLibraryState {
  /** The last block that it includes. */
  readonly height: number;
  readonly versions: VersionHistory;
  readonly comparison: SavedComparer;
}

/** The versions that a log has had. */
export interface VersionHistory {
  /** Absent until the first command or switch. */
  readonly inForce?: VersionTag | undefined;
  readonly past: readonly VersionTag[];
}

/** The height and the time of the last block with commands. The height is 0 if that is not known. */
export type LastChange = Pick<Block, 'height' | 'time'>;

/** What a comparison keeps in the store and in snapshots. */
export interface SavedComparison {
  readonly own: Evidence;
  readonly witnesses: readonly Witness[];
  /** The last height at which a majority had this server's digest. */
  readonly matchedAt: number;
  /** See `Report.retractedUpTo`. */
  readonly retractedUpTo: number;
  readonly verdict?: Difference | undefined;
  readonly isFinal?: boolean;
}

export interface SavedComparer extends SavedComparison {
  /** The disk that has computed all this. */
  readonly disk: string;
  readonly lastChange: LastChange;
  /** A difference has lasted without a majority to decide it. */
  readonly isDisputed?: boolean;
}
