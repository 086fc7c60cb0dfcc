import type { SilenceReport } from '@synod/rpc/internal/silence/topic';

import type { NodeId, PerformanceReport } from '@synod/kernel';

/** What a node that holds registers reports continuously. */
export interface RegisterReport {
  readonly node: NodeId;
  /** Whether it serves all its registers: its peers know its disk, and nothing is left to copy. */
  readonly ready: boolean;
  /** It lost its disk, answers nothing, and copies its registers from all its peers. */
  readonly recovering: boolean;
  /** Set while a change of layout is unfinished here: the keys that move are `sealed`, or it is `copying` keys that it lacks. */
  readonly layoutChange?: 'sealed' | 'copying' | undefined;
  /** Cells it holds, tombstones included. */
  readonly cells: number;
  /** Keys with operations that run or wait here. */
  readonly active: number;
  /** The nodes that share a register with it, in natural order. */
  readonly peers: readonly PeerReport[];
  /** What it is silent about. */
  readonly silences: readonly SilenceReport[];
  readonly performance: OperationStats;
}

export interface PeerReport {
  readonly node: NodeId;
  readonly linked: boolean;
  /** The peer knows this node's disk, durably. */
  readonly knowsThis: boolean;
}

/** Times in milliseconds. */
export interface OperationStats {
  /** Over the last ten seconds. */
  readonly operationsPerSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly writes: PerformanceReport['writes'];
  readonly loopDelayMs: number;
}
