// Notices are the library's own entries in the log. Each is a batch without commands, so `apply` never sees one, and
// releases up to 0.4.0 skip it.
import type { Report } from './report.js';
import type { VersionTag } from './version-tag.js';

/** A server's evidence about its own state (throws and digests), for the other servers to compare with theirs. */
export interface ReportNotice {
  readonly type: 'report';
  readonly report: Report;
}

/** Activates the version that its batch names, provided that `from` is still the active version. */
export interface SwitchNotice {
  readonly type: 'switch';
  /** The version that was active when the switch was proposed. Absent if none was active yet. */
  readonly from?: VersionTag | undefined;
  /** The versions that precede the new one, from the proposing server's option `earlierVersions`. */
  readonly earlier: readonly VersionTag[];
}

/** A server takes or keeps its place in the queue for taking a snapshot (see `SnapshotTurns`), or leaves it. */
export interface SnapshotNotice {
  readonly type: 'snapshot';
  readonly isWanted: boolean;
  /**
   * The height at which the server joined the queue. Absent until the server has seen its own first notice in the log.
   */
  readonly since?: number | undefined;
}

export type Notice = ReportNotice | SwitchNotice | SnapshotNotice;

/** Sends notices to all servers, by appending them to the log. */
export interface NoticePort {
  /**
   * Appends a notice, and calls `done` once it is applied or has failed. Returns a function that stops the attempts, or
   * undefined if the server cannot send now, as when it has no leader or is not ready. `done` is then not called.
   */
  announce(notice: Notice, version: VersionTag, done: () => void): (() => void) | undefined;
}
