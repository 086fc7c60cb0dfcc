// Notices are the library's own entries in the log. Each is a batch without commands, so `apply` never sees one, and
// releases up to 0.4.0 skip it.
import type { Report } from './report.js';
import type { VersionTag } from './version-tag.js';

/** What a server has computed, for the others to compare. */
export interface ReportNotice {
  readonly type: 'report';
  readonly report: Report;
}

/** Puts the version of its batch in force, if `from` still is. */
export interface SwitchNotice {
  readonly type: 'switch';
  /** Absent if the log has no command yet. */
  readonly from?: VersionTag | undefined;
  /** The versions that the new one succeeds. */
  readonly earlier: readonly VersionTag[];
}

/** A server takes or keeps its place in the queue for snapshots, or leaves it. */
export interface SnapshotNotice {
  readonly type: 'snapshot';
  readonly isWanted: boolean;
  /** The height at which the server took its place. Absent until it has applied that notice itself. */
  readonly since?: number | undefined;
}

export type Notice = ReportNotice | SwitchNotice | SnapshotNotice;

/** How the library's state reaches the other servers. */
export interface NoticePort {
  /**
   * Appends a notice, and calls `done` once it is applied or has failed. Returns a function that stops the attempts, or
   * undefined if the server has no leader now.
   */
  announce(notice: Notice, version: VersionTag, done: () => void): (() => void) | undefined;
}
