import type { NodeId } from '@synod/kernel';
import type { Judgement } from '../check/judgement.js';
import type { FaultClass } from '../nemesis/fault.js';
import type { RecordingSummary } from '../record/summary.js';

/** What `--faults` accepts for `replica` and `kv` only: orderly stops, and servers that join and leave. */
export const replicaFaultClasses = ['stop', 'membership'] as const;
export type ReplicaFaultClass = (typeof replicaFaultClasses)[number];

export interface TortureOptions {
  readonly servers: number;
  readonly seconds: number;
  readonly classes: readonly FaultClass[];
  readonly replicaClasses: readonly ReplicaFaultClass[];
  /** The most operations per second of all clients together. */
  readonly perSecond: number;
  readonly seed: number;
  /** The file for the history or the dump. By default it lies beside the servers' data, and is removed with it. */
  readonly output: string | undefined;
  /** Gets a line for each fault. */
  readonly log: (line: string) => void;
  /** Ends the run when it rejects. */
  readonly interrupted: Promise<never>;
}

/**
 * `incomplete`: nothing is wrong, but there are failpoints at which no server was killed, or something is
 * `missing`. `unknown`: the search for an order of the operations ended at its limit.
 */
export type TortureVerdict = 'good' | 'violated' | 'incomplete' | 'unknown';

/** What a torture found; with `--json`, as it is printed (docs/reference/fault-tests.md). */
export interface TortureReport extends Pick<RecordingSummary, 'milliseconds' | 'longestGapMs' | 'faults'> {
  readonly system: 'register' | 'ledger' | 'replica' | 'kv';
  readonly seed: number;
  readonly servers: number;
  /** By outcome. */
  readonly operations: Readonly<Record<string, number>>;
  /** Operations that were completed, per second. */
  readonly perSecond: number;
  /** How often servers were killed at each failpoint. */
  readonly failpoints: Readonly<Record<string, number>>;
  /** The failpoints at which no server was killed. */
  readonly never: readonly string[];
  /** Servers whose disk is lost for good, and the number of acknowledged transfers that were lost with them. */
  readonly lost?: { readonly servers: readonly NodeId[]; readonly transfers: number };
  /** How often the layout of the registers has changed. */
  readonly layouts?: number;
  readonly replica?: ReplicaCounts;
  readonly kv?: KvCounts;
  /** What the run had to exercise, and did not. */
  readonly missing?: readonly string[] | undefined;
  /** The linearizability verdict. Absent for the ledger. */
  readonly judgement?: Judgement;
  /** What else is wrong. */
  readonly problems: readonly string[];
  readonly verdict: TortureVerdict;
  /** Where the data of the servers was left, and the command that judges what clients saw again. */
  readonly kept?: { readonly directory: string; readonly again: string };
}

/** What happened to a cluster of replicas. */
export interface ReplicaCounts {
  readonly leaderChanges: number;
  /** Snapshots that a running server received from a peer. */
  readonly snapshotsInstalled: number;
  readonly membershipChanges: number;
  readonly orderlyStops: number;
  /** Answers to a command whose id had been submitted before. */
  readonly repeats: number;
}

/** What was judged in a key-value store. */
export interface KvCounts {
  /** Calls of `compareAndSet` that wrote, and that found another value. */
  readonly swaps: number;
  readonly mismatches: number;
  /** How often a lock was held, and how often its holder lost it. */
  readonly holds: number;
  readonly locksLost: number;
  /** Writes under a lock that were acknowledged, and that the guard refused. */
  readonly increments: number;
  readonly fenced: number;
  /** Revisions that a watcher saw, and that were compacted before any did. */
  readonly revisionsWatched: number;
  readonly revisionsMissed: number;
}

/** Problems of one kind that are reported. The first usually causes the others. */
const maxProblems = 5;

/** Collects the first few problems of each kind. */
export function problemList(): { report: (kind: string, detail: string) => void; list: () => string[] } {
  const problems = new Map<string, string[]>();
  return {
    report: (kind, detail) => {
      const details = problems.get(kind) ?? [];
      if (details.length < maxProblems) problems.set(kind, [...details, `${kind}: ${detail}`]);
    },
    list: () => [...problems.values()].flat(),
  };
}

/** A run of at least this length must kill a server at every failpoint. */
export const secondsForAllFailpoints = 180;

export type Findings = Omit<TortureReport, 'never' | 'verdict' | 'kept'>;

export function reportOf(findings: Findings, seconds: number): TortureReport {
  const never = Object.entries(findings.failpoints).flatMap(([name, hits]) => (hits === 0 ? name : []));
  return { ...findings, never, verdict: verdictOf(findings, seconds >= secondsForAllFailpoints ? never : []) };
}

function verdictOf({ judgement, problems, missing = [] }: Findings, never: readonly string[]): TortureVerdict {
  const isViolated = judgement && (judgement.verdict === 'violated' || judgement.tags.violated.length > 0);
  if (isViolated || problems.length > 0) return 'violated';
  if (judgement?.verdict === 'unknown') return 'unknown';
  return never.length + missing.length > 0 ? 'incomplete' : 'good';
}
