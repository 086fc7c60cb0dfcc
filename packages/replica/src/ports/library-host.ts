import type { Notice } from '../encoding/notices.js';
import type { VersionTag } from '../encoding/version-tag.js';

/**
 * The view of `LibraryState` that `Comparer`, `Versions` and `SnapshotTurns` use. The *library's state* is the state
 * that this package itself derives from the log: the active version, and the comparison of the servers' states.
 */
export interface Host {
  /** The height of the last block that the library's state includes. */
  readonly height: number;
  /** The replay is over, and the server has not ended. */
  readonly isLive: boolean;
  readonly hasEnded: boolean;
  /**
   * The server is live, and the application's state is at the head of this server's committed log. The cluster may have
   * more blocks.
   */
  readonly isAtHead: boolean;
  /**
   * Whether this server has caught up since its start: it has learned the height of the cluster's log, and reached it.
   */
  readonly hasLatestLog: boolean;
  /**
   * Asks the leader for the height of the cluster's log, so that `hasLatestLog` can become true. Does nothing if this
   * server has already asked, or has learned that height since its start.
   */
  catchUp(): void;
  /** Appends a notice to the log, as `NoticePort.announce` does. `version` defaults to `Versions.common`. */
  announce(notice: Notice, done: () => void, version?: VersionTag): (() => void) | undefined;
  save(): void;
  onChange(): void;
}
