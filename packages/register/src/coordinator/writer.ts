import { SynodError, type Effects, type Time } from '@synod/kernel';
import { validateWriter } from '../checks.js';
import type { ReplicaSet } from '../replica-set.js';
import { Coordinator, type CoordinatorParts } from './coordinator.js';
import type { Incarnation } from '../membership/incarnation.js';
import type { RegisterProtocol } from '../protocol.js';
import type { Round, WriteOperation } from './round.js';
import { counterOf, type Timestamp } from '../timestamp.js';

/**
 * Writes registers. A single writer knows the highest timestamp of its register, once it has asked for it in this
 * incarnation; with many writers, each asks every time.
 */
export class Writer extends Coordinator<WriteOperation> {
  protected readonly needsTimestampOnly = true;
  readonly #incarnation: Incarnation;

  constructor(parts: CoordinatorParts, incarnation: Incarnation) {
    super(parts);
    this.#incarnation = incarnation;
  }

  protected start(round: Round<WriteOperation>, effects: Effects<RegisterProtocol>, now: Time): void {
    const own = this.parts.registers.timestamp(round.key);
    if (this.#mustConsult(round, own)) this.consult(round, effects, now);
    else this.#issue(round, own, effects, now);
  }

  /** What the quorum holds and this node does not needs no write of its own: what is written now is above it. */
  protected consulted(round: Round<WriteOperation>, effects: Effects<RegisterProtocol>, now: Time): void {
    this.#issue(round, this.parts.registers.timestamp(round.key), effects, now);
  }

  protected imposed(round: Round<WriteOperation>, effects: Effects<RegisterProtocol>): void {
    const cell = round.phase!.imposed!;
    // The last stands at the end of its batch, the others directly before it, where nobody has seen them.
    let counter = cell.counter - round.operations.length;
    for (const { id } of round.operations) effects.answer(id, { type: 'written', tag: [++counter, cell.writer] });
    this.parts.confirmed(round.key, cell);
    this.end(round);
  }

  protected validate(key: string, set: ReplicaSet): SynodError | undefined {
    return validateWriter(this.parts.self, key, set);
  }

  protected noQuorum(round: Round<WriteOperation> | undefined, key: string): SynodError {
    const message = `no majority of the replicas of ${JSON.stringify(key)} answered in time`;
    if (!round?.phase?.imposed) return new SynodError('no_quorum', `${message}; nothing was written`);
    return new SynodError('no_quorum', `${message}; the write may still take effect`, { definite: false });
  }

  /** Deletions, and writes whose caller demands it. */
  protected runsAlone({ value, alone }: WriteOperation): boolean {
    return alone || value === undefined;
  }

  /**
   * A single writer can skip the read phase if its own cell is from this incarnation, because no replica holds a newer
   * one. That fails if there was another disk or writer, whose writes may still be on a minority or in flight, and can surface at
   * any time.
   */
  #mustConsult({ set }: Round<WriteOperation>, own: Timestamp | undefined): boolean {
    if (set.writer === 'any' || set.isHandedOver || this.parts.membership.standing.hadAnother) return true;
    return own?.writer !== this.parts.self || own.incarnation !== this.#incarnation;
  }

  /** Each operation takes a timestamp of its own, above all that was ever issued here or seen; the last is imposed. */
  #issue(
    round: Round<WriteOperation>,
    own: Timestamp | undefined,
    effects: Effects<RegisterProtocol>,
    now: Time,
  ): void {
    const counter = Math.max(counterOf(round.highest), counterOf(own)) + round.operations.length;
    const { value } = round.operations.at(-1)!;
    this.impose(round, { counter, writer: this.parts.self, incarnation: this.#incarnation, value }, effects, now);
  }
}
