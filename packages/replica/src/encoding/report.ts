// What a server knows about its own state, in the form in which it is stored and sent.
import type { NodeId } from '@synod/kernel';
import type { VersionTag } from './version-tag.js';

/** The blocks above `from`, up to and including `to`. */
export interface Range {
  readonly from: number;
  readonly to: number;
}

/** The commands of one block for which `apply` threw. `hash` covers their places in the block. */
export interface Throws {
  readonly height: number;
  readonly count: number;
  readonly hash: string;
}

/** The hash of what `digest` returned after the commands up to a height. Only those of one version are comparable. */
export interface Digest {
  readonly height: number;
  readonly version: VersionTag;
  readonly hash: string;
}

/** The outcomes of a range of blocks, and the latest digests. */
export interface Evidence extends Range {
  /** A block that is not listed had no throw. */
  readonly throws: readonly Throws[];
  /** Here `apply` may have skipped commands, so more of them may have thrown than `throws` lists. */
  readonly gaps: readonly Range[];
  readonly digests: readonly Digest[];
  /** The state up to this height was copied from elsewhere, or its origin is unknown. */
  readonly copiedUpTo: number;
}

/** Where two states have parted, and what shows it. */
export interface Difference extends Range {
  readonly kind: 'outcomes' | 'digest';
}

/** What a server puts into the log. */
export interface Report extends Evidence {
  readonly disk: string;
  readonly isVoter: boolean;
  /** The size of a majority of the voters, as the sender knows them. */
  readonly quorum: number;
  /** No outcome up to this height counts any more, because `acceptChangedOutcomes` has changed some. */
  readonly retractedUpTo: number;
  /** A majority has contradicted the sender. */
  readonly verdict?: Difference | undefined;
  /** The sender differs from a member, and no majority says which of them is right. */
  readonly dispute?: Difference | undefined;
}

/** A server whose report is in the log, as this server sees it. */
export interface Witness {
  readonly server: NodeId;
  /** Its latest report. */
  readonly report: Report;
  /** The height of the latest digest that it has in common with this server. */
  readonly agreedAt: number;
  /** The first difference from this server that no majority has decided. */
  readonly difference?: Difference | undefined;
}
