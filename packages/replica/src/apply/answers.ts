// Decides when a caller may hear of its command's outcome.
//
// A result is given at once, because its block is durable on a majority. A throw is different. A replay is checked against this
// server's record of what threw (see `ReplayCheck`), so a caller must not hear of a throw that a crash could still erase from that
// record. The answer therefore waits for one write. All later answers wait behind it, so that calls settle in the order of the log.
import { invariant } from '@synod/kernel';
import type { Call } from '../calls/calls.js';
import type { Ports } from '../ports/ports.js';
import type { Outcome } from '../ports/state-machine.js';

interface Answer {
  readonly call: Call;
  readonly outcome: Outcome;
}

/** The answers of one block that cannot be given yet. */
interface DelayedBlock {
  readonly height: number;
  readonly answers: readonly Answer[];
  /**
   * False while a throw among these answers waits for its record to reach the disk. If true, the answers wait only for
   * those of earlier blocks.
   */
  isRecorded: boolean;
}

/** Something that waits until all calls up to a height are answered, such as a `sync`. */
interface Waiter {
  readonly height: number;
  readonly done: () => void;
}

export interface AnswersOwner {
  settle(call: Call, outcome: Outcome): void;
  /**
   * Called after delayed answers have been given, if there are waiters, so that the owner can schedule
   * {@link Answers.wakeWaiters}.
   */
  onGiven(): void;
}

/**
 * Settles the calls of this server in the order of the log. Each block with delayed answers lies above `answeredUpTo`,
 * and at or below `#appliedUpTo`.
 */
export class Answers {
  readonly #ports: Ports;
  readonly #owner: AnswersOwner;
  /** The height of the last block that has been applied completely. */
  #appliedUpTo = 0;
  /** The delayed answers of the block that is being applied, and whether a throw is among them. */
  #current: Answer[] = [];
  #hasThrow = false;
  /** The applied blocks whose answers still wait for a write, oldest first. */
  readonly #delayed: DelayedBlock[] = [];
  #waiters: Waiter[] = [];

  constructor(ports: Ports, owner: AnswersOwner) {
    this.#ports = ports;
    this.#owner = owner;
  }

  /** The last block whose calls have all been answered. */
  get answeredUpTo(): number {
    const oldest = this.#delayed[0];
    return oldest ? oldest.height - 1 : this.#appliedUpTo;
  }

  /**
   * Answers a call of the block that is being applied, or delays the answer if it is a throw or follows a delayed one.
   * The remembered throw of a repeated id is delayed too, because the original command may be in this same block.
   */
  add(call: Call, outcome: Outcome): void {
    if (outcome.threw) this.#hasThrow = true;
    const mustWait = this.#hasThrow || this.#delayed.length > 0;
    if (mustWait) this.#current.push({ call, outcome });
    else this.#owner.settle(call, outcome);
  }

  /**
   * Called when a block or a snapshot has brought the state to `height`. If one of the block's answers is a throw, this
   * flushes the record of throws, which the caller must already have passed to the log.
   */
  reach(height: number): void {
    invariant(height >= this.#appliedUpTo, 'answers follow the order of the log');
    this.#appliedUpTo = height;
    if (this.#current.length === 0) return;
    const block: DelayedBlock = { height, answers: this.#current, isRecorded: !this.#hasThrow };
    this.#delayed.push(block);
    this.#current = [];
    this.#hasThrow = false;
    if (!block.isRecorded) this.#ports.invoke({ type: 'flush' }, () => this.#recorded(block));
  }

  /** `done` is called by the first {@link Answers.wakeWaiters} after all calls up to this height are answered. */
  addWaiter(height: number, done: () => void): void {
    this.#waiters.push({ height, done });
  }

  /**
   * Calls the waiters whose height is fully answered. Call this only between blocks, because waiters read the state.
   */
  wakeWaiters(): void {
    const { answeredUpTo } = this;
    const due = this.#waiters.filter(({ height }) => height <= answeredUpTo);
    if (due.length === 0) return;
    this.#waiters = this.#waiters.filter(({ height }) => height > answeredUpTo);
    for (const { done } of due) done();
  }

  /**
   * Called when the flush for `block` has ended. Gives all answers that need not wait any longer.
   *
   * The result of the flush is ignored. A disk whose membership has ended refuses the write, but such a disk is never
   * replayed, so its record does not matter.
   */
  #recorded(block: DelayedBlock): void {
    block.isRecorded = true;
    while (this.#delayed[0]?.isRecorded) {
      const { answers } = this.#delayed.shift()!;
      for (const { call, outcome } of answers) this.#owner.settle(call, outcome);
    }
    if (this.#waiters.length > 0) this.#owner.onGiven();
  }
}
