import type { ErrorCode, NodeId, Random, SynodError } from '@synod/kernel';
import type { Ballot } from '../ballot.js';
import type { Batch, Block, Config, Head, Manifest, Member, Pledge } from './model.js';
import type { MultiRecord } from './records.js';

/** A change of membership that a caller asks for. */
export type Change =
  /** Adds a server, or changes whether it may vote. `learner` undefined: a member keeps its role. */
  | { readonly type: 'add'; readonly id: NodeId; readonly address: string; readonly learner: boolean | undefined }
  | { readonly type: 'remove'; readonly id: NodeId }
  | { readonly type: 'replace'; readonly id: NodeId; readonly address: string; readonly disk: string };

/** Goes with every message, so that any message can commit a block or start a catch-up. */
export interface Sender {
  /** The identity of the sender's disk. */
  readonly disk: string;
  /** See {@link Member.since}. Undefined while the disk is not admitted. */
  readonly since: number | undefined;
  /** Its last committed block. */
  readonly height: number;
  readonly ballot: Ballot;
}

/** A block that an acceptor has voted for, and the ballot of that vote. */
export interface Vote {
  readonly ballot: Ballot;
  readonly block: Block;
}

// Values that give a message a second meaning. They are part of the wire format.

/** The `round` of a heartbeat that only announces a commit. It is not acknowledged. */
export const commitNoticeRound = 0;
/** The `at` of the echo that stops a server, once the end of its membership is durable. */
export const stopEchoAt = 0;
/** The `at` of a probe or stance that is sent only for the height in its header. It is older than any later election. */
export const notForElection = 0;
/** The `previous` of a forwarded batch that waits for no other. Sequences count from 1. */
export const noPreviousBatch = 0;
/** The `disk` in the answer to a founder whose disk was not recorded. */
export const notRecorded = '';

/** The `delayMs` of a voter whose state has diverged. It keeps its vote, but any other voter is the better leader. */
export const divergedDelayMs = 60_000;

type Phase = 'starting' | 'serving' | 'stopping';

interface Bodies {
  /** Pre-vote: would the recipient vote for the sender? It changes nothing there. `at`: a time, or {@link notForElection}. */
  probe: { at: number };
  /** The answer to a probe, with its `at`. `leader`: the ballot of the leader that the sender hears directly. */
  stance: { at: number; willing: boolean; promised: Ballot; leader: Ballot | undefined };
  /** Phase 1a, for all heights that the recipient has not committed. */
  prepare: { ballot: Ballot };
  promise: { ballot: Ballot; accepted: Vote | undefined };
  /** Phase 2a. */
  accept: { ballot: Ballot; block: Block };
  accepted: { ballot: Ballot; height: number };
  nack: { promised: Ballot };
  /** `round` counts from 1, or is {@link commitNoticeRound}. */
  heartbeat: { ballot: Ballot; round: number };
  /** The sender has promised no higher ballot. `delayMs`: how slowly it responds; undefined if it is unfit to lead. */
  ack: { ballot: Ballot; round: number; delayMs: number | undefined };
  /** The leader has stepped down and asks the recipient to prepare at once. */
  takeover: { ballot: Ballot };
  /** A batch for the leader. It may be committed only after the batch `previous` of its session, or {@link noPreviousBatch}. */
  forward: { batch: Batch; since: number; previous: number };
  sync: { id: number };
  synced: { id: number; height: number };
  /** Only the leader of `ballot` may propose it, and only while the membership is that of height `base`. */
  change: { origin: NodeId; id: number; ballot: Ballot; base: number; change: Change };
  declined: { origin: NodeId; id: number; ballot: Ballot; code: ErrorCode; reason: string };
  fetch: { from: number };
  blocks: { blocks: readonly Block[] };
  /** The blocks that were asked for are deleted; this snapshot replaces them. */
  offer: { manifest: Manifest };
  pull: { id: number; index: number };
  chunk: { id: number; index: number; data: Uint8Array };
  /** A founder asks the others to record its disk. */
  introduce: { founders: string };
  /** `disk`: the one on record for the recipient. {@link notRecorded} if the two do not agree on the founders. */
  acquainted: { founders: string; disk: string };
  join: { address: string; learner: boolean };
  /** Informs the holder of `disk` that it was admitted, or that it is no member. */
  members: { disk: string; config: Config };
  /** Sent by a server to itself only. It returns once all earlier writes are durable. `at`: a time plus 1, or {@link stopEchoAt}. */
  echo: { at: number };
  /** From an empty instance. `consents`: it agrees to a founding, but only by others. */
  pledge: Pledge & { address: string; stance: 'waits' | 'consents' | 'founds' };
  /** From an instance to the leader, while it starts or stops, or its address is not on record. */
  presence: { session: number; address: string; phase: Phase };
  /** The leader lets that run of the recipient become ready, or stop. */
  cleared: { since: number; session: number; phase: Phase };
}

/** A message without its sender. */
export type Body<T extends keyof Bodies = keyof Bodies> = { [K in T]: Readonly<{ type: K } & Bodies[K]> }[T];
export type Message<T extends keyof Bodies = keyof Bodies> = Body<T> & { readonly sender: Sender };

