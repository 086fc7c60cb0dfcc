import type { Notice } from '../encoding/notices.js';
import type { VersionTag } from '../encoding/version-tag.js';

/** What the parts of the library's state need from it. */
export interface Host {
  readonly height: number;
  readonly isLive: boolean;
  readonly hasEnded: boolean;
  readonly isAtHead: boolean;
  /** The state has reached a height that the whole log had after this process started. */
  readonly hasCaughtUp: boolean;
  /** Asks the cluster for such a height, unless a call has brought one. */
  catchUp(): void;
  /** As `NoticePort.announce`. The version defaults to one that all members have. */
  announce(notice: Notice, done: () => void, version?: VersionTag): (() => void) | undefined;
  save(): void;
  onChange(): void;
}
