// What the discovery of identical instances works with. Servers and the simulator each provide the ports.
import { historyRecord, type Clock, type NodeId } from '@synod/kernel';
import type { InstanceDescription, NodeDescription, ServerAddress } from '@synod/rpc/server';

/** What a server says about itself to an instance that has discovered it. */
export type Profile = Pick<NodeDescription, 'cluster' | 'server' | 'disk' | 'servers'> & InstanceDescription;
export type { InstanceDescription };

/** The outcome of one question to an address. */
export type Reply =
  | { readonly type: 'answer'; readonly profile: Profile }
  /** A server is there, but TLS or its access rules keep it from saying which. */
  | { readonly type: 'refusal'; readonly reason: string }
  | { readonly type: 'silence'; readonly reason: string };

/** What an instance's protocol contributes to its discovery. */
export interface LogState extends Pick<InstanceDescription, 'height' | 'isSoleVoter' | 'mostVoters' | 'hasMajority'> {
  /** Whether it is an empty instance that has ever met a member. */
  readonly knowsCluster: boolean;
  /** The disks of the founders, if it has agreed to a founding. */
  readonly pledgedDisks: readonly string[];
}

/** What an instance knows about itself. */
export interface OwnState extends LogState, Pick<Profile, 'cluster' | 'server' | 'disk' | 'founding'> {
  /** Whether its disk would take the history of any cluster that admits it. */
  readonly isEmpty: boolean;
}

/** What the protocol must know of the discovery so far, beside whether it may found a cluster. */
export interface Findings {
  /** False until it has looked for copies of its disk. Until then it neither leads nor becomes ready. */
  readonly mayServe: boolean;
  /** Why this disk must never serve again, if so. */
  readonly whySuperseded: string | undefined;
  /** A member of a cluster of its name has answered, so it must never found one. */
  readonly hasMetMember: boolean;
  /** The most voters that a member of its cluster has reported. */
  readonly mostVoters: number;
  /** See `DiscoveryPorts.notListening`. */
  readonly notListening?: readonly NodeId[];
}

export interface DiscoveryPorts {
  readonly clock: Clock;
  /** See `InstanceDescription.run`. */
  readonly run: string;
  own(): OwnState;
  /** Whether the instance is not ready, or misses a member. */
  isNeeded(): boolean;
  /** Asks `discover`. `done` gets the addresses, or why there are none. It may never be called. */
  lookUp(done: (result: readonly string[] | string) => void): void;
  /** Asks the server at an address about itself. `done` is called once, later and within seconds. */
  ask(address: string, done: (reply: Reply) => void): void;
  /** The peers whose links are up. */
  linked(): readonly ServerAddress[];
  /** The members whose host answers that no process listens at their address. A silent one is not among them. */
  notListening(): readonly NodeId[];
  /** Why a peer refuses the link, if it does. */
  refusalOf(peer: NodeId): string | undefined;
  /** Sets the servers to link to, beside the members. */
  linkTo(servers: readonly ServerAddress[]): void;
  /** `result`: the servers at all addresses, or what is wrong. With the latter, the instance founds no cluster. */
  found(result: readonly NodeId[] | string, findings: Findings): void;
  /** A server takes writes under the cluster's name that this one will never see. Called for as long as that lasts. */
  otherHistory(peer: NodeId, reason: string): void;
  warn(kind: string, message: string): void;
}

/** A server that has answered at an address. */
export interface Sighting extends Profile {
  readonly address: string;
  readonly relation: Relation;
}

/**
 * What a server is to the instance that has discovered it. A `copy` is another process on a copy of its disk. A `member`
 * has the instance's history, or any if the instance has none yet. An `empty` server has no history.
 */
type Relation = 'itself' | 'other name' | 'other history' | 'copy' | 'member' | 'empty';

export function relationOf(other: Profile, own: OwnState, ownRun: string): Relation {
  if (other.run === ownRun) return 'itself';
  if (other.cluster !== own.cluster) return 'other name';
  if (historyRecord.differ(other.founding, own.founding)) return 'other history';
  if (other.server === own.server) {
    // A restored store gets its identity at its first start, so copies that were made before have one each.
    const areBothSoleVoters = other.isSoleVoter && own.isSoleVoter;
    if (other.disk === own.disk || areBothSoleVoters) return 'copy';
  }
  return other.founding.length > 0 ? 'member' : 'empty';
}
