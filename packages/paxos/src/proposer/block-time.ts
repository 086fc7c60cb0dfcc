interface Readings {
  /** The times of day in the promises that carry one, in Unix milliseconds. */
  readonly clocks: readonly number[];
  readonly quorum: number;
  /** The time of the block before, if it has one. */
  readonly previous: number | undefined;
  /** Whether the block may carry a timestamp even though no earlier block has one. */
  readonly mayDate: boolean;
}

/**
 * The timestamp of a new block: the median of the clocks, and never less than `previous`. Of two middle readings it
 * takes the earlier, because a time that one fast clock had raised would stay in later blocks until the other clocks
 * had reached it. With fewer than `quorum` readings, the result is `previous`.
 */
export function blockTime({ clocks, quorum, previous, mayDate }: Readings): number | undefined {
  if (previous === undefined && !mayDate) return undefined;
  if (clocks.length < quorum) return previous;
  const median = clocks.toSorted((a, b) => a - b)[Math.floor((clocks.length - 1) / 2)]!;
  return Math.max(median, previous ?? 0);
}