/** The vocabularies of a Multi-Paxos log. Callers number their appends and changes with increasing tickets. */
export interface MultiProtocol {
  command:
    /** Retried until it is committed or abandoned. The ticket becomes the batch's sequence. */
    | ({ readonly type: 'append'; readonly ticket: number } & Pick<Batch, 'count' | 'hasIds' | 'data'>)
    | { readonly type: 'change'; readonly ticket: number; readonly change: Change }
    /** Stops retrying. What was sent may still be committed. */
    | { readonly type: 'abandon'; readonly ticket: number }
    /** Finds a height that includes every block that was committed anywhere before the call. */
    | { readonly type: 'sync' }
    /** Adds a chunk to the snapshot that this server is taking. */
    | { readonly type: 'store'; readonly data: Uint8Array }
    /** Completes that snapshot, or without `head` discards it. */
    | { readonly type: 'seal'; readonly head: Head | undefined; readonly reserved: number }
    /** Keeps a snapshot until the next `pin`, even if a newer one arrives. */
    | { readonly type: 'pin'; readonly snapshot: number | undefined }
    /** Sets or removes the application's note on a block. It is stored with the next write, so `done` may come first. */
    | { readonly type: 'note'; readonly height: number; readonly text: string | undefined }
    /** The notes of all blocks up to this height are complete. It is stored with the next write, like a note. */
    | { readonly type: 'applied'; readonly height: number }
    /** Writes what would otherwise wait for the next write. */
    | { readonly type: 'flush' }
    /** What an instance has learned from the servers that it has discovered. */
    | {
        readonly type: 'discovered';
        /** The servers at all addresses, or undefined if something there forbids a founding. */
        readonly ids: readonly NodeId[] | undefined;
        /** @internal One of them belongs to a cluster. */
        readonly hasMetMember?: boolean | undefined;
        /** @internal The most voters that one of them has known this server's cluster to have. */
        readonly mostVoters?: number | undefined;
        /** @internal The members at whose address no process listens. */
        readonly notListening?: readonly NodeId[] | undefined;
        /** @internal Another copy of this disk has taken its place, which ends this server for good. */
        readonly whySuperseded?: string | undefined;
      }
    /** An instance hands its vote to a learner, if there is one, and takes no other until that is revoked. */
    | { readonly type: 'resign'; readonly isRevoked: boolean }
    /** Hands the leadership to a voter. Does nothing unless this server leads and reaches it. */
    | { readonly type: 'handOver'; readonly to: NodeId }
    /** Hands the leadership over, and never seeks it again. */
    | { readonly type: 'retire' };
  result:
    /** `height`: committed here. For an append it is at least that of its block; for a sync, the height it found. */
    { readonly type: 'done'; readonly height: number } | { readonly type: 'error'; readonly error: SynodError };
  message: Message;
  record: MultiRecord;
}

export interface Tuning {
  /** The longest time between two heartbeats. */
  readonly heartbeatMs: number;
  /** A leader that is silent for this long, plus up to a heartbeat, is suspected. It grows while network or disks are slow. */
  readonly electionMs: number;
  /** A block is full at this size. */
  readonly blockBytes: number;
  /** How many blocks before a snapshot are kept, so that a server which is slightly behind does not need it. */
  readonly keptBlocks: number;
  /** For a peer that is further behind, the log is kept up to this size or twice that of the snapshot. Default 64 MiB. */
  readonly keptBytes?: number;
}

export const defaultTuning: Tuning = { heartbeatMs: 100, electionMs: 600, blockBytes: 2 << 20, keptBlocks: 16 };

export interface MultiOptions {
  readonly self: NodeId;
  /** The servers that start the cluster. Empty on a server that joins it. */
  readonly founders: readonly Pick<Member, 'id' | 'address'>[];
  /** Asks the leader to admit a new disk. */
  readonly join?: { readonly address: string; readonly learner: boolean } | undefined;
  /** With `join`: this is one of several identical instances, which found the cluster and assign its votes themselves. */
  readonly instance?: { readonly voters: number; readonly removeAfterMs: number; readonly found: boolean } | undefined;
  /** @internal While this is false, an instance neither seeks to lead nor becomes ready: a copy of it may be serving. */
  readonly mayServe?: (() => boolean) | undefined;
  /** @internal While this is true, the server gives no peer its snapshot, and leads only if no other voter can. */
  readonly hasDiverged?: (() => boolean) | undefined;
  /** @internal While this is false, a disk whose membership has ended does not stop its server yet. Each command asks again. */
  readonly mayStop?: (() => boolean) | undefined;
  /** @internal The bytes that have arrived of a peer's incomplete message; 0 if there is none. */
  readonly partialBytesFrom?: ((peer: NodeId) => number) | undefined;
  /** A new disk waits until a `replace` change names it. */
  readonly replacement?: boolean | undefined;
  /** @internal Whether a restore has written this disk, which then bootstraps in spite of `join` and `replacement`. */
  readonly isRestored?: () => boolean;
  readonly random: Random;
  /** Unix time in milliseconds. It is only stamped on blocks; no decision depends on it. */
  readonly wallClock: () => number;
  /** The last block that the application's state includes. A server gets its vote only when that has caught up. */
  readonly applied?: (() => number) | undefined;
  /** The application's note on the store as a whole. The first step reads it, and stores it as the note of block 0. */
  readonly storeNote?: (() => string) | undefined;
  readonly tuning?: Partial<Tuning> | undefined;
}
