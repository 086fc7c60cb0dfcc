import type { NodeId } from '@synod/kernel';

/**
 * The operations behind the admin service. Every method may throw, or reject with, a `SynodError`: `unknown_server` for
 * a peer that is not in this cluster, `invalid_argument` for a failpoint that does not exist. Silences fail with
 * `unknown_key` or `unknown_token` for a subject that is not configured, and with `invalid_argument` on a server that
 * has no registers, tokens or phases.
 */
export interface AdminBackend {
  /** Keeps links to exactly these peers, or to all if `undefined`. The list may include the server itself. */
  setLinks(peers: readonly NodeId[] | undefined): void | Promise<void>;
  /** Allows links to these peers again; the other links stay as they are. */
  connect(peers: readonly NodeId[]): void | Promise<void>;
  /** Cuts the links to these peers, both directions, until they are allowed again. */
  disconnect(peers: readonly NodeId[]): void | Promise<void>;
  setFaults(faults: LinkFaults): void | Promise<void>;
  setFailpoint(failpoint: Failpoint): void | Promise<void>;
  failpoints(): readonly FailpointState[];
  /** Starts a silence. It adds to earlier silences, and never lifts one. */
  silence(silence: SilenceOrder): void | Promise<void>;
  /**
   * Lifts the silence of a register or a token, or all silences if neither is given. Dropped messages are not resent.
   */
  unsilence(subject: SilenceSubject): void | Promise<void>;
  /** Permanently assigns a new disk and address to another server. */
  replace(replacement: Replacement): Promise<Replaced>;
  /** Yields a description of the store, then a consistent snapshot of its records from `fromKey` on. */
  backup?(fromKey: string): AsyncIterable<BackupPage>;
  /** Begins a graceful stop. Called after the request has been answered. */
  shutdown(): void;
}

/** A part of a server's store. Only the first page has `store`. */
export interface BackupPage {
  readonly store: StoreDescription | undefined;
  readonly records: { readonly key: string; readonly value: Uint8Array }[];
}

/** Identifies the store that a backup reads. */
export interface StoreDescription {
  readonly cluster: string;
  readonly server: NodeId;
  readonly format: string;
  /** The hash of the configuration. It is equal on all servers that work together. */
  readonly fingerprint: string;
  /**
   * A backup is complete if it has the stores of a majority of each of these sets of servers. The list is empty if this
   * store alone is enough.
   */
  readonly replicaSets: { readonly servers: NodeId[] }[];
  /** The cluster id, in the form of `NodeStatus.founding`. */
  readonly founding?: string | undefined;
}

/** The server to replace, and the disk and address of its replacement. */
export interface Replacement {
  readonly server: NodeId;
  /** The identity of the new disk: 16 hexadecimal digits. */
  readonly disk: string;
  /** `host:port` of the new server. */
  readonly address: string;
}

/** Where a replacement is recorded: in a block for the ledger, in the agreed configuration for registers. */
export type Replaced = ReplacedByBlock | ReplacedByConfiguration;

export interface ReplacedByBlock {
  readonly type: 'block';
  readonly height: number;
  /** Sequence number of the former disk's last entry that is in a block; 0 if none. Its later entries are lost. */
  readonly sequence: number;
}

export interface ReplacedByConfiguration {
  readonly type: 'configuration';
  /** How often this server was replaced. */
  readonly version: number;
}

/** Messages to drop silently while the link stays up. Replaces the previous faults; empty lists clear them. */
export interface LinkFaults {
  /** Messages sent to these peers. */
  readonly dropTo: readonly NodeId[];
  /** Messages received from these peers. */
  readonly dropFrom: readonly NodeId[];
}

/** Arms a named point in the code, or disarms it. */
export interface Failpoint {
  readonly name: string;
  /** `kill`: the process kills itself with SIGKILL, without flushing. `off`: disarms the failpoint. */
  readonly action: 'kill' | 'off';
  /** Acts when the point is reached for the n-th time from now, from 1. */
  readonly hits: number;
}

export interface FailpointState {
  readonly name: string;
  /** How often it was reached in this incarnation of the server. */
  readonly reached: number;
  /** Hits left until it acts; 0 if it is not armed. */
  readonly armed: number;
}

/** At most one field is set. With neither, the subject is the whole server. */
export interface SilenceSubject {
  /** The register of this key. */
  readonly key?: string;
  /** The token of this id. */
  readonly token?: string;
}

/** A request for a silence: a test fault in which a server drops its messages and answers about a subject. */
export interface SilenceOrder extends SilenceSubject {
  /** Undefined covers both phases, and messages that belong to neither. */
  readonly phase: 'read' | 'write' | undefined;
  /** Delay before the silence starts, in milliseconds: a whole number below 2^32. */
  readonly afterMs: number;
}
