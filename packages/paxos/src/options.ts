// The options of `Consensus`, and its interface to the application. Each server keeps its own uncommitted entries in a
// *local log*. A round of Paxos *gathers* these logs, which travel in the promises, and makes the next block of them.
import type { NodeId, Random, SynodError, Time } from '@synod/kernel';
import type { Block, Entry, ValueCodec } from './block.js';
import type { Member } from './membership/member.js';
import type { PaxosMessage } from './messages.js';
import type { PaxosRecord } from './encoding/records.js';

/**
 * The timeouts and intervals of the protocol, all in milliseconds. A proposer lengthens `resendMs`, `gatherMs`,
 * `turnMs`, `roundTimeoutMs` and `noQuorumMs` while a quorum answers slowly.
 */
export interface Timing {
  /**
   * A Prepare or Accept is resent after this time to the servers that have not answered. The interval then doubles, up
   * to eight times this value.
   */
  readonly resendMs: number;
  /**
   * How long a proposer with a quorum of promises waits for the other connected servers, so that its block includes
   * their logs too. A peer that has held up a round is not awaited for a while, and may get more time afterwards (see
   * `PeerResponsiveness`).
   */
  readonly gatherMs: number;
  /**
   * How long a server waits for the outcome of another server's higher ballot before it starts its own round. Each
   * ballot gets this time once.
   */
  readonly roundTimeoutMs: number;
  /** After a block, how long to wait for the ballot of the server that is to lead next. */
  readonly turnMs: number;
  /**
   * A round fails with `no-quorum` if no quorum has answered for this long; `silentMs` applies instead if all its
   * requests name the servers to gather from. It should exceed `roundTimeoutMs` plus `backoffMaxMs`, so that a proposer
   * which has waited for a rival still has time for its own attempt.
   */
  readonly noQuorumMs: number;
  /** A round fails with `silent` if a server whose log it must gather has not answered for this long. */
  readonly silentMs: number;
  /** The interval at which a server sends its committed height to its peers. */
  readonly statusMs: number;
  /**
   * The base of the exponential backoff. After losing to a higher ballot k times in a row, a proposer waits for a
   * random time of up to `backoffMs` * 2^k, capped at `backoffMaxMs`.
   */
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
  /** The most entries of a local log that one Promise carries. Longer logs take several rounds. */
  readonly gatherEntries: number;
  /**
   * The most entries in one page of blocks for a peer that catches up. A page's first block is included even if it has
   * more.
   */
  readonly pageEntries: number;
  /**
   * The limit in bytes for the values in a Promise or a page of blocks, as `ValueCodec.size` counts them, and for one
   * value of a replicated log. A block can be several times as large, because it combines the Promises of all servers,
   * and a page's first block is included even then.
   */
  readonly messageBytes: number;
  /**
   * A server that lacks more entries than this is sent a snapshot instead of pages, if the application provides one and
   * that server is not a replacement that waits for admission.
   */
  readonly snapshotEntries: number;
}

/** The limits on the size of one page of blocks. */
export type PageLimits = Pick<Limits, 'pageEntries' | 'messageBytes'>;

export const defaultLimits: Limits = {
  gatherEntries: 131_072,
  pageEntries: 32_768,
  messageBytes: 1024 * 1024,
  snapshotEntries: 1_048_576,
};

/** The identity of a server's disk, as its peers see it. */
export interface OwnDisk {
  /** The disk's random identity, as 16 hexadecimal digits. */
  readonly identity: string;
  /** The height of the block that admitted the disk; 0 for the server's first disk, and while `waits` is true. */
  readonly since: number;
  /** Whether the disk is a replacement that still waits for the block that admits it. */
  readonly waits: boolean;
}

/**
 * Describes which of this server's requests a round has served, and with which logs. Any server may have led the round.
 */
export interface LocalCoverage {
  /** The round began after all requests of this server up to this number (see `Consensus.nextRequestNumber`). */
  readonly asked: number;
  /** The servers whose logs the round gathered. */
  readonly gathered: readonly NodeId[];
  /** Whether some server's local log was too long for its promise, so that the round gathered only a part of it. */
  readonly more: boolean;
}

/** The outcome of a request for a round. */
export type RoundEnd =
  /** The round has committed a new block, made of the local logs that it gathered. */
  | (LocalCoverage & { readonly kind: 'fresh' })
  /** All gathered logs were empty, so the round proposed no block. */
  | (LocalCoverage & { readonly kind: 'empty' })
  /**
   * The chain has grown in a way that does not show what the local logs still hold, for example by a fetched block or
   * one from an earlier ballot.
   */
  | { readonly kind: 'other' }
  /**
   * No majority answered in time, or the argument `gather` of `Consensus.requestRound` named fewer servers than a
   * majority. A block that was proposed may still be chosen later.
   */
  | { readonly kind: 'no-quorum' }
  /** Servers that the round must gather from stayed silent. */
  | { readonly kind: 'silent'; readonly missing: readonly NodeId[] }
  /** A block has replaced this server's disk. The server takes no further part, and is about to stop. */
  | { readonly kind: 'replaced'; readonly error: SynodError };

/**
 * The replicated state machine. Its methods are called inside a step, and the records that they put join that step's
 * atomic write.
 */
export interface Application<T> {
  /**
   * Applies the next committed block. Called once per height and in order, except for the heights that a snapshot
   * skips.
   */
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
  /**
   * Called when a round that `requestRound` asked for has ended, or when the chain has grown. Both clear the pending
   * requests, so call `requestRound` if another round is needed.
   */
  ended(end: RoundEnd, effects: PaxosEffects<T>, now: Time): void;
}

/**
 * The part of the kernel's `Effects` that Paxos uses to store records and send messages. The enclosing machine passes
 * in its own.
 */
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
  /**
   * Called for every replaced server: at the start, and when a block or snapshot brings its replacement, before that is
   * durable.
   */
  readonly onMember?: (server: NodeId, member: Member) => void;
  /**
   * Called with this server's disk: at the start, after a block that replaces any server, and on a snapshot. The disk
   * may be unchanged.
   */
  readonly onDisk?: (disk: OwnDisk) => void;
  /** @internal The bytes that have arrived of a peer's incomplete message; 0 if there is none. */
  readonly partialBytesFrom?: ((peer: NodeId) => number) | undefined;
}
