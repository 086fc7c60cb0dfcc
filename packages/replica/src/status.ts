import type { NodeId } from '@synod/kernel';

/** A server of the cluster, as one replica sees it. */
export interface MemberStatus {
  readonly id: NodeId;
  readonly address: string;
  /** A `voter` counts towards majorities. A `joining` server votes once it has caught up. A `learner` has no vote. */
  readonly role: 'voter' | 'joining' | 'learner';
  /** Whether this replica has a link to the member. True for the replica itself. */
  readonly connected: boolean;
  /**
   * How many blocks the member is behind the leader. Undefined unless this replica is the leader and knows the member's
   * height.
   */
  readonly lag: number | undefined;
}

/** A difference between the states of servers. */
export interface Divergence {
  /**
   * `diverged`: a majority of the voters contradicts this server. `disputed`: servers differ, and no majority says which
   * one is right.
   */
  readonly verdict: 'diverged' | 'disputed';
  /** The difference showed in the blocks from `firstHeight` to `lastHeight`, inclusive. Its cause may be earlier. */
  readonly firstHeight: number;
  readonly lastHeight: number;
  /** A description of the difference and its remedy, for the operator. */
  readonly message: string;
}

/** A replica's local view of the cluster and of its own progress, as `status()` returns it. */
export interface ReplicaStatus {
  readonly id: NodeId;
  /** The current leader. It may be outdated, so it cannot serve as a lock. */
  readonly leader: NodeId | undefined;
  /** Whether this replica reaches a leader with a majority. It stays true during a quick change of leader. */
  readonly hasMajority: boolean;
  /**
   * Whether this replica can serve calls, for a readiness probe. The field is always set. `/readyz` is slightly
   * stricter: for example, the leader or a relay must also respond. With `discover`, `ready` means that the replica reaches a
   * majority, is not refusing calls as diverged, and since its start has caught up and become a voter if one was
   * lacking.
   */
  readonly ready?: boolean;
  /** With `discover`: why this replica is not ready, and what to do if that lasts. */
  readonly problem?: string | undefined;
  readonly members: readonly MemberStatus[];
  /** The last block that is committed here. */
  readonly height: number;
  /** The `position.index` that the state has reached. */
  readonly index: number;
  /** How many committed blocks this replica knows of and has not applied. */
  readonly lag: number;
  /** The height at which this replica's log begins. If the log holds no block, this is the height of the next one. */
  readonly firstHeight: number;
  /** The last snapshot. */
  readonly snapshot: { readonly height: number; readonly index: number; readonly bytes: number } | undefined;
  /** The `version` that is active in the cluster, as far as this replica has applied the log. */
  readonly version?: string | number | undefined;
  /**
   * This server's own `version`. While an earlier one is active, its commands wait, unless their `sufficientVersion`
   * allows that one.
   */
  readonly ownVersion?: string | number | undefined;
  /** Set if the comparison of states has found that this server has diverged, or that servers are in dispute. */
  readonly divergence?: Divergence | undefined;
}

/** The events of a replica. Each carries the new status; the event `status` is also emitted after any of the others. */
export interface ReplicaEvents {
  leader: [status: ReplicaStatus];
  members: [status: ReplicaStatus];
  majority: [status: ReplicaStatus];
  lag: [status: ReplicaStatus];
  snapshot: [status: ReplicaStatus];
  status: [status: ReplicaStatus];
}

/** The name of any event of a replica. */
export type ReplicaEventName = keyof ReplicaEvents | 'version' | 'divergence';

export const eventNames: readonly ReplicaEventName[] = [
  'leader',
  'members',
  'majority',
  'lag',
  'snapshot',
  'version',
  'divergence',
  'status',
];
