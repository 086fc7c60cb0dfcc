import type { Notice } from '../encoding/notices.js';
import type { VersionTag } from '../encoding/version-tag.js';

/** What the parts of the library's state need from it. */
export interface Host {
  /** The last block that it has taken. */
  readonly height: number;
  /** The replay is over, and the server has not ended. */
  readonly isLive: boolean;
  readonly hasEnded: boolean;
  /** The state includes every block that is committed on this server. The cluster may have more. */
  readonly isAtHead: boolean;
  /** The state has reached a height that the whole log had after this server started, so what it knows is not from the past. */
  readonly hasLatestLog: boolean;
  /** Asks the cluster for such a height, unless a call has brought one. */
  catchUp(): void;
  /** As `NoticePort.announce`. The version defaults to one that all members have. */
  announce(notice: Notice, done: () => void, version?: VersionTag): (() => void) | undefined;
  save(): void;
  onChange(): void;
}
