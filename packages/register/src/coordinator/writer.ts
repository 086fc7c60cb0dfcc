import { SynodError, type Effects, type Time } from '@synod/kernel';
import { validateWriter } from '../checks.js';
import type { ReplicaSet } from '../replica-set.js';
import { Coordinator, type CoordinatorParts } from './coordinator.js';
import type { Incarnation } from '../membership/incarnation.js';
import type { RegisterProtocol } from '../protocol.js';
import type { Round, WriteOperation } from './round.js';
import { counterOf, isNewer, type Timestamp } from '../timestamp.js';

/** When a key gets a new writer, its counter jumps past a multiple of this number. See `Writer.#leap`. */
const leapSize = 1_000_000_000;

/**
 * Writes registers. A write needs a timestamp above those of all completed writes, which a read phase finds out. A
 * register's only writer normally needs that phase only for its first write of that register after a start (see
 * `#mustConsult`). With many writers, every write needs it.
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

  /**
   * Starts the write phase. Unlike a reader, a writer does not write back the newest cell that it found, because its
   * own cell supersedes it.
   */
  protected consulted(round: Round<WriteOperation>, effects: Effects<RegisterProtocol>, now: Time): void {
    this.#issue(round, this.parts.registers.timestamp(round.key), effects, now);
  }

  protected imposed(round: Round<WriteOperation>, effects: Effects<RegisterProtocol>): void {
    const cell = round.phase!.imposed!;
    // Only the last write of the batch was stored. The others get the counters just below it, as if each had been
    // overwritten before anyone could read it.
    let counter = cell.counter - round.operations.length;
    for (const { id } of round.operations) effects.answer(id, { type: 'written', tag: [++counter, cell.writer] });
    this.parts.confirmed(round.key, cell);
    this.end(round);
  }

  protected expectedBytes(): number {
    return 0;
  }

  protected validate(key: string, set: ReplicaSet): SynodError | undefined {
    return validateWriter(this.parts.self, key, set);
  }

  protected noQuorum(round: Round<WriteOperation> | undefined, key: string): SynodError {
    const message = `no majority of the replicas of ${JSON.stringify(key)} answered in time`;
    if (!round?.phase?.imposed) return new SynodError('no_quorum', `${message}; nothing was written`);
    return new SynodError('no_quorum', `${message}; the write may still take effect`, { definite: false });
  }

  /** A deletion never shares a round with other writes, nor does a write with the option `alone`. */
  protected runsAlone({ value, alone }: WriteOperation): boolean {
    return alone || value === undefined;
  }

  /**
   * A single writer can skip the read phase if its own cell is from this incarnation (process run), because no replica
   * holds a newer one. That does not hold if this node had another disk, or the key another writer. Their writes may
   * still be on a minority or in flight, and can surface at any time.
   */
  #mustConsult({ set }: Round<WriteOperation>, own: Timestamp | undefined): boolean {
    if (set.writer === 'any' || set.isHandedOver || this.parts.membership.standing.hadAnother) return true;
    return own?.writer !== this.parts.self || own.incarnation !== this.#incarnation;
  }

  /**
   * The counter above which a key is written once its writer has changed. Say that the former writer S1 left a failed
   * write with counter 9 on a minority, and the new writer S2 sees only 7. If S2 wrote with 8, a later read could bring
   * back the failed write. So S2 jumps at least to the next multiple of `leapSize`.
   */
  #leap({ isHandedOver, writer }: ReplicaSet, highest: Timestamp | undefined): number {
    if (!isHandedOver) return 0;
    const followsAnother = writer !== 'any' && highest?.writer !== writer;
    const leapsSoFar = Math.floor(counterOf(highest) / leapSize);
    // The former writer's own jump may be hidden among its failed writes. That jump was made under an earlier layout,
    // so this one goes at least to `layoutNumber * leapSize`.
    const { layoutNumber } = this.parts.membership.standing;
    return Math.max(followsAnother ? leapsSoFar + 1 : 0, layoutNumber) * leapSize;
  }

  /**
   * Starts the write phase. Each operation of the round gets its own counter, above this node's cell and all replies.
   * Only the value of the last operation is stored and sent.
   */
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
