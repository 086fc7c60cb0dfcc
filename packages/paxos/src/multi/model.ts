import type { NodeId } from '@synod/kernel';
import { noBallot, type Ballot } from '../ballot.js';

/** Commands that one server submitted together. The log does not look into them. */
export interface Batch {
  readonly origin: NodeId;
  /**
   * How often the server `origin` had started on its disk when it made the batch. A restore from a backup sets this to
   * 0, as does the migration of a log from the older format.
   */
  readonly session: number;
  /** Increases with each batch of a session. */
  readonly sequence: number;
  /** The number of commands in `data`. */
  readonly count: number;
  /** Whether any command in the batch has an id, by which repeats of it are recognised. */
  readonly hasIds: boolean;
  readonly data: Uint8Array;
}

/**
 * `joining`: has no vote yet, and gets one when it has caught up. `learner`: has no vote, and gets none merely by
 * catching up. A leader with the option `instance` (see `MultiOptions`) treats both as learners, and gives them votes
 * as the cluster needs voters.
 */
export type Role = 'voter' | 'joining' | 'learner';

/** A server of the cluster. */
export interface Member {
  readonly id: NodeId;
  readonly address: string;
  readonly role: Role;
  /** The identity of the member's disk. Empty while the log does not name it. */
  readonly disk: string;
  /**
   * The height of the block that admitted the member's current disk, or that added the member if it has no disk yet.
   * This is 0 for an initial member on its first disk.
   */
  readonly since: number;
  /** Whether the member's disk was admitted by a `replace` change, in place of another disk under the same id. */
  readonly replaces: boolean;
}

/** The membership that decides all heights above `height`, up to the next change. */
export interface Config {
  readonly height: number;
  readonly members: readonly Member[];
}

/** The value chosen at one height. Its height and ballot identify it, because a leader proposes once for each height. */
export interface Block {
  readonly height: number;
  /** The ballot of its first proposal. A later leader that takes the block over leaves it unchanged. */
  readonly ballot: Ballot;
  /** The `ballot` of the block before it. */
  readonly previous: Ballot;
  /** The number of commands in all earlier blocks. */
  readonly index: number;
  /** Unix time in milliseconds, at least that of the block before it. */
  readonly time: number;
  readonly batches: readonly Batch[];
  /** The membership from the next height on, if it changes. */
  readonly members: readonly Member[] | undefined;
}

/** The last committed batch of one server. */
export type Watermark = Pick<Batch, 'origin' | 'session' | 'sequence'>;

/** All that the protocol needs to know about the blocks up to one height. */
export interface Head {
  readonly height: number;
  /** The `ballot` of the block at that height. */
  readonly ballot: Ballot;
  /** The number of commands so far. */
  readonly index: number;
  readonly time: number;
  /** Whether any command so far had an id. */
  readonly hasIds: boolean;
  readonly config: Config;
  readonly watermarks: readonly Watermark[];
}

/** Describes a stored snapshot. */
export interface Manifest {
  /** The snapshot's number on the server that stores it, counted from 1. */
  readonly id: number;
  readonly head: Head;
  readonly chunks: number;
  /** How many chunks at the start belong to the library and not to the application. */
  readonly reserved: number;
  readonly bytes: number;
  /** Hexadecimal SHA-256 of all chunks. */
  readonly checksum: string;
}

/** A proposal to bootstrap a cluster from empty instances (see `instances/founding.ts`). */
export interface Plan {
  /** How many servers at the start of the group become its first voters. */
  readonly founders: number;
  /**
   * All servers that must agree to the plan. Each can do so only while its `Pledge.round` is the `round` given here.
   */
  readonly group: readonly (Pick<Member, 'id' | 'address' | 'disk'> & { readonly round: number })[];
}

/** An empty server's durable state in the bootstrap of a cluster: the plan that it backs, and its vote. */
export interface Pledge {
  /** Counts the plans that the server has refused or seen fail. It backs at most one plan in each round. */
  readonly round: number;
  readonly plan: Plan | undefined;
  /** The server's vote on `plan`. Only the plan's initial members vote. */
  readonly vote: boolean | undefined;
  /** Whether the server has met a member of an existing cluster. It then backs no further plan. */
  readonly knowsCluster: boolean;
}

/** The head of an empty log. */
export function firstHead(founders: readonly Pick<Member, 'id' | 'address'>[]): Head {
  const members = founders.map(({ id, address }): Member => {
    return { id, address, role: 'voter', disk: '', since: 0, replaces: false };
  });
  const config = { height: 0, members };
  return { height: 0, ballot: noBallot, index: 0, time: 0, hasIds: false, config, watermarks: [] };
}

/** The head after the next block. */
export function advance(head: Head, { height, ballot, time, batches, members }: Block): Head {
  let { index, hasIds, config } = head;
  let watermarks = [...head.watermarks];
  for (const { origin, session, sequence, count, hasIds: withIds } of batches) {
    index += count;
    hasIds ||= withIds;
    const at = watermarks.findIndex((mark) => mark.origin === origin);
    watermarks[at < 0 ? watermarks.length : at] = { origin, session, sequence };
  }
  if (members) {
    config = { height, members };
    // Forget the last batch of each server that this block removes or gives a new disk. A new disk counts its sessions
    // from 1 again, so its batches would seem outdated.
    watermarks = watermarks.filter(({ origin }) => members.some(({ id, since }) => id === origin && since < height));
  }
  return { height, ballot, index, time, hasIds, config, watermarks };
}

/** The estimated size of a block, in bytes: its commands, and 512 for the rest. */
export function sizeOf({ batches }: Block): number {
  return batches.reduce((sum, { data }) => sum + data.length, 512);
}

export function memberOf({ members }: Config, id: NodeId): Member | undefined {
  return members.find((member) => member.id === id);
}

export function isVoter({ role }: Member): boolean {
  return role === 'voter';
}

/** Whether `holds` is true for more than half of all voters. */
export function isMajority(members: readonly Member[], holds: (id: NodeId) => boolean): boolean {
  let lead = 0;
  for (const { id, role } of members) if (role === 'voter') lead += holds(id) ? 1 : -1;
  return lead > 0;
}

/**
 * Whether the membership has *settled*: it is the initial one, or a further block has been committed under it, which
 * shows that a majority of its voters knows it. Until then, a new leader may need a removed server's vote to choose the
 * change again.
 */
export function isSettled({ height, config }: Head): boolean {
  return config.height === 0 || height > config.height;
}
