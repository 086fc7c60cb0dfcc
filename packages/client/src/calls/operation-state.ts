/**
 * What an `Operation` waits for.
 *
 * | from | event | to |
 * | --- | --- | --- |
 * | `trying` | a try fails, and another server has not been tried yet | `trying` |
 * | `trying` | each server has failed once | `backingOff` |
 * | `trying` | the layout is unknown or outdated | `awaitingLayout` |
 * | `trying` | a refused change has too little time for another try | `outOfTime` |
 * | `backingOff` | its time has come, or a slow read goes to a further server | `trying` |
 * | `awaitingLayout` | the layout arrives | `trying` |
 * | `awaitingLayout` | no server tells the layout | `backingOff` |
 * | any | a result, a final error, the deadline or a cancellation | `settled` |
 */
export type OperationState =
  /** A try is in flight, or about to be sent. A read may have several. */
  | { readonly name: 'trying' }
  /** The next try begins at `until`. An earlier try of a read may still be in flight. */
  | { readonly name: 'backingOff'; readonly until: number }
  /** The client asks the servers where the key is. No try is in flight. */
  | { readonly name: 'awaitingLayout' }
  /** Only the deadline is left. A further try would turn a definite refusal into an unknown outcome. */
  | { readonly name: 'outOfTime' }
  /** The caller has its answer. */
  | { readonly name: 'settled' };

/** What the tries of a change have done so far. It only moves down this list. */
export type Effect =
  /** No try has taken effect, and no server has refused one. */
  | 'none'
  /** No try has taken effect, and a server has answered `no_quorum` or `not_ready`. A later try may succeed. */
  | 'refused'
  /** A try was sent and its answer is lost, so the change may have happened, whatever a later try returns. */
  | 'unknown';
