import { SynodError, type NodeId } from '@synod/kernel';
import type { ReplicaReply } from '@synod/register';
import type { OperationOutcome, Submission } from '@synod/transport/client';
import { isSilent, type Hedging } from '../calls/hedging.js';
import { isOfServer } from '../routing/reconnecting-session.js';
import type { ServerLink } from '../routing/server-link.js';
import type { Timed, TimerWheel } from '../calls/timer-wheel.js';

/** A read of one register that is part of a batch. */
export interface QuorumReader {
  readonly key: string;
  /** Its deadline, in `performance.now()` time. */
  readonly end: number;
  /** Whether it is still part of the batch. */
  readonly waits: boolean;
  /** Receives a replica's reply; undefined if the replica has none for this register, or cannot be reached. */
  received(from: Asked, reply: ReplicaReply | undefined, now: number): void;
  /** Called when a replica takes too long. The read must leave the batch. */
  late(now: number): void;
  giveUp(why: string): void;
}

/** One replica that is asked. */
export interface Asked {
  readonly node: NodeId;
  readonly link: ServerLink;
  /** The replica is asked only for timestamps. That holds for all but the first, which also sends the values. */
  readonly timestampOnly: boolean;
  submission: Submission | undefined;
  answered: boolean;
}

/**
 * Batches the reads that start together and use the same majority of replicas. Each replica gets one request for all of
 * their registers, and they share one timer.
 */
export class QuorumReadBatch implements Timed {
  due = 0;
  before: Timed | undefined;
  after: Timed | undefined;
  readonly #asked: readonly Asked[];
  readonly #wheel: TimerWheel;
  readonly #hedging: Hedging;
  readonly #inquirers: QuorumReader[] = [];
  #waiting = 0;
  #missing: number;
  #sentAt = 0;
  /** When the timer is due, while any read waits. */
  #at = 0;

  constructor(asked: readonly Asked[], wheel: TimerWheel, hedging: Hedging) {
    this.#asked = asked;
    this.#wheel = wheel;
    this.#hedging = hedging;
    this.#missing = asked.length;
  }

  get size(): number {
    return this.#inquirers.length;
  }

  /** Whether every replica has answered. */
  get isComplete(): boolean {
    return this.#missing === 0;
  }

  add(quorumReader: QuorumReader, now: number): void {
    this.#inquirers.push(quorumReader);
    this.#waiting++;
    if (this.#waiting === 1 || quorumReader.end < this.#at) this.#arm(quorumReader.end, now);
  }

  /** Called when a read stops waiting. After the last one, the unanswered requests are withdrawn. */
  leave(): void {
    this.#waiting--;
    if (this.#waiting > 0) return;
    this.#wheel.clear(this);
    for (const { answered, submission } of this.#asked) if (!answered) submission?.withdraw();
  }

  send(): void {
    this.#sentAt = performance.now();
    const keys = this.#inquirers.map(({ key }) => key);
    for (const one of this.#asked) {
      if (this.#waiting === 0) return;
      const { link, timestampOnly } = one;
      const question = { type: 'consult', keys, timestampOnly } as const;
      one.submission = link.registers.submit(question, (result) => this.#answered(one, result));
    }
  }

  /** A replica takes too long. The reads fall back to an ordinary read only if hedging allows the extra load. */
  onDue(): void {
    const now = performance.now();
    const late = this.#asked.find(({ answered }) => !answered)!;
    const prompt = this.#asked.find(({ answered }) => answered) ?? late;
    const { health } = late.link;
    const hedged =
      isSilent(health, this.#sentAt, now) || this.#hedging.allows(health, this.#sentAt, prompt.link.health, now);
    const waiting = this.#inquirers.filter(({ waits }) => waits);
    const leaving = hedged ? waiting : waiting.filter(({ end }) => now >= end);
    if (leaving.length > 0) for (const { answered, link } of this.#asked) if (!answered) link.health.failed(now);
    for (const quorumReader of leaving) quorumReader.late(now);
    const ends = waiting.filter(({ waits }) => waits).map(({ end }) => end);
    if (ends.length > 0) this.#arm(Math.min(...ends), now);
  }

  giveUp(why: string): void {
    for (const quorumReader of this.#inquirers) if (quorumReader.waits) quorumReader.giveUp(why);
  }

  #answered(from: Asked, result: OperationOutcome | SynodError): void {
    const now = performance.now();
    from.answered = true;
    this.#missing--;
    if (isOfServer(result)) from.link.health.answered(now, this.#sentAt);
    const replies = result instanceof SynodError || result.type !== 'consulted' ? [] : result.replies;
    let place = 0;
    for (const quorumReader of this.#inquirers) {
      const reply = replies[place++];
      if (quorumReader.waits) quorumReader.received(from, reply, now);
    }
  }

  #arm(end: number, now: number): void {
    this.#at = Math.min(end, now + this.#hedging.waitLimitMs);
    this.#wheel.set(this, this.#at);
  }
}
