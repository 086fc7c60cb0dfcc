import type { Effects, Time } from '@synod/kernel';
import type { Consensus } from '@synod/paxos';
import type { LedgerProtocol } from '../protocol.js';
import type { Transfer } from '../transfer.js';

type LedgerEffects = Effects<LedgerProtocol>;

/**
 * A read waits at most this long after its arrival or after the last new block, whichever is later. A round usually
 * waits equally long for a majority.
 */
const quietMs = 2000;
const defaultWaitMs = 5000;

interface Read {
  readonly arrivedAt: Time;
  readonly deadline: Time;
  readonly done: (isConfirmed: boolean, effects: LedgerEffects, now: Time) => void;
}

/**
 * Delays reads until this server holds every block that was committed before they arrived, or until they time out. The
 * server polls a majority for their heights. Many reads share one poll.
 */
export class MajorityReads {
  readonly #consensus: Consensus<Transfer>;
  /** The reads that arrived before the current poll began. */
  #polled: Read[] = [];
  /**
   * The reads that wait for the next poll. They cannot use the current one, whose answers may predate their arrival.
   */
  #next: Read[] = [];
  /** A lower bound on the time at which the next read times out; infinity if no read waits. */
  #dueAt: Time = Number.POSITIVE_INFINITY;
  #height = 0;
  #grewAt: Time = 0;

  constructor(consensus: Consensus<Transfer>) {
    this.#consensus = consensus;
  }

  /** When `update` may have to give a read up; infinity if none waits. */
  get dueAt(): Time {
    return this.#dueAt;
  }

  /**
   * Adds a read. `update` calls `done` once: with true when a majority has confirmed the read, or with false on a
   * timeout.
   */
  add(waitMs: number | undefined, done: Read['done'], now: Time): void {
    const read = { arrivedAt: now, deadline: now + (waitMs ?? defaultWaitMs), done };
    this.#next.push(read);
    this.#dueAt = Math.min(this.#dueAt, this.#endOf(read));
  }

  /**
   * Completes the reads that are confirmed or have timed out, and starts the next poll. Called at the end of every
   * step.
   */
  update(effects: LedgerEffects, now: Time): void {
    const { readBarrier, height } = this.#consensus;
    if (height > this.#height) this.#grewAt = now;
    this.#height = height;
    if (this.#dueAt === Number.POSITIVE_INFINITY) return;
    this.#confirm(effects, now);
    if (this.#polled.length === 0) this.#pollForNext(effects, now);
    if (now >= this.#dueAt) this.#giveUp(effects, now);
    if (this.#polled.length > 0) return;
    readBarrier.end();
    this.#dueAt = Number.POSITIVE_INFINITY;
  }

  #confirm(effects: LedgerEffects, now: Time): void {
    if (!this.#consensus.readBarrier.hasPassed) return;
    for (const { done } of this.#polled.splice(0)) done(true, effects, now);
  }

  #pollForNext(effects: LedgerEffects, now: Time): void {
    if (this.#next.length === 0) return;
    this.#polled = this.#next.splice(0);
    this.#consensus.readBarrier.begin(effects, now);
    this.#confirm(effects, now); // a single server is its own majority
  }

  #giveUp(effects: LedgerEffects, now: Time): void {
    const isWaiting = (read: Read): boolean => now < this.#endOf(read);
    const all = [...this.#polled, ...this.#next];
    this.#polled = this.#polled.filter(isWaiting);
    this.#next = this.#next.filter(isWaiting);
    this.#dueAt = Number.POSITIVE_INFINITY;
    for (const read of all) {
      if (isWaiting(read)) this.#dueAt = Math.min(this.#dueAt, this.#endOf(read));
      else read.done(false, effects, now);
    }
    if (this.#polled.length === 0) this.#pollForNext(effects, now);
  }

  /**
   * The time at which a read times out. Each new block extends the wait, up to the deadline, to let the server catch
   * up.
   */
  #endOf({ arrivedAt, deadline }: Read): Time {
    return Math.min(deadline, Math.max(arrivedAt, this.#grewAt) + quietMs);
  }
}
