import type { NodeId } from '@synod/kernel';
import type { DiskImage } from '../../disk-image.js';
import type { Bound, SearchDisk } from './subject.js';

/** What the search compares of a disk. */
export interface DiskOutline {
  /** Stands for the description of the disk. */
  readonly description: number;
  /** It holds the last acknowledged write. */
  readonly isFresh: boolean;
  /** `blank`: it has never been written. `condemned`: a peer has refused it for good, so no server starts on it. */
  readonly condition: 'blank' | 'used' | 'condemned';
  /** It holds, or has heard of, a write that the snapshot lacks. */
  readonly isPastSnapshot: boolean;
}

/** What the search compares of a state. States with equal outlines are one. */
export interface Outline {
  /** By the name of the disk. */
  readonly disks: ReadonlyMap<string, DiskOutline>;
  /** The disk of each node that was admitted last. A node that has not been added yet has none. */
  readonly latest: ReadonlyMap<NodeId, SearchDisk>;
  /** The highest rank among the admissions of each node. It follows from the disks, so no key includes it. */
  readonly ranks: ReadonlyMap<NodeId, string>;
  /** The disk of which the snapshot was taken, once it is. */
  readonly snapshotOf: string | undefined;
  /** See `World.stalled`. */
  readonly stalled: string | undefined;
  /** How many changes, cuts and broken links of the bound are used. */
  readonly changes: number;
  readonly cuts: number;
  readonly brokenLinks: number;
}

/** All disks while no server runs. */
export interface State {
  readonly outline: Outline;
  /** By the name of the disk. */
  readonly images: ReadonlyMap<string, DiskImage>;
  /** The last acknowledged write. */
  readonly value: number;
  /** The steps that have led here. */
  readonly path: readonly string[];
}

export interface Admission {
  readonly disk: SearchDisk;
  /** It takes the place of no other disk. */
  readonly isFirst: boolean;
  /** See `World.admit`. */
  readonly rank?: string | undefined;
}

/** What one step has done to an outline. It depends only on the disks that ran, so it holds for other states too. */
export interface Effect {
  /** The disks that ran, by name. */
  readonly disks: ReadonlyMap<string, DiskOutline>;
  /** In the order in which they became durable. */
  readonly admitted: readonly Admission[];
  /** The disks whose servers have stopped because they were refused. */
  readonly refused: readonly SearchDisk[];
  /** The memory of a command that has stalled in this step. */
  readonly stalled: string | undefined;
  readonly hasWritten: boolean;
  readonly hasChanged: boolean;
  readonly isCut: boolean;
  readonly hasBrokenLink: boolean;
}

/** All disks of a bound. The first one of each node comes before its others. */
export function disksOf({ founders, disks }: Bound): SearchDisk[] {
  const nodes = new Set([...founders, ...Object.keys(disks)]);
  return [...nodes].flatMap((node) => {
    const first = founders.includes(node) ? (['empty'] as const) : [];
    const kinds = [...first, ...(disks[node] ?? [])];
    return kinds.map((kind, number) => ({ name: `${node}${number}`, node, kind }));
  });
}

export function outlineAfter(before: Outline, effect: Effect): Outline {
  const disks = new Map<string, DiskOutline>();
  for (const [name, disk] of before.disks) {
    const missedWrite = effect.hasWritten && disk.isFresh;
    const absent = missedWrite ? { ...disk, isFresh: false } : disk;
    disks.set(name, effect.disks.get(name) ?? absent);
  }
  const changes = before.changes + Number(effect.hasChanged);
  const cuts = before.cuts + Number(effect.isCut);
  const brokenLinks = before.brokenLinks + Number(effect.hasBrokenLink);
  const stalled = effect.stalled ?? before.stalled;
  const { snapshotOf } = before;
  return { disks, ...latestAfter(before, effect.admitted), snapshotOf, stalled, changes, cuts, brokenLinks };
}

export function latestAfter(before: Outline, admitted: readonly Admission[]): Pick<Outline, 'latest' | 'ranks'> {
  const latest = new Map(before.latest);
  const ranks = new Map(before.ranks);
  for (const { disk, isFirst, rank } of admitted) {
    if (isFirst && latest.has(disk.node)) continue;
    const isOutranked = rank !== undefined && rank <= (ranks.get(disk.node) ?? '');
    if (isOutranked) continue;
    if (rank !== undefined) ranks.set(disk.node, rank);
    latest.set(disk.node, disk);
  }
  return { latest, ranks };
}

/** Equal for equal outlines. */
export function keyOf({ disks, latest, snapshotOf, stalled, changes, cuts, brokenLinks }: Outline): string {
  const parts = [snapshotOf, stalled, changes, cuts, brokenLinks];
  parts.push(...[...latest.values()].map(({ name }) => name).sort());
  for (const disk of disks.values()) parts.push(keyOfDisk(disk));
  return parts.join();
}

export function keyOfDisk({ description, isFresh, isPastSnapshot }: DiskOutline): number {
  return 4 * description + 2 * Number(isFresh) + Number(isPastSnapshot);
}
