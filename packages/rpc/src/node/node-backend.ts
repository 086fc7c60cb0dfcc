import type { NodeId, PerformanceReport, ServerEvent, TracedMessage } from '@synod/kernel';
import type { BuildInfo } from '@synod/kernel/internal/build-info';
import type { PeerState } from '../peer/link-event.js';

/** What the node service needs from a server, whatever it serves. */
export interface NodeBackend {
  /** This server's identity and the members of its cluster. */
  readonly description: NodeDescription;
  /** Returns the server's status. If this method is missing, calls of `Status` are refused. */
  status?(): Promise<NodeStatus>;
  performance(options: PerformanceOptions): PerformanceReport;
  /** Calls `listener` with every event until the returned function is called. Listeners must not throw. */
  onEvent(listener: (event: ServerEvent) => void): () => void;
  /** Calls `listener` with every peer message until the returned function is called. Listeners must not throw. */
  onMessage(listener: (message: TracedMessage) => void): () => void;
  /** The last events that are still kept, oldest first, at most `count`. */
  events(count: number): readonly ServerEvent[];
}

export interface NodeDescription {
  /** The cluster's id. */
  readonly cluster: string;
  readonly server: NodeId;
  /** All servers of the cluster, in natural order. */
  readonly servers: readonly ServerAddress[];
  /** The full names of the server's services, such as `synod.ledger.v1.LedgerService`. */
  readonly services: readonly string[];
  /**
   * The identity of the server's disk, as 16 hexadecimal digits. It is empty if this kind of server does not identify
   * disks.
   */
  readonly disk: string;
  /** Whether the server was started as a replacement, and still waits to be accepted. */
  readonly waits: boolean;
  /** Identifies the replacement that admitted this disk, and rises with each one; 0 for the server's first disk. */
  readonly since: number;
  /** @internal The build that the server runs. Releases up to 0.6.0 do not report it. */
  readonly build?: BuildInfo | undefined;
  /** @internal Reported only by a server with the option `discover`, once it has opened its store. */
  readonly instance?: InstanceDescription | undefined;
}

/** @internal What instances (servers with the option `discover`) must know about each other before they link. */
export interface InstanceDescription {
  /** Names this start of the server. A later start sorts after an earlier one, as far as the clocks agree. */
  readonly run: string;
  /** The state of the instance's check that no other process serves on a copy of its disk. */
  readonly phase: 'checking' | 'deferring' | 'serving' | 'superseded';
  /**
   * The cluster id, as a list of disk names (see `NodeStatus.founding`). It is empty while the instance has no cluster.
   */
  readonly founding: readonly string[];
  /** The last block that is committed there. */
  readonly height: number;
  /** Whether it commits blocks without any peer. */
  readonly isSoleVoter: boolean;
  /** The most voters that its cluster has had at once, as far as it knows. */
  readonly mostVoters: number;
  /** Whether it reaches a leader with a majority. */
  readonly hasMajority: boolean;
}

/** What a server knows without asking its peers. */
export interface NodeStatus {
  /** Why the server is not ready; undefined if it is ready. */
  readonly problem?: string | undefined;
  /** What needs an operator's attention although it does not affect readiness, such as an unfinished change of layout. */
  readonly warning?: string | undefined;
  /** Whether the server has joined the protocol, and a majority responds to it. */
  readonly hasMajority: boolean;
  /** The last block that is committed here. */
  readonly height?: number | undefined;
  /** How many committed blocks it knows of and has not applied. */
  readonly lag?: number | undefined;
  readonly leader?: NodeId | undefined;
  readonly peers: readonly PeerState[];
  /** The highest link version that all members speak; undefined while a link is down. */
  readonly commonVersion?: number | undefined;
  /**
   * The cluster id, which is a list of disk names, separated by spaces. Two servers have the same cluster id if their
   * lists have a name in common.
   */
  readonly founding?: string | undefined;
  /** Only for a replica whose application has a `version`. The text `none` stands for code without one. */
  readonly versions?:
    | {
        readonly own: string;
        /** Undefined while the log has no command. */
        readonly active?: string | undefined;
        /**
         * Why the server's own version is not active yet, set while its commands wait for that. It does not affect
         * readiness.
         */
        readonly wait?: string | undefined;
      }
    | undefined;
}

export interface ServerAddress {
  readonly id: NodeId;
  /** `host:port` */
  readonly address: string;
}

export interface PerformanceOptions {
  /** How many of the last requests to list one by one, at most. */
  readonly recent: number;
}
