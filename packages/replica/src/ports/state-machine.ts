import type { ExactOptions } from '../options.js';

/**
 * The application's state machine, as a replica drives it. Most fields are options of `startReplica`, but `restore`
 * takes a callback instead of returning a promise.
 */
export interface StateMachine<Command> extends Pick<
  ExactOptions<Command, unknown>,
  | 'apply'
  | 'snapshot'
  | 'snapshotEvery'
  | 'codec'
  | 'version'
  | 'after'
  | 'acceptChangedOutcomes'
  | 'digest'
  | 'onDivergence'
> {
  readonly earlierVersions?:
    | readonly (Reader<Command> & Pick<StateMachine<Command>, 'version' | 'snapshot'>)[]
    | undefined;
  /** Replaces the state with the snapshot in `chunks`, and then calls `done`, with the error if it has failed. */
  readonly restore?: ((chunks: Iterable<Uint8Array>, done: (failure?: { error: unknown }) => void) => void) | undefined;
  /** The size of a snapshot's chunks. Default 512 KiB. */
  readonly chunkBytes?: number;
  /** Without `snapshotEvery`, the log grows by at least this much between automatic snapshots. Default 4 MiB. */
  readonly leastLogBytes?: number | undefined;
}

/** The functions that read the commands and snapshots of one version. */
export type Reader<Command> = Pick<StateMachine<Command>, 'apply' | 'restore' | 'codec'>;

/** The value that `apply` returned or threw. The result or error of any other call has the same form. */
export interface Outcome {
  readonly threw: boolean;
  readonly value: unknown;
}
