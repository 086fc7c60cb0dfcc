import type { Time } from '@synod/kernel';
import type { ReplicaSet } from '../replica-set.js';
import type { Operation, Round } from './round.js';

/**
 * The queue of the reads, or of the writes, of one register. One round runs at a time, and later operations wait for
 * the next. They must not join the running round, whose replies may be older than a write that completed before they
 * arrived.
 */
export class Lane<O extends Operation> {
  readonly key: string;
  set: ReplicaSet;
  #waiting: O[] = [];
  running: Round<O> | undefined;

  constructor(key: string, set: ReplicaSet) {
    this.key = key;
    this.set = set;
  }

  add(operation: O): void {
    if (this.#waiting.length === 0) this.#waiting = [operation];
    else this.#waiting.push(operation);
  }

  get isEmpty(): boolean {
    return this.running === undefined && this.#waiting.length === 0;
  }

  get canStart(): boolean {
    return this.running === undefined && this.#waiting.length > 0;
  }

  /** The arrival time of the oldest operation, running or waiting. Infinity if there is none. */
  get oldest(): Time {
    const first = this.running?.operations[0] ?? this.#waiting[0];
    return first?.arrived ?? Number.POSITIVE_INFINITY;
  }

  /**
   * Removes the operations for the next round: all before the first that must run alone, or only that one if it is at
   * the front.
   */
  takeBatch(runsAlone: (operation: O) => boolean): O[] {
    const first = this.#waiting.findIndex(runsAlone);
    if (first >= 0) return this.#waiting.splice(0, Math.max(first, 1));
    return this.takeWaiting();
  }

  takeWaiting(): O[] {
    const all = this.#waiting;
    this.#waiting = [];
    return all;
  }

  /** Removes and returns the operations of the running round that arrived at or before `since`. */
  takeOverdueRunning(since: Time): O[] {
    return this.running ? takeUntil(this.running.operations, since) : [];
  }

  /** Removes and returns the waiting operations that arrived at or before `since`. */
  takeOverdueWaiting(since: Time): O[] {
    return takeUntil(this.#waiting, since);
  }
}

/** Removes and returns the operations that arrived at or before `since`. The array must be in order of arrival. */
function takeUntil<O extends Operation>(operations: O[], since: Time): O[] {
  const rest = operations.findIndex(({ arrived }) => arrived > since);
  return operations.splice(0, rest < 0 ? operations.length : rest);
}
