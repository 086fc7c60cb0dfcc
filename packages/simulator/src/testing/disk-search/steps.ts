import type { NodeId } from '@synod/kernel';
import { keyOfDisk, type Outline } from './state.js';
import type { Bound, SearchDisk } from './subject.js';

/** No message passes from one server to the other. Both still reach the rest, and the operator's command reaches both. */
export interface BrokenLink {
  readonly from: NodeId;
  readonly to: NodeId;
  /** Messages still pass in the opposite direction. */
  readonly isOneWay: boolean;
}

/** Some servers start, talk until nothing changes, get the operator's command if there is one, are used, and stop. */
export interface Step {
  /** At most one for each node. */
  readonly mounted: readonly SearchDisk[];
  /** The waiting disk that the operator asks the others to accept. */
  readonly replacement?: SearchDisk;
  /** The one of `Bound.changes` that the operator applies. */
  readonly change?: string;
  readonly brokenLink?: BrokenLink;
  /** Every node runs on its latest disk, or one on an empty disk that can recover, so all members must serve. */
  readonly mustServe: boolean;
  readonly mayBeCut: boolean;
}

/** All steps that the bound allows in a state. For `recovers` see `SearchSubject`. */
export function* stepsFrom(
  outline: Outline,
  disks: readonly SearchDisk[],
  bound: Bound,
  recovers = false,
): Generator<Step> {
  const { changes = [], cuts = 0, brokenLinks = 0 } = bound;
  const mayBeCut = outline.cuts < cuts;
  const change = changes[outline.changes];
  const startable = disks.filter((disk) => canStart(disk, outline, disks) && !isGone(disk, outline, bound));
  for (const mounted of selectionsOf(startable)) {
    // A server that runs alone learns nothing.
    if (mounted.length < 2 || !isSnapshotDetectable(mounted, outline)) continue;
    const plain: Step = { mounted, mustServe: false, mayBeCut };
    const steps = [plain];
    if (change !== undefined) steps.push({ ...plain, change });
    for (const disk of mounted) {
      if (mayReplaceWith(disk, outline)) steps.push({ ...plain, replacement: disk });
    }
    yield* steps;
    if (outline.brokenLinks >= brokenLinks) continue;
    for (const brokenLink of waysToBreakLink(mounted)) yield* steps.map((step) => ({ ...step, brokenLink }));
  }
  const latest = disks.filter((disk) => isDiskToHealOn(disk, outline));
  yield { mounted: latest, mustServe: true, mayBeCut: false };
  if (!recovers) return;
  for (const empty of disks.filter((disk) => mayRecoverOn(disk, outline) && canStart(disk, outline, disks))) {
    const mounted = latest.map((disk) => (disk.node === empty.node ? empty : disk));
    yield { mounted, mustServe: true, mayBeCut: false };
  }
}

function isGone(disk: SearchDisk, { latest }: Outline, { losesFirstDisk = [] }: Bound): boolean {
  const { name, node } = disk;
  return losesFirstDisk.includes(node) && name === `${node}0` && latest.get(node) !== disk;
}

function mayReplaceWith(disk: SearchDisk, { latest }: Outline): boolean {
  const mayWait = disk.kind === 'replacement' || disk.kind === 'reused';
  return mayWait && latest.get(disk.node) !== disk;
}

function waysToBreakLink(mounted: readonly SearchDisk[]): BrokenLink[] {
  const ways: BrokenLink[] = [];
  for (const { node: from } of mounted) {
    for (const { node: to } of mounted) {
      if (from !== to) ways.push({ from, to, isOneWay: true });
      if (from < to) ways.push({ from, to, isOneWay: false });
    }
  }
  return ways;
}

/** For example `A0 B1 C0`, `A0 B1 replace B`, `A0 B0 apply ABD`, `A0 B0 C0 without A-B` or `A0 B0 without A>B`. */
export function labelOf({ mounted, brokenLink, replacement, change, mustServe }: Step): string {
  const words = mounted.map(({ name }) => name);
  if (brokenLink) words.push('without', `${brokenLink.from}${brokenLink.isOneWay ? '>' : '-'}${brokenLink.to}`);
  if (replacement) words.push('replace', replacement.node);
  if (change !== undefined) words.push('apply', change);
  if (mustServe) words.push('heal');
  return words.join(' ');
}

/** Equal for steps that have the same effects. */
export function keyOfStep(step: Step, outline: Outline): string {
  const disks = step.mounted.map(({ name }) => keyOfDisk(outline.disks.get(name)!));
  const stalled = step.change === undefined ? undefined : outline.stalled;
  return [labelOf(step), step.mayBeCut, outline.snapshotOf, stalled, ...disks].join();
}

/** A node that has never been admitted runs on its first disk. */
function isDiskToHealOn({ name, node }: SearchDisk, { latest }: Outline): boolean {
  return name === (latest.get(node)?.name ?? `${node}0`);
}

function mayRecoverOn({ name, node, kind }: SearchDisk, { disks, latest }: Outline): boolean {
  const isEmpty = kind === 'empty' && disks.get(name)!.condition === 'blank';
  const { kind: latestKind } = latest.get(node) ?? {};
  return isEmpty && latestKind !== 'replacement' && latestKind !== 'reused';
}

function canStart(disk: SearchDisk, outline: Outline, disks: readonly SearchDisk[]): boolean {
  const conditionOf = ({ name }: SearchDisk): string => outline.disks.get(name)!.condition;
  if (conditionOf(disk) !== 'blank') return conditionOf(disk) === 'used';
  if (disk.kind === 'snapshot') return false;
  // Two blank disks of one node and kind are alike, so the first stands for both.
  const isAlike = (other: SearchDisk): boolean => other.node === disk.node && other.kind === disk.kind;
  return disks.find((other) => isAlike(other) && conditionOf(other) === 'blank') === disk;
}

/** Nothing is promised for a snapshot that meets a peer which remembers no later write (docs/internals/disks.md). */
function isSnapshotDetectable(mounted: readonly SearchDisk[], outline: Outline): boolean {
  const peers = mounted.filter(({ kind }) => kind !== 'snapshot');
  if (peers.length === mounted.length) return true;
  return peers.every(({ name }) => outline.disks.get(name)!.isPastSnapshot);
}

/** All ways to pick at most one disk of each node. */
function selectionsOf(disks: readonly SearchDisk[]): SearchDisk[][] {
  const selections: SearchDisk[][] = [[]];
  for (const disk of disks) {
    const without = selections.filter((selection) => selection.every(({ node }) => node !== disk.node));
    for (const selection of without) selections.push([...selection, disk]);
  }
  return selections;
}
