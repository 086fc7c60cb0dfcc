import type { NodeId, SynodError } from '@synod/kernel';
import type { QuorumId } from './membership/quorum-id.js';
import type { Cell, KeyedCell } from './replica/cell.js';
import type { Replacement } from './membership/configuration.js';
import type { Incarnation } from './membership/incarnation.js';
import type { Layout, LayoutNode } from './layout/layout.js';
import type { VoteState } from './layout/vote.js';
import type { Peer, RegisterMessage } from './messages.js';
import type { RegisterRecord, MemberState } from './replica/records.js';
import type { Tag, Timestamp } from './timestamp.js';

/** The types of the register machine's commands, results, messages and stored records. */
export interface RegisterProtocol {
  command: RegisterCommand;
  result: RegisterResult;
  message: RegisterMessage;
  record: RegisterRecord;
}

/** What a caller can ask one node. */
export type RegisterCommand =
  | KeyCommand
  | ConsultCommand
  /**
   * This node's own cells of the keys that it is a replica of, tombstones included, from a position on: 0, or the
   * `next` of a page.
   */
  | { readonly type: 'cells'; readonly from: number; readonly limit: number }
  | ReplaceCommand
  | LayoutCommand
  | { readonly type: 'status' };

/** The commands that concern a single register. */
export type KeyCommand =
  | { readonly type: 'read'; readonly key: string }
  | WriteCommand
  /** Stores a tombstone, even if the key was never written. A deletion is never merged with concurrent writes. */
  | { readonly type: 'delete'; readonly key: string }
  /** The cell that this node itself holds, which may be old. */
  | { readonly type: 'inspect'; readonly key: string };

/** Asks this replica for its replies to a client's quorum read: see `QuorumReadVotes`. */
export interface ConsultCommand {
  readonly type: 'consult';
  /** The keys of the registers to read. */
  readonly keys: readonly string[];
  /** Omits the values, because only one of the replicas needs to send them. */
  readonly timestampOnly: boolean;
}

/**
 * The operator's command to give a node a new disk at this address, and to shut out its former disk. It is answered
 * when the new disk has finished copying, or fails with `deadline` after `replaceMs`. Repeating the command waits for
 * the same replacement, and begins no new one.
 */
export interface ReplaceCommand {
  readonly type: 'replace';
  readonly node: NodeId;
  /** The identity of the new disk, as shown in the status of the new server. */
  readonly disk: Incarnation;
  /** `host:port` */
  readonly address: string;
}

/** A step of a change of layout. Without any field it only asks for the report. */
export interface LayoutCommand {
  readonly type: 'layout';
  /** A layout that was chosen. The node takes it if it is later than its own, and belongs to its cluster. */
  readonly learn?: Layout | undefined;
  /**
   * A Paxos ballot for choosing the layout that follows `learn`. The node is asked to promise it, or to accept
   * `proposal` if that is given.
   */
  readonly ballot?: string | undefined;
  readonly proposal?: Layout | undefined;
}

/** A node's answer to a `LayoutCommand`: its layout, its vote on the next one, and how far it has copied. */
export interface LayoutReport extends VoteState {
  readonly node: NodeId;
  readonly disk: Incarnation;
  /** The disks that the node has on record for the nodes with which it shares registers. */
  readonly peers: readonly Peer[];
  readonly layout: Layout;
  /** Whether the node's disk has neither a cluster id nor any cells. */
  readonly isEmpty: boolean;
  readonly isReady: boolean;
  /** Whether the layout is sealed (see `Layout.previous`), and the node has copied all keys that move to it. */
  readonly hasCopied: boolean;
  /**
   * Whether the node has copied all keys that the layout gives it. Release 0.3.0 omits this field and those below,
   * except `founding`.
   */
  readonly isComplete?: boolean | undefined;
  /** How many cells the node holds. */
  readonly cells?: number | undefined;
  /**
   * The sum of the node's positions in the peers' key lists that it has partly copied for the layout. A list leaves the
   * sum with its last page, so progress shows as a change, and not always as a rise. The sum may stay above 0 when
   * `hasCopied` is true, because the node stops once it has copied from a majority of each former replica set.
   */
  readonly copyPosition?: number | undefined;
  /** The peers that share registers with the node, but currently have no link to it. */
  readonly unlinked?: readonly NodeId[] | undefined;
  /** Each node's latest replacement, as far as the reporting node knows, removed nodes included. */
  readonly replaced?: readonly LayoutNode[] | undefined;
  /**
   * The layout's nodes with their stored addresses. A server sets this when it replaces the addresses in `layout` with
   * those that it dials.
   */
  readonly storedNodes?: readonly LayoutNode[] | undefined;
  /**
   * @internal The cluster id of the node's disk, which the server adds to the report. Empty while the disk has none.
   */
  readonly founding?: readonly string[] | undefined;
}

