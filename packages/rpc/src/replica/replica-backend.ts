import type { NodeId } from '@synod/kernel';
import type { BuildInfo } from '@synod/kernel/internal/build-info';

/** What the replica service needs from a server. A `SynodError` from any method reaches the caller unchanged. */
export interface ReplicaBackend {
  status(): ReplicaStatus;
  addServer(server: NewMember): Promise<void>;
  removeServer(id: NodeId): Promise<void>;
}

/** A server to add to a cluster. */
export interface NewMember {
  readonly id: NodeId;
  /** The `host:port` at which the other members reach it. */
  readonly address: string;
  /** True for a member without a vote. */
  readonly learner?: boolean;
}

/** One server's view of its cluster, as `replica.status()` of `@synod/replica` returns it. */
export interface ReplicaStatus {
  readonly id: NodeId;
  readonly leader: NodeId | undefined;
  readonly hasMajority: boolean;
  readonly members: readonly ReplicaMember[];
  /** The last block committed here. */
  readonly height: number;
  /** The last command applied here. */
  readonly index: number;
  /** The number of blocks that this server knows to be committed and has not applied. */
  readonly lag: number;
  /** The oldest block still stored. */
  readonly firstHeight: number;
  readonly snapshot: { readonly height: number; readonly index: number; readonly bytes: number } | undefined;
  /** @internal The build that the server runs. Releases up to 0.6.0 do not report it. */
  readonly build?: BuildInfo | undefined;
}

/** One member, as the reporting server sees it. */
export interface ReplicaMember {
  readonly id: NodeId;
  readonly address: string;
  /** A `joining` member becomes a voter once it has caught up. */
  readonly role: 'voter' | 'joining' | 'learner';
  readonly connected: boolean;
  /** How many blocks it is behind. Only the leader knows this. */
  readonly lag: number | undefined;
}
