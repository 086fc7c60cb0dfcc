// The stored and transmitted form of the data by which servers compare their states (see `comparison/comparison.ts`).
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
  /** The blocks of the range in which commands threw, as far as known (see `gaps`). Empty in a report of a verdict. */
  readonly throws: readonly Throws[];
  /** The ranges in which `throws` may be incomplete, for example because `apply` may have skipped commands. */
  readonly gaps: readonly Range[];
  readonly digests: readonly Digest[];
  /** The state up to this height was copied from elsewhere, or its origin is unknown. */
  readonly copiedUpTo: number;
}

/** The blocks in which a difference between servers has shown. `kind` says whether throws or digests show it. */
export interface Difference extends Range {
  readonly kind: 'outcomes' | 'digest';
}

/** A server's evidence as it appends it to the log, with the facts that the others need to weigh it. */
export interface Report extends Evidence {
  readonly disk: string;
  readonly isVoter: boolean;
  /** The size of a majority of the voters, as the sender knows them. */
  readonly quorum: number;
  /** No outcome up to this height counts any more, because `acceptChangedOutcomes` has changed some. */
  readonly retractedUpTo: number;
  /** Set if the sender has diverged: the blocks in which a majority has contradicted it. */
  readonly verdict?: Difference | undefined;
  /** An undecided difference between the sender and a member. Set only once the sender is in the state `disputed`. */
  readonly dispute?: Difference | undefined;
}

/** A server whose report is in the log, as this server sees it. */
export interface Witness {
  readonly server: NodeId;
  /** The latest report of `server` in the log. */
  readonly report: Report;
  /** The height of the latest digest on which the witness and this server agreed, or 0. */
  readonly agreedAt: number;
  /** The first difference from this server that no majority has decided. */
  readonly difference?: Difference | undefined;
}
