/** A source of status reports that can be watched. */
export interface ReportSource<Report> {
  /** The current report. Asking for it must not itself count as a change. */
  report(): Promise<Report>;
  /** Calls `listener` whenever the report changes, until the returned function is called. Listeners must not throw. */
  onChange(listener: (change: ReportChange) => void): () => void;
}

/**
 * `state`: what an operator must see at once, such as links, readiness, height or the round that is led. `figures`: the
 * rest, such as balances, lengths and rates; watchers are updated at most every 100 ms.
 */
export type ReportChange = 'state' | 'figures';
