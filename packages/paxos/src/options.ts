import type { NodeId, Random, SynodError, Time } from '@synod/kernel';
import type { Block, Entry, ValueCodec } from './block.js';
import type { Member } from './membership/member.js';
import type { PaxosMessage } from './messages.js';
import type { PaxosRecord } from './encoding/records.js';

/** All in milliseconds. */
export interface Timing {
  /** A phase is sent again after this time to those who have not answered, then after twice as long, up to eight times. */
  readonly resendMs: number;
  /** After a quorum of promises, how long to wait for the rest that is connected, so that a block gathers every reachable log. */
  readonly gatherMs: number;
  /** How long to wait for the outcome of somebody else's higher ballot, once for each. */
  readonly roundTimeoutMs: number;
  /** After a block, how long to wait for the ballot of the server that is to lead next. */
  readonly turnMs: number;
  /**
   * Without answers by a quorum for this long, a round ends: no majority. Above `roundTimeoutMs` and `backoffMaxMs`
   * together, so that there is time left to ask.
   */
  readonly noQuorumMs: number;
  /** A server that a round must gather from may leave it without an answer for this long. */
  readonly silentMs: number;
  /** Background exchange of heights. */
  readonly statusMs: number;
  /** After the k-th lost duel in a row a proposer waits a random part of this, times 2^k, at most `backoffMaxMs`. */
  readonly backoffMs: number;
  readonly backoffMaxMs: number;
  /** The pause between two pages of blocks that a snapshot skipped, so that fetching them does not slow new rounds. */
  readonly backfillMs: number;
}

export const defaultTiming: Timing = {
  resendMs: 200,
  gatherMs: 500,
  roundTimeoutMs: 1000,
  turnMs: 300,
  noQuorumMs: 2000,
  silentMs: 10_000,
  statusMs: 500,
  backoffMs: 10,
  backoffMaxMs: 500,
  backfillMs: 100,
};

/** Bounds of what one message carries. */
export interface Limits {
  /** Entries of a local log in a Promise. Longer logs take several rounds. */
  readonly gatherEntries: number;
  /** Entries of the blocks in one page; a page holds at least one block, whatever its size. */
  readonly pageEntries: number;
  /**
   * Approximate bytes of a Promise or a page, and the limit for one value of a replicated log. A message that takes
   * longer to send than a round lasts is resent for ever. A block holds the Promises of all servers.
   */
  readonly messageBytes: number;
  /** A server that lacks more entries than this is sent a snapshot instead of pages. */
  readonly snapshotEntries: number;
}

/** What bounds a page of blocks. */
export type PageLimits = Pick<Limits, 'pageEntries' | 'messageBytes'>;

export const defaultLimits: Limits = {
  gatherEntries: 131_072,
  pageEntries: 32_768,
  messageBytes: 1024 * 1024,
  snapshotEntries: 1_048_576,
};

/** The identity of a server's disk, as its peers see it. */
export interface OwnDisk {
  /** 16 hexadecimal digits. */
  readonly identity: string;
  /** The height of the block that admitted it; 0 for the server's first disk. */
  readonly since: number;
  /** It waits for the block that names it. */
  readonly waits: boolean;
}

/** What a round covered for this server, whichever server led it. */
export interface LocalCoverage {
  /** Highest request number issued before the round began (`Consensus.nextRequestNumber`). It covers all up to that. */
  readonly asked: number;
  /** The servers whose logs it gathered. */
  readonly gathered: readonly NodeId[];
  /** Some log held more than it could send. */
  readonly more: boolean;
}

/** How a round ended, or what came instead of it. */
export type RoundEnd =
  /** A block made of fresh logs is committed. */
  | (LocalCoverage & { readonly kind: 'fresh' })
  /** Nobody has anything in its log. */
  | (LocalCoverage & { readonly kind: 'empty' })
  /** A block is committed that says nothing about what the logs still hold. */
  | { readonly kind: 'other' }
  /** No majority answered in time, or fewer servers than a majority were to be gathered from. The block may be chosen yet. */
  | { readonly kind: 'no-quorum' }
  /** Servers that the round must gather from stayed silent. */
  | { readonly kind: 'silent'; readonly missing: readonly NodeId[] }
  /** A block has replaced this server's disk. It decides nothing more, and ends once that block is durable. */
  | { readonly kind: 'replaced'; readonly error: SynodError };

/** What is replicated. Called inside a step; what it persists joins the same atomic write. */
export interface Application<T> {
  /** The next block of the chain is committed: apply it. Called once per height, in order, but for those skipped. */
  apply(block: Block<T>, effects: PaxosEffects<T>, now: Time): void;
  /** The state after all blocks so far, for a server that is far behind. Return undefined to send blocks instead. */
  snapshot(): Uint8Array | undefined;
  /**
   * Continues the chain at `height` with `state`, which another server's `snapshot` made. `own` holds the entries that
   * left the local log because the skipped blocks contain them.
   */
  adopt(state: Uint8Array, own: readonly Entry<T>[], height: number, effects: PaxosEffects<T>, now: Time): void;
  /** Called before a promise sends the local log. Entries that are appended now become durable with it. */
  promising?(effects: PaxosEffects<T>): void;
  /** The time of day in Unix milliseconds, which a promise carries. It only dates blocks, and decides nothing. */
  timeOfDay?(): number | undefined;
  /** Whether this server may propose the first block with a time. All later blocks have one. Default: it may not. */
  mayDateBlocks?(): boolean;
  /**
   * Called with the entries of a block that this server proposes afresh, when all earlier blocks are applied. It may
   * change the values of entries that conflict with earlier ones, but not their owners, sequence numbers or order.
   */
  reconcile?(entries: readonly Entry<T>[]): readonly Entry<T>[];
  /** The proposer is idle again, or a block came. Call `requestRound` if another round is needed. */
  ended(end: RoundEnd, effects: PaxosEffects<T>, now: Time): void;
}

/** The effects of one step, as far as Paxos makes them: the kernel's `Effects` of any machine it is part of. */
export interface PaxosEffects<T> {
  put(key: string, value: PaxosRecord<T> | undefined): void;
  to(node: NodeId, message: PaxosMessage<T>): void;
  toAll(nodes: Iterable<NodeId>, message: PaxosMessage<T>): void;
}

export interface ConsensusOptions<T> {
  readonly self: NodeId;
  /** The whole membership, self included. */
  readonly members: readonly NodeId[];
  /** The predecessor hash of block 1: a hash of what all members must agree on. Hexadecimal SHA-256. */
  readonly genesis: string;
  readonly codec: ValueCodec<T>;
  readonly random: Random;
  readonly application: Application<T>;
  readonly timing?: Partial<Timing>;
  readonly limits?: Partial<Limits>;
  /** Makes an empty disk wait until a block names it as the disk of `self`. It has no effect on an admitted disk. */
  readonly replacement?: boolean;
  /** Called for every replaced server: at the start, and when a block replaces it, before that block is durable. */
  readonly onMember?: (server: NodeId, member: Member) => void;
  /** Called with this server's disk: at the start, and when a block names it. */
  readonly onDisk?: (disk: OwnDisk) => void;
}