export interface WriteCommand {
  readonly type: 'write';
  readonly key: string;
  readonly value: Uint8Array;
  /**
   * Keeps this write from being merged with others. Otherwise concurrent writes of one key at this node may share one
   * round of messages, in which only the last value is stored. Default false.
   */
  readonly alone?: boolean;
}

/** The answer to a command; `error` replaces it when the command cannot be done, or its outcome is unknown. */
export type RegisterResult =
  | ReadResult
  /**
   * The answer to `consult`, with one reply for each key, in the same order. A reply is undefined if the key is invalid
   * or not held here, or if this node may not answer for it yet. Replies are also undefined from the key at which the
   * total size of the values exceeds `Limits.pageBytes`, except that the first non-empty value is sent at any size.
   */
  | { readonly type: 'consulted'; readonly replies: readonly (ReplicaReply | undefined)[] }
  /** The write or deletion, or a later one that overwrites it, is durable on a majority of the replicas. */
  | { readonly type: 'written'; readonly tag: Tag }
  /** Undefined: this node holds no cell of that key. */
  | { readonly type: 'cell'; readonly cell: Cell | undefined }
  /** `next`: where the next page begins; undefined after the last. */
  | { readonly type: 'cells'; readonly cells: readonly KeyedCell[]; readonly next: number | undefined }
  | { readonly type: 'replaced'; readonly replacement: Replacement }
  | { readonly type: 'status'; readonly status: RegisterStatus }
  | { readonly type: 'layout'; readonly report: LayoutReport }
  | { readonly type: 'error'; readonly error: SynodError };

export interface ReadResult {
  readonly type: 'value';
  /** Undefined if the register was deleted or never written. */
  readonly value: Uint8Array | undefined;
  /** The tag of the write or deletion that was read. Undefined if the register was never written. */
  readonly tag: Tag | undefined;
}

/** One replica's reply about one register, to a client that reads from the replicas directly. */
export interface ReplicaReply {
  /** The timestamp of the replica's durable cell; undefined if it holds none. */
  readonly timestamp: Timestamp | undefined;
  /** Undefined if the register was deleted or never written, or if only the timestamp was requested. */
  readonly value: Uint8Array | undefined;
  /** The number of replicas of this register. */
  readonly replicas: number;
  readonly basis: QuorumId;
}

export interface RegisterStatus {
  readonly node: NodeId;
  readonly incarnation: Incarnation;
  /** The identity of this node's disk. */
  readonly identity: Incarnation;
  readonly standing: MemberState;
  /** Whether this node is admitted to all its replica sets. Even then, it does not serve keys that are moving. */
  readonly ready: boolean;
  /** Set while this node's layout is sealed: a change has been chosen, and the keys that move are not served yet. */
  readonly isSealed?: true;
  /** Set while this node has yet to copy keys that a layout has given it. */
  readonly isIncomplete?: true;
  /** Each node's latest known replacement, if the operator made it, in natural order of the nodes. */
  readonly replacements: readonly Replacement[];
  /** How many cells this node holds, tombstones included. */
  readonly cells: number;
  /** How many keys have operations running or waiting here. */
  readonly active: number;
  /** The nodes that share registers with this one, in natural order of their names (S2 before S10). */
  readonly peers: readonly PeerStatus[];
}

export interface PeerStatus {
  readonly node: NodeId;
  readonly linked: boolean;
  /** The identity of the peer's disk as this node knows it; undefined if none is on record. */
  readonly identity: Incarnation | undefined;
  /** Whether the peer has confirmed that it has stored the identity of this node's disk. */
  readonly knowsThis: boolean;
}
