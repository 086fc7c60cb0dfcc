interface Readings {
  /** The time of day that each promise has reported. */
  readonly clocks: readonly number[];
  readonly quorum: number;
  /** The time of the block before, if it has one. */
  readonly previous: number | undefined;
  /** Whether the block may carry a timestamp even though no earlier block has one. */
  readonly mayDate: boolean;
}

/**
 * The time of a fresh block: the median of a majority's clocks, and never less than that of the block before. Of two
 * middle readings it takes the earlier, because a time that one fast clock had raised would stay for all later blocks.
 */
export function blockTime({ clocks, quorum, previous, mayDate }: Readings): number | undefined {
  if (previous === undefined && !mayDate) return undefined;
  if (clocks.length < quorum) return previous;
  const median = clocks.toSorted((a, b) => a - b)[Math.floor((clocks.length - 1) / 2)]!;
  return Math.max(median, previous ?? 0);
}
