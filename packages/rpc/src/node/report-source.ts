/** A source of status reports that can be watched. */
export interface ReportSource<Report> {
  /** The current report. Asking for it must not itself count as a change. */
  report(): Promise<Report>;
  /** Calls `listener` whenever the report changes, until the returned function is called. Listeners must not throw. */
  onChange(listener: (change: ReportChange) => void): () => void;
}

/**
 * The kind of a change in a report. `state` is what an operator must see at once, such as links, readiness, the height
 * or the round that the server leads. `figures` is the rest, such as balances, lengths and rates. Watchers get those
 * changes at most every 100 ms.
 */
export type ReportChange = 'state' | 'figures';
