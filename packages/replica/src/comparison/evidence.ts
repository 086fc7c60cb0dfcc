// Pure functions that look up, compare and trim a server's evidence: its record of throws, and its digests.
import type { Evidence, Range } from '../encoding/report.js';
import type { VersionTag } from '../encoding/version-tag.js';

/** One server's view of one block: either which of its commands threw, or the digest of the state after it. */
export interface Observation {
  /** The hash of the digest, or of the positions of the commands that threw. Empty for a block without throws. */
  readonly hash: string;
  /** How many commands threw. 0 for a digest. */
  readonly count: number;
  /** False if `apply` may have skipped commands of the block, so that some throws may be missing. */
  readonly isComplete: boolean;
}

/** Returns which commands threw in the block at `height`. Undefined if the evidence does not cover the block. */
export function outcomesAt({ from, to, throws, gaps }: Evidence, height: number): Observation | undefined {
  if (!covers({ from, to }, height)) return undefined;
  const { hash = '', count = 0 } = throws.find((each) => each.height === height) ?? {};
  return { hash, count, isComplete: !gaps.some((gap) => covers(gap, height)) };
}

export function digestAt({ digests }: Evidence, height: number, version: VersionTag): Observation | undefined {
  const digest = digests.find((each) => each.height === height && each.version === version);
  return digest && { hash: digest.hash, count: 0, isComplete: true };
}

export function agree(a: Observation, b: Observation): boolean {
  if (a.hash !== b.hash) return false;
  // Equal throws always count as agreement. "Nothing threw" counts only if neither server may have skipped commands.
  return a.count > 0 || (a.isComplete && b.isComplete);
}

export function differ(a: Observation, b: Observation): boolean {
  if (a.hash === b.hash) return false;
  if (a.isComplete && b.isComplete) return true;
  // Skipping commands can only lower the number of throws. So an incomplete observation contradicts a complete one only
  // if it has at least as many throws.
  if (a.isComplete) return b.count >= a.count;
  return b.isComplete && a.count >= b.count;
}

/** The evidence without the outcomes up to a height. */
export function above(evidence: Evidence, height: number): Evidence {
  if (height <= evidence.from) return evidence;
  const throws = evidence.throws.filter((each) => each.height > height);
  const gaps = evidence.gaps.filter(({ to }) => to > height);
  return { ...evidence, from: height, throws, gaps };
}

/** The most gaps that the evidence lists. If there are more, the oldest two are merged into one that spans both. */
const maxGaps = 8;

/**
 * Returns the evidence with `gap` added. A gap is a range of blocks whose list of throws may be incomplete. If
 * `gap.from` is not beyond the end of the last gap, the two are merged into one that spans both.
 */
export function withGap(evidence: Evidence, gap: Range): Evidence {
  if (gap.to <= gap.from) return evidence;
  const gaps = [...evidence.gaps];
  const last = gaps.at(-1);
  if (last && last.to >= gap.from) gaps.splice(-1, 1, joined(last, gap));
  else gaps.push(gap);
  if (gaps.length > maxGaps) gaps.splice(0, 2, joined(gaps[0]!, gaps[1]!));
  return { ...evidence, gaps };
}

function joined(a: Range, b: Range): Range {
  return { from: Math.min(a.from, b.from), to: Math.max(a.to, b.to) };
}

function covers({ from, to }: Range, height: number): boolean {
  return from < height && height <= to;
}
