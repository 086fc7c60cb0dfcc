import type { NodeId, PerformanceReport, ServerEvent, TracedMessage } from '@synod/kernel';
import type { PeerState } from '../peer/link-event.js';

/** What the node service needs from a server, whatever it serves. */
export interface NodeBackend {
  /** Who this is, and who the others are. */
  readonly description: NodeDescription;
  /** Without it, `Status` is refused. */
  status?(): Promise<NodeStatus>;
  performance(options: PerformanceOptions): PerformanceReport;
  /** Tells of every event until the returned function is called. Listeners do not throw. */
  onEvent(listener: (event: ServerEvent) => void): () => void;
  /** Tells of every message to and from peers until the returned function is called. Listeners do not throw. */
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
  /** What it serves, by full name: `synod.ledger.v1.LedgerService` and so on. */
  readonly services: readonly string[];
  /** The identity of its disk, 16 hexadecimal digits; empty where disks have none. */
  readonly disk: string;
  /** Started as a replacement, it waits to be accepted. */
  readonly waits: boolean;
  /** Which replacement of the server gave it its place, as its peers count them; 0 for its first disk. */
  readonly since: number;
}

/** What a server knows without asking its peers. */
export interface NodeStatus {
  /** Why it is not ready; undefined if it is. */
  readonly problem?: string | undefined;
  /** It takes part, and a majority responds to it. */
  readonly hasMajority: boolean;
  /** The last block that is committed here. */
  readonly height?: number | undefined;
  /** How many committed blocks it knows of and has not applied. */
  readonly lag?: number | undefined;
  readonly leader?: NodeId | undefined;
  readonly peers: readonly PeerState[];
  /** The highest link version that all members speak; undefined while a link is down. */
  readonly commonVersion?: number | undefined;
  /** The disks that name the founding of its cluster, separated by spaces. Servers of one history have one in common. */
  readonly founding?: string | undefined;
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
