// The optional part of the contract in `machine.ts`: what a machine and its loop tell each other about disks and cluster
// ids. Only a protocol in which a new disk can replace a lost one needs it. Say that S1 loses its disk, and with it its
// promises. Its peers must then tell the new disk from the old one, and from a disk of another cluster.
import type { NodeId } from '../node-id.js';

/** A disk's claim that peers have admitted it, that is, recorded it as the disk that votes under its node's name. */
export interface Admission {
  /** The disk's identity in the protocol. */
  readonly identity: string;
  /** The peers that admitted it. */
  readonly by: readonly NodeId[];
  /**
   * Peers with which it may serve although they have not admitted it, because a configuration names it. They count its
   * messages as those of this disk, but never refuse it for good: they may only have missed its admission.
   */
  readonly namedTo?: readonly NodeId[];
  /** The identities by which it knows the disks of peers. Another disk of such a peer may have missed its admission. */
  readonly peerDisks?: ReadonlyMap<NodeId, string>;
}

/** What a machine knows about its cluster. The loop needs it to keep the histories of a cluster name apart. */
export interface ClusterView {
  /**
   * What this disk is. An `empty founder` would vote once its peers have recorded it, and an `empty joiner` only after a
   * change of membership. A `sole founder` has founded its cluster alone, and nobody has joined it.
   */
  readonly role: 'empty founder' | 'empty joiner' | 'sole founder' | 'voter' | 'other';
  readonly members: readonly NodeId[];
  readonly voters: readonly NodeId[];
  /** @internal Further servers of its configuration. They are not its members, but what they claim must not be forgotten. */
  readonly listed?: readonly NodeId[];
  /** @internal The servers that must come to have one cluster id, if they may be more than its members. */
  readonly group?: ReadonlySet<NodeId> | undefined;
  /** The founders of which this node knows no disk, so that it would record the first one that it meets. */
  readonly vacant: readonly NodeId[];
  /** The name of the history that this node has just founded, if the founders have agreed on one. */
  readonly founding?: readonly string[];
}

/** @internal Tells a machine whose view has a `group` what its present step may do. See `disk/group-bootstrap.ts`. */
export interface ClusterIdSource {
  /** Whether the disk has a cluster id, or would get a safe one if this step gave the machine a history. */
  isIdAvailable(isReplacing?: boolean): boolean;
  /** Whether the sender of this step's message is known to have the id of this disk's group. */
  readonly isSenderOfGroup: boolean;
}

/** What the loop adds to a delivered message. */
export interface SenderDisk {
  /** Set if the sender claims that this node admitted its disk under that identity. */
  readonly disk?: string;
  /** Peers on empty disks, whose word must neither admit this disk nor end an admitted one. */
  readonly unproven?: readonly NodeId[];
}

/** The members of a machine through which the loop learns about its disk and its cluster. */
export interface DiskMembers {
  /**
   * The peers that have admitted this disk, for protocols in which a new disk can replace a lost one. The loop sends it
   * in every handshake, so that a superseded disk cannot pass for a new one.
   */
  readonly admission?: Admission | undefined;
  /**
   * Whether this node has admitted another disk of `peer` after the one with this identity. The loop then refuses the link.
   *
   * @param knownAs - The identity by which that disk knows this node's, if it says so.
   */
  isSuperseded?(peer: NodeId, identity: string, knownAs?: string): boolean;
  /**
   * Whether this disk belongs to one history of its cluster: it was admitted, or has taken data from a peer. From then on
   * the loop passes on no message with another cluster id. It needs `clusterView`.
   */
  readonly hasHistory?: boolean;
  /** What it knows about its cluster, and which peers have recorded this disk as a founder's. */
  clusterView?(): ClusterView & { readonly admittedBy: readonly NodeId[] };
  /** @internal Is called once, before the first step. */
  useIdSource?(source: ClusterIdSource): void;
}
