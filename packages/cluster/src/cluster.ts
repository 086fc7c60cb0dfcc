import type { NodeId } from '@synod/kernel';

/** Everything the servers of one cluster are configured with. Plain data. */
export interface Cluster {
  readonly id: string;
  /** In natural order of their ids. */
  readonly servers: readonly ClusterServer[];
  readonly ledger: LedgerConfig;
  /** As written; empty if none are configured. */
  readonly registers: readonly RegisterConfig[];
  /** Path of a token replication scheme, as written. */
  readonly tokens: string | undefined;
  /** Absent: connections are in plain text. */
  readonly tls?: ClusterTls;
  /** Absent if every caller may do everything. */
  readonly access?: AccessConfig | undefined;
}

/** Roles and rights, by the common name of a certificate. Everything else is denied. */
export interface AccessConfig {
  /** May do everything but act as a server. */
  readonly admins?: readonly string[] | undefined;
  /** Replicas that may join although no admin has added them. The cluster's servers need not be listed. */
  readonly peers?: readonly string[] | undefined;
  readonly clients?: Readonly<Record<string, ClientAccess>> | undefined;
}

/** The rights of one client. Each list holds names, or prefixes followed by `*`. */
export interface ClientAccess {
  /** Accounts that it may transfer from, and whose statements and balances it may read. */
  readonly debit?: readonly string[] | undefined;
  /** More accounts whose balances it may read. */
  readonly balance?: readonly string[] | undefined;
  /** More accounts whose statements and balances it may read. */
  readonly statement?: readonly string[] | undefined;
  /** Accounts that it may open. */
  readonly open?: readonly string[] | undefined;
  /** Keys that it may read and watch. */
  readonly read?: readonly string[] | undefined;
  /** Keys that it may write, delete and read. */
  readonly write?: readonly string[] | undefined;
  /** Ids of tokens. `write` includes creating, dropping and reading. */
  readonly tokens?: Pick<ClientAccess, 'read' | 'write'> | undefined;
}

/** The PEM files of a cluster, as absolute paths. `{id}` in `cert` and `key` stands for a server's id. */
export interface ClusterTls {
  readonly ca: string;
  /** Absent only if every server names its own. */
  readonly cert?: string;
  readonly key?: string;
  /** Default `required`. */
  readonly clientCertificate?: 'required' | 'optional';
}

export interface ClusterServer {
  readonly id: NodeId;
  /** `host:port` of clients and peers. */
  readonly address: string;
  /** `host:port` of health and metrics. */
  readonly admin: string | undefined;
  /** Absolute paths that replace those of the cluster's `tls`. */
  readonly tls?: { readonly cert: string; readonly key: string };
}

export interface LedgerConfig {
  /** The initial balance of accounts that name none. */
  readonly initial: bigint;
  /** In natural order of their ids. */
  readonly accounts: readonly AccountConfig[];
  /** What stands before the first block: see `genesis`. */
  readonly genesis: string;
}

export interface AccountConfig {
  readonly id: string;
  /** The server that executes its outgoing transfers. */
  readonly home: NodeId;
  readonly initial: bigint;
}

export interface RegisterConfig {
  /** A key, or a prefix followed by `*`. */
  readonly key: string;
  /** The one server that writes, or `any` (which names no server). */
  readonly writer: NodeId;
  /** In natural order, without duplicates. */
  readonly readers: readonly NodeId[];
}
