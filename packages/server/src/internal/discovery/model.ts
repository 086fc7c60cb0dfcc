// The types for the discovery of instances: servers with identical configurations that find each other through the
// option `discover`. Real servers and the simulator each implement `DiscoveryPorts`.
import { historyRecord, type Clock, type NodeId } from '@synod/kernel';
import type { InstanceDescription, NodeDescription, ServerAddress } from '@synod/rpc/server';

/** A server's description of itself, for an instance that has discovered it. */
export type Profile = Pick<NodeDescription, 'cluster' | 'server' | 'disk' | 'servers'> & InstanceDescription;
export type { InstanceDescription };

/** The outcome of asking the server at an address to describe itself. */
export type Reply =
  | { readonly type: 'answer'; readonly profile: Profile }
  /**
   * A server listens at the address, but TLS or its access rules have refused the request, so its identity is unknown.
   */
  | { readonly type: 'refusal'; readonly reason: string }
  | { readonly type: 'silence'; readonly reason: string };

/** The facts about an instance's replicated log that discovery needs. */
export interface LogState extends Pick<InstanceDescription, 'height' | 'isSoleVoter' | 'mostVoters' | 'hasMajority'> {
  /** Whether this instance has learned, while it had no data, that its cluster exists already. */
  readonly knowsCluster: boolean;
  /**
   * The disks of the initial members with which this instance has agreed to bootstrap a cluster. Empty if there is no
   * such agreement.
   */
  readonly pledgedDisks: readonly string[];
}

/** An instance's view of its own state. */
export interface OwnState extends LogState, Pick<Profile, 'cluster' | 'server' | 'disk' | 'founding'> {
  /** Whether the instance's disk has no cluster id yet, and would adopt that of any cluster that admits it. */
  readonly isEmpty: boolean;
}

/**
 * The conclusions that discovery passes to the replication protocol, together with the list of servers (see `found`).
 */
export interface DiscoveryResult {
  /**
   * Whether the instance has passed the check for running copies of its disk, and has not been superseded since. While
   * this is false, it neither wins a pre-vote nor becomes ready. A leader can still hand over to it.
   */
  readonly mayServe: boolean;
  /**
   * Set if another copy of this disk has taken its place, so that it must never serve again. The text is for the
   * operator.
   */
  readonly whySuperseded: string | undefined;
  /**
   * Whether a member of a cluster with the same name has answered at an address from `discover` while this instance was
   * empty. If so, this instance must never bootstrap a cluster.
   */
  readonly hasMetMember: boolean;
  /**
   * The largest number of voters that the cluster has had at once, according to the discovered members. 0 while this
   * instance is empty.
   */
  readonly mostVoters: number;
  /**
   * The peers whose hosts refuse connections, which suggests that no process listens there. See
   * `DiscoveryPorts.notListening`.
   */
  readonly notListening?: readonly NodeId[];
}

export interface DiscoveryPorts {
  readonly clock: Clock;
  /**
   * Identifies this start of the server. The values sort by the time of the start, on each server's own clock. See
   * `InstanceDescription.run`.
   */
  readonly run: string;
  own(): OwnState;
  /**
   * Whether discovery should poll often, because the instance is not ready, knows too few members, or cannot reach one.
   */
  isNeeded(): boolean;
  /**
   * Looks up the addresses of the option `discover`. `done` gets them or an error message, and is never called if the
   * lookup hangs.
   */
  lookUp(done: (result: readonly string[] | string) => void): void;
  /**
   * Asks the server at an address to describe itself. `done` is called exactly once, asynchronously and within seconds.
   */
  ask(address: string, done: (reply: Reply) => void): void;
  /** The peers whose links are up. */
  linked(): readonly ServerAddress[];
  /**
   * The peers whose hosts refuse connections, which suggests that no process listens there. Peers that only time out
   * are not included.
   */
  notListening(): readonly NodeId[];
  /** Why a peer refuses the link, if it does. */
  refusalOf(peer: NodeId): string | undefined;
  /** Sets the servers to link to, beside the members. */
  linkTo(servers: readonly ServerAddress[]): void;
  /**
   * Reports the state of the discovery. `result` has the ids of the servers at all listed addresses, or else describes
   * a problem, in which case the instance must not bootstrap a cluster.
   */
  found(result: readonly NodeId[] | string, findings: DiscoveryResult): void;
  /**
   * Reports a split brain: `peer` may accept writes under this cluster's name that this server will never see. Called
   * repeatedly while that lasts.
   */
  otherHistory(peer: NodeId, reason: string): void;
  warn(kind: string, message: string): void;
}

/** A server that has answered at an address. */
export interface Sighting extends Profile {
  readonly address: string;
  readonly relation: Relation;
}

/**
 * How a discovered server relates to this instance. `other name` and `other history` mean another cluster name or
 * cluster id. A `copy` is another process on a copy of this instance's disk. A `member` has this instance's cluster id,
 * or any id if the instance has none yet. An `empty` server has no cluster id.
 */
type Relation = 'itself' | 'other name' | 'other history' | 'copy' | 'member' | 'empty';

export function relationOf(other: Profile, own: OwnState, ownRun: string): Relation {
  if (other.run === ownRun) return 'itself';
  if (other.cluster !== own.cluster) return 'other name';
  if (historyRecord.differ(other.founding, own.founding)) return 'other history';
  if (other.server === own.server) {
    // Copies can have different disk ids, because a restored store gets its id only at its first start. So two servers
    // with the same name also count as copies if each is its cluster's only voter.
    const areBothSoleVoters = other.isSoleVoter && own.isSoleVoter;
    if (other.disk === own.disk || areBothSoleVoters) return 'copy';
  }
  return other.founding.length > 0 ? 'member' : 'empty';
}
