import type { SilenceReport } from '@synod/rpc/internal/silence/topic';

import type { NodeId, PerformanceReport } from '@synod/kernel';

/** What a node that holds registers reports continuously. */
export interface RegisterReport {
  readonly node: NodeId;
  /** Whether it serves all its registers: its peers know its disk, and nothing is left to copy. */
  readonly ready: boolean;
  /** The node has lost its disk. It answers nothing, and copies its registers from all its peers. */
  readonly recovering: boolean;
  /**
   * Set while a change of layout is unfinished at this node. `sealed` means that the keys that move are paused, and
   * `copying` that the node is copying keys that it lacks.
   */
  readonly layoutChange?: 'sealed' | 'copying' | undefined;
  /** The number of cells that the node holds, tombstones included. */
  readonly cells: number;
  /** The number of keys with operations that run or wait at this node. */
  readonly active: number;
  /** The nodes that share a register with it, in natural order. */
  readonly peers: readonly PeerReport[];
  /** The silences that were ordered for this node, which say what it withholds. */
  readonly silences: readonly SilenceReport[];
  readonly performance: OperationStats;
}

export interface PeerReport {
  readonly node: NodeId;
  readonly linked: boolean;
  /** The peer knows this node's disk, durably. */
  readonly knowsThis: boolean;
}

/** A node's measurements of its operations. Times are in milliseconds. */
export interface OperationStats {
  /** The rate over the last ten seconds. */
  readonly operationsPerSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly writes: PerformanceReport['writes'];
  readonly loopDelayMs: number;
}
