import { SynodError, type Effects, type Time } from '@synod/kernel';
import { validateWriter } from '../checks.js';
import type { ReplicaSet } from '../replica-set.js';
import { Coordinator, type CoordinatorParts } from './coordinator.js';
import type { Incarnation } from '../membership/incarnation.js';
import type { RegisterProtocol } from '../protocol.js';
import type { Round, WriteOperation } from './round.js';
import { counterOf, isNewer, type Timestamp } from '../timestamp.js';

/** The counters of a key's successive writers are this far apart. See `Writer.#leap`. */
const leapSize = 1_000_000_000;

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

  /**
   * The counter above which a key is written once its writer has changed. The failed writes of a former writer may be on
   * a minority, with counters that no quorum shows. If one of them outranked the writes that follow, a read would bring it back.
   */
  #leap({ isHandedOver, writer }: ReplicaSet, highest: Timestamp | undefined): number {
    if (!isHandedOver) return 0;
    const followsAnother = writer !== 'any' && highest?.writer !== writer;
    const leapsSoFar = Math.floor(counterOf(highest) / leapSize);
    // The former writer's own leap may be among its failed writes, but it was made under an earlier layout.
    const { layoutNumber } = this.parts.membership.standing;
    return Math.max(followsAnother ? leapsSoFar + 1 : 0, layoutNumber) * leapSize;
  }

  /** Each operation takes a timestamp of its own, above all that was ever issued here or seen; the last is imposed. */
  #issue(
    round: Round<WriteOperation>,
    own: Timestamp | undefined,
    effects: Effects<RegisterProtocol>,
    now: Time,
  ): void {
    const highest = own && isNewer(own, round.highest) ? own : round.highest;
    const counter = Math.max(counterOf(highest), this.#leap(round.set, highest)) + round.operations.length;
    const { value } = round.operations.at(-1)!;
    this.impose(round, { counter, writer: this.parts.self, incarnation: this.#incarnation, value }, effects, now);
  }
}
