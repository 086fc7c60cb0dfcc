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

/** The vocabularies of the register machine. */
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
  /** The cells that this node itself holds, tombstones included, from a position on: 0, or the `next` of a page. */
  | { readonly type: 'cells'; readonly from: number; readonly limit: number }
  | ReplaceCommand
  | LayoutCommand
  | { readonly type: 'status' };

/** What concerns one register. */
export type KeyCommand =
  | { readonly type: 'read'; readonly key: string }
  | WriteCommand
  /** Leaves a tombstone, written or not before. Never combined with another operation. */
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
 * The operator's decision: from now on the node has this disk, at this address, and never again its former one. Answered
 * when the new disk holds what it must; the same command again waits for the same.
 */
export interface ReplaceCommand {
  readonly type: 'replace';
  readonly node: NodeId;
  /** As the status of the new server says. */
  readonly disk: Incarnation;
  /** `host:port` */
  readonly address: string;
}

/** A step of a change of layout. Without any field it only asks for the report. */
export interface LayoutCommand {
  readonly type: 'layout';
  /** A layout that was chosen. The node takes it if it is later than its own. */
  readonly learn?: Layout | undefined;
  /** Asks for a promise in the instance after `learn`, or with `proposal` for a vote. */
  readonly ballot?: string | undefined;
  readonly proposal?: Layout | undefined;
}

export interface LayoutReport extends VoteState {
  readonly node: NodeId;
  readonly disk: Incarnation;
  /** The disks of the nodes with which it shares registers. */
  readonly peers: readonly Peer[];
  readonly layout: Layout;
  /** It has never been part of a cluster. */
  readonly isEmpty: boolean;
  readonly isReady: boolean;
  /** The layout is sealed, and this node holds all keys that move to it. */
  readonly hasCopied: boolean;
  /** It has copied all that this layout gives it. Release 0.3.0 reports neither this nor what follows. */
  readonly isComplete?: boolean | undefined;
  /** How many cells it holds. */
  readonly cells?: number | undefined;
  /** How far it has read through the keys of its peers, while it copies. */
  readonly copyPosition?: number | undefined;
  /** The nodes with which it shares registers, and has no link. */
  readonly unlinked?: readonly NodeId[] | undefined;
  /** The latest replacement of each node that had one, removed nodes included. */
  readonly replaced?: readonly LayoutNode[] | undefined;
  /** The nodes of the layout as they are stored, if a server has put the addresses that it dials into `layout`. */
  readonly storedNodes?: readonly LayoutNode[] | undefined;
  /** @internal The cluster id of its disk, which its server adds. Empty while it has none. */
  readonly founding?: readonly string[] | undefined;
}

export interface WriteCommand {
  readonly type: 'write';
  readonly key: string;
  readonly value: Uint8Array;
  /** Not to be combined with other writes, because what follows rests on this very write. Default false. */
  readonly alone?: boolean;
}

/** The answer to a command; `error` replaces it when the command cannot be done, or its outcome is unknown. */
export type RegisterResult =
  | ReadResult
  /**
   * In order of the keys. A reply is undefined if the key is invalid or not held here, if this node is not ready, or if
   * the earlier values already fill the answer.
   */
  | { readonly type: 'consulted'; readonly replies: readonly (ReplicaReply | undefined)[] }
  /** A write or a delete: durable on a majority. */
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
  /** Undefined if it was never written; a deleted one has the tag of its deletion. */
  readonly tag: Tag | undefined;
}

/** What one replica says of one register. */
export interface ReplicaReply {
  /** The timestamp of its durable cell; undefined if it holds none. */
  readonly timestamp: Timestamp | undefined;
  /** Undefined if there is none, or it was not asked for. */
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
  /** Whether it is ready to serve all its registers. */
  readonly ready: boolean;
  /** Set while its layout is sealed, so that the keys that move are paused. */
  readonly isSealed?: true;
  /** Set while it lacks keys that a layout has given it. */
  readonly isIncomplete?: true;
  /** The operator's replacements that this node knows, in natural order of the nodes. */
  readonly replacements: readonly Replacement[];
  /** How many cells this node holds, tombstones included. */
  readonly cells: number;
  /** How many keys have operations running or waiting here. */
  readonly active: number;
  /** In natural order. */
  readonly peers: readonly PeerStatus[];
}

export interface PeerStatus {
  readonly node: NodeId;
  readonly linked: boolean;
  /** The identity of the peer's disk as this node knows it; undefined before they met. */
  readonly identity: Incarnation | undefined;
  /** The peer knows this node's disk, durably. */
  readonly knowsThis: boolean;
}
