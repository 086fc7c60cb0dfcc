import type { Clock, MachineDefinition, NodeId, Observer, Protocol, Random } from '@synod/kernel';
import type { Records } from '../../lifecycle/subject.js';
import type { Simulation } from '../../simulation.js';

/**
 * How a disk comes into being.
 *
 * - `empty`: the server starts on an empty directory, with its usual options.
 * - `replacement`: the same, with the option that makes it wait for the operator.
 * - `reused`: it starts like an `empty` one, and the operator may later restart it as a replacement, on the same directory.
 * - `restored`: it is restored from a backup of the founded cluster.
 * - `snapshot`: it is a copy of the server's volume, taken at any time.
 */
export type DiskKind = 'empty' | 'replacement' | 'reused' | 'restored' | 'snapshot';

export interface SearchDisk {
  /** Its node and its number there: `A0` is the first disk of A, and `A1` the second. */
  readonly name: string;
  readonly node: NodeId;
  readonly kind: DiskKind;
}

/** Where a search ends. Within these limits it takes any number of steps. */
export interface Bound {
  /** The servers that found the cluster, each on an empty disk. */
  readonly founders: readonly NodeId[];
  /** All further disks, by node. A node has at most one replacement, and the cluster at most one snapshot. */
  readonly disks: Readonly<Record<NodeId, readonly DiskKind[]>>;
  /** The changes of layout or membership that the operator may apply, in this order. The subject reads them. */
  readonly changes?: readonly string[];
  /** How often the power may fail in the middle of a step. */
  readonly cuts?: number;
  /** How many steps may run while the link between two of their servers fails, in one direction or in both. */
  readonly brokenLinks?: number;
  /** The nodes that the search follows into a second history. For any other node, that ends the path with an excuse. */
  readonly mayFoundAgain?: readonly NodeId[];
  /** The search begins before any founder has run, and so also tries every order of their first starts. */
  readonly beginsBlank?: boolean;
  /** The steps after which the search begins, such as `A0 B0 apply ABD`. By default it begins after the founding. */
  readonly after?: readonly string[];
  /** The nodes that never start again after those steps. */
  readonly retired?: readonly NodeId[];
  /** The founders whose first disk never starts again once another has been admitted in its place. */
  readonly losesFirstDisk?: readonly NodeId[];
  /** Selects the order of messages within each step. Default 0. */
  readonly seed?: number;
  /** The greatest share of the runs that may leave out a check, by the reason. Any other reason fails the search. */
  readonly ceilings?: Readonly<Record<string, number>>;
}

/** What the servers of one step can use. */
export interface World<P extends Protocol> {
  readonly bound: Bound;
  readonly simulation: Simulation<P>;
  /** The disks that run in this step. */
  readonly mounted: ReadonlyMap<NodeId, SearchDisk>;
  /** The node that the operator replaces in this step, if any. */
  readonly replacing: NodeId | undefined;
  /** What a command that has stalled in an earlier step still has in its memory. See `Servers.change`. */
  readonly stalled: string | undefined;
  /**
   * Reports that the disk with this identity has durably taken the place of its node's other disks. If servers may learn of
   * admissions in any order, `rank` orders those of one node, as text.
   */
  readonly admit: (identity: string, rank?: string) => void;
  /** The same for a disk that counts only if its node has had no admitted one. */
  readonly admitFirst: (identity: string) => void;
  /** Has the links of a node judged again, after `Servers.mayLink` has changed for it. */
  readonly reviewLinks: (node: NodeId) => void;
}

/** The running servers of one step, which store one number. A call that fails need not be answered. */
export interface Servers<P extends Protocol> {
  define(node: NodeId, random: Random, clock: Clock): MachineDefinition<P>;
  observer(node: NodeId): Observer<P>;
  read(node: NodeId, done: (value: number) => void): void;
  /** `value` is always one more than the last. */
  write(node: NodeId, value: number, done: () => void): void;
  /** Asks the node `by` to give a node's name to the disk with this identity. */
  replace(by: NodeId, node: NodeId, identity: string): void;
  /**
   * Runs the operator's command for one of `Bound.changes`. It may advance the simulation. A command that stalls returns
   * what it has in its memory, which later steps find in `World.stalled`.
   */
  change?(change: string): string | void;
  /** Does the work that real servers do in the background, outside their machines. It may advance the simulation. */
  tend?(): void;
  mayLink?(node: NodeId, peer: NodeId): boolean;
}

/** A system whose disks are searched. */
export interface SearchSubject<P extends Protocol> {
  /** The servers count as at rest when no disk has changed for this many virtual ms. */
  readonly quietMs: number;
  /** Whether a server that has lost its disk recovers on an empty one by itself, unless the operator has replaced it. */
  readonly recovers?: boolean;
  create(world: World<P>): Servers<P>;
  /** The identity that a disk has in the protocol. Undefined before its first start. */
  identityIn(records: Records): string | undefined;
  /** The latest number that a disk holds, or 0. */
  valueIn(records: Records): number;
  /** All that a disk knows about disks and members, without counters. Disks with equal descriptions must behave alike. */
  describe(records: Records): string;
  /** The servers that belong to the cluster, going by the latest of these disks. */
  membersIn(disks: readonly Records[], bound: Bound): readonly NodeId[];
  /** What a restore makes of one disk's records. */
  restore(records: Records, founders: readonly NodeId[]): Records | undefined;
  /** What is wrong with all disks of a state taken together, if anything is. It must follow from their descriptions. */
  faultIn?(disks: readonly Records[]): string | undefined;
  /** Why the cluster need not serve when it starts on these disks, if there is a documented reason. */
  excuseFor?(disks: ReadonlyMap<NodeId, Records>): string | undefined;
}
