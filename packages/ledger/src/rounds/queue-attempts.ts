import type { OperationId } from '@synod/kernel';
import type { Outcome } from '../encoding/records.js';
import type { AccountId, GatherFrom } from '../transfer.js';

/**
 * An `attempt-queue` command in progress. It ends when the queue is empty, a round fails to fund its first transfer, or
 * too few servers answer.
 */
export interface QueueAttempt {
  readonly asker: OperationId;
  readonly account: AccountId;
  readonly gather: GatherFrom;
  /** The ids of the pending transfers that have been executed since the command arrived. */
  readonly executed: readonly string[];
  /**
   * The number from `Consensus.nextRequestNumber` when the attempt turned to the queue's current first transfer. Only a
   * round that begins after that moment proves that the money for this transfer is missing.
   */
  readonly asked: number;
}

/** The `attempt-queue` commands that wait for a round. */
export class QueueAttempts {
  #attempts: QueueAttempt[] = [];

  add(attempt: QueueAttempt): void {
    this.#attempts.push(attempt);
  }

  [Symbol.iterator](): Iterator<QueueAttempt> {
    return this.#attempts.values();
  }

  /**
   * Records that pending transfers were executed. Each affected attempt gets a new request number from `ask`, because
   * the next transfer in its queue needs a later round before it counts as unfunded.
   */
  executed(outcomes: readonly Outcome[], ask: () => number): void {
    if (this.#attempts.length === 0) return;
    const executed = new Map<AccountId, string[]>();
    for (const { transfer } of outcomes) {
      const ids = executed.get(transfer.from);
      if (ids) ids.push(transfer.id);
      else executed.set(transfer.from, [transfer.id]);
    }
    this.#attempts = this.#attempts.map((attempt) => {
      const ids = executed.get(attempt.account);
      return ids ? { ...attempt, executed: attempt.executed.concat(ids), asked: ask() } : attempt;
    });
  }

  /** Removes and returns the attempts for which `isOver` is true. */
  take(isOver: (attempt: QueueAttempt) => boolean): QueueAttempt[] {
    const over = new Set(this.#attempts.filter(isOver));
    this.#attempts = this.#attempts.filter((attempt) => !over.has(attempt));
    return [...over];
  }
}
