import { quorumSize, type NodeId, type Time } from '@synod/kernel';
import { largeValueBytes, slowestTransferMs } from '@synod/kernel/internal/slow-link-figures';
import type { ReplicaSet } from '../replica-set.js';
import type { Transfers } from '../transfers.js';
import type { Phase } from './round.js';

/**
 * A phase waits for at most this many times the silence that it tolerates. Without a limit, it could wait forever for a
 * peer that sends large values, but does not hear this node.
 */
const maxSilences = 15;

/**
 * Decides whether operations that have found no quorum within `noQuorumMs` go on waiting. On a slow link, requests and
 * replies queue behind large values. A peer therefore counts as silent only when no large value has crossed its link
 * for `noQuorumMs`, plus the time that the phase's own large value may need.
 */
export class Patience {
  readonly #self: NodeId;
  readonly #noQuorumMs: number;
  readonly #transfers: Transfers;

  constructor(self: NodeId, noQuorumMs: number, transfers: Transfers) {
    this.#self = self;
    this.#noQuorumMs = noQuorumMs;
    this.#transfers = transfers;
  }

  /**
   * Whether the replicas that have answered, and those that are not silent, make a quorum.
   *
   * @param phase - The running phase. Undefined for operations that wait for their round.
   * @param valueBytes - The size of the value that crosses a link in that phase.
   */
  expectsQuorum({ replicas }: ReplicaSet, phase: Phase | undefined, valueBytes: number, now: Time): boolean {
    const isLarge = valueBytes >= largeValueBytes;
    const silenceMs = this.#noQuorumMs + (isLarge ? slowestTransferMs(valueBytes) : 0);
    const waitedMs = phase ? now - phase.beganAt : 0;
    if (waitedMs >= maxSilences * silenceMs) return false;
    const isExpected = (replica: NodeId): boolean => {
      if (replica === this.#self || phase?.heard.has(replica)) return true;
      const progressAt = this.#transfers.progressAt(replica);
      if (progressAt === undefined) return false;
      return now - progressAt < silenceMs || (isLarge && waitedMs < silenceMs);
    };
    return replicas.filter(isExpected).length >= quorumSize(replicas.length);
  }
}
