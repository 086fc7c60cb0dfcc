import { SynodError, type NodeId, type Random } from '@synod/kernel';
import type { ReplyWitness } from './coordinator/reply-witness.js';
import type { Layout } from './layout/layout.js';
import type { Cell } from './replica/cell.js';
import type { Replacement } from './membership/configuration.js';
import type { Incarnation } from './membership/incarnation.js';
import type { Replication } from './replica-set.js';

export type { Replication };

/** All in milliseconds. */
export interface Timing {
  /**
   * The base timeout after which a request is resent to a node that has not answered. Backoff may lengthen it, and a
   * node that reconnects is asked again sooner.
   */
  readonly resendMs: number;
  /**
   * An operation that found no quorum for this long fails with `no_quorum`. The error is `not_ready` instead if the
   * operation has not begun, and this node is not ready or the key is moving to a new layout. An operation waits longer
   * while large values are crossing the links to a quorum.
   */
  readonly noQuorumMs: number;
  /**
   * After this long, a `replace` command fails with `deadline` and an unknown outcome. The replacement itself
   * continues.
   */
  readonly replaceMs: number;
  /** How often waiting work is checked. The three timeouts above may fire this much late. */
  readonly tickMs: number;
}

export const defaultTiming: Timing = { resendMs: 200, noQuorumMs: 2000, replaceMs: 10_000, tickMs: 50 };

/** Size limits for the values that a node accepts and the messages that it sends. */
export interface Limits {
  /** The largest value, in bytes. */
  readonly valueBytes: number;
  /**
   * The most registers in one message, and the most stored cells that are scanned for one page. A page is empty if its
   * filter rejects all of those cells.
   */
  readonly pageCells: number;
  /** The most bytes of values in one page or message. The first value is included whatever its size. */
  readonly pageBytes: number;
}

export const defaultLimits: Limits = { valueBytes: 1_048_576, pageCells: 1000, pageBytes: 262_144 };

export interface RegisterOptions {
  readonly self: NodeId;
  /** Every node that shares a replica set with this one, itself included. */
  readonly members: readonly NodeId[];
  /**
   * Returns the writer and replicas of a key, or undefined if no such register is configured. It must always give the
   * same answer for the same key, on every node.
   */
  readonly replicaSetOf: (key: string) => Replication | undefined;
  /**
   * All replica sets that `replicaSetOf` can return. If they are given, a replacement disk needs copies from only a
   * majority of each of its sets, or from the other node in a set of two. Otherwise it needs them from all other
   * members.
   */
  readonly replicaSets?: readonly Replication[];
  /** Makes an empty disk wait until the operator admits it as this node's replacement. Default false. */
  readonly replacement?: boolean;
  /**
   * Enables changes of layout. A layout says which nodes hold and write which keys. After the first change, the stored
   * layout takes the place of `members`, `replicaSetOf` and `replicaSets`.
   */
  readonly layouts?: {
    /** Layout 0, which must describe the same placement as `members`, `replicaSetOf` and `replicaSets`. */
    readonly first: Layout;
    /**
     * A layout that was fetched from a peer of the same cluster before the start. It is used if it is later than the
     * stored one.
     */
    readonly fetched?: Layout | undefined;
    /** Makes an empty disk wait for a layout from the running cluster, instead of bootstrapping. */
    readonly isNewNode?: boolean | undefined;
    /** Receives the layout at the start if it has ever changed, and after each change, before it is durable. */
    readonly onLayout?: (layout: Layout) => void;
  };
  readonly random: Random;
  readonly timing?: Partial<Timing>;
  readonly limits?: Partial<Limits>;
  /**
   * Receives values that this node's operations found or stored on a quorum. Until the node restarts, the timestamps of
   * each key rise, but values may be skipped. Called inside a step of the machine, before the caller gets its answer.
   * For a register that only this node holds, that is before the write is durable.
   */
  readonly onConfirmed?: (key: string, cell: Cell) => void;
  /**
   * Receives each node's latest replacement, if the operator made it. Called at the start, and after each change before
   * it is durable, but not with an empty list.
   */
  readonly onReplacements?: (replacements: readonly Replacement[]) => void;
  /** Called with this node's disk: at the start, and whenever the disk enters a `MemberState`. */
  readonly onDisk?: (disk: OwnDisk) => void;
  /** @internal An observer. While its `isWatching` is true, it receives the peers' replies that count for a quorum. */
  readonly witness?: ReplyWitness;
}

/** The identity of a node's disk, as its peers see it. */
export interface OwnDisk {
  readonly identity: Incarnation;
  /** The version of the replacement by which the operator gave the node this disk; 0 for any other disk. */
  readonly since: number;
  /** Whether the disk is still waiting for the operator to admit it, as a replacement or as a new node. */
  readonly waits: boolean;
}

/** Throws `SynodError` `config` if `members` or `self` is invalid. The message begins with the option's name. */
export function checkOptions({ self, members }: RegisterOptions): void {
  const seen = new Set(members);
  if (seen.has('any')) throw new SynodError('config', 'members: no node can be called "any"');
  if (seen.size !== members.length) throw new SynodError('config', 'members: a node appears twice');
  if (!seen.has(self)) throw new SynodError('config', `self: ${JSON.stringify(self)} is not a member`);
}
