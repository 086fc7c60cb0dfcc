import type { Operation, Verdict } from '@synod/linearizability';

/** The result for one history, as `--json` prints it (docs/reference/fault-tests.md). */
export interface Judgement {
  /** The file, or `-` for stdin. */
  readonly history: string;
  readonly verdict: Verdict;
  readonly operations: number;
  readonly keys: number;
  /** Keys whose operations are not linearizable. */
  readonly violated: readonly Finding[];
  /** Keys for which the search limit was reached. */
  readonly unknown: readonly string[];
  readonly tags: {
    /** How many operations carry a tag. */
    readonly checked: number;
    readonly violated: readonly Finding[];
  };
  /** The time to read and check the history. */
  readonly milliseconds: number;
}

/** What is wrong with one key. */
export interface Finding {
  readonly key: string;
  /** The fewest operations that show it, in order of their starts. */
  readonly operations: readonly Operation[];
  /** The reasons and a timeline, as text. */
  readonly explanation: string;
}
