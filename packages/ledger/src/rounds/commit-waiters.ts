import { ChurnMap, type NodeId, type OperationId } from '@synod/kernel';
import type { Outcome } from '../encoding/records.js';
import type { LoggedTransfer } from '../transfer.js';

/** An executed transfer, and the calls to answer once a block holds it. */
export interface CommitWaiter {
  readonly outcome: Outcome;
  readonly askers: OperationId[];
}

/** The callers that asked for `durability: committed`, by the sequence of their transfer. */
export class CommitWaiters {
  readonly #bySequence = new ChurnMap<number, CommitWaiter>();

  get isEmpty(): boolean {
    return this.#bySequence.size === 0;
  }

  add(outcome: Outcome, askers: readonly OperationId[]): void {
    let waiter = this.#bySequence.get(outcome.sequence);
    if (!waiter) this.#bySequence.set(outcome.sequence, (waiter = { outcome, askers: [] }));
    for (const asker of askers) waiter.askers.push(asker);
  }

  /**
   * Removes and returns the waiters whose transfers are among these committed entries. Only entries of `self` can
   * match.
   */
  committed(entries: readonly LoggedTransfer[], self: NodeId): CommitWaiter[] {
    const committed: CommitWaiter[] = [];
    for (const { owner, sequence } of this.isEmpty ? [] : entries) {
      const waiter = owner === self ? this.#bySequence.get(sequence) : undefined;
      if (!waiter) continue;
      this.#bySequence.delete(sequence);
      committed.push(waiter);
    }
    return committed;
  }

  takeAll(): CommitWaiter[] {
    const all = [...this.#bySequence.values()];
    this.#bySequence.clear();
    return all;
  }
}
