import { SynodError, type Effects, type NodeId, type Time } from '@synod/kernel';
import type { Cell } from '../replica/cell.js';
import { validateReader } from '../checks.js';
import type { ReplicaSet } from '../replica-set.js';
import { Coordinator } from './coordinator.js';
import type { ReadResult, RegisterProtocol } from '../protocol.js';
import type { Operation, Round } from './round.js';
import type { ValueItem } from '../messages.js';
import { isNewer, tagOf, type Timestamp } from '../timestamp.js';
import { isLarge } from '../transfers.js';

/** The most keys for which the size of a stale value is remembered. The oldest gives way, because it may never be read again. */
const maxStaleSizes = 1_000;

/**
 * Reads registers. It takes the newest cell among a quorum's replies, and makes sure that a quorum holds it before
 * returning it.
 */
export class Reader extends Coordinator<Operation> {
  protected readonly needsTimestampOnly = false;
  /**
   * The large values that peers have sent, and that are newer than this node's. On a very slow link, the first read of
   * such a value fails before the reply arrives. The reply's size then tells the next read how long to wait.
   */
  readonly #missed = new Map<string, Timestamp & { readonly bytes: number }>();
  /**
   * The size of a stale replica's value, if it is larger than this node's. Say that S1 has overwritten 1 MB with a short
   * value, and S2 has missed that. A quorum may need S2, and only a read that waits for its long reply can repair it.
   */
  readonly #staleSizes = new Map<string, number>();

  override values(from: NodeId, items: readonly ValueItem[], effects: Effects<RegisterProtocol>, now: Time): void {
    super.values(from, items, effects, now);
    for (const item of items) if (isLarge(item)) this.#noteSize(item.key, item.cell!);
  }

  /** A read expects a value like this node's own, unless it knows of a newer one, or of a larger stale one. */
  protected expectedBytes(key: string): number {
    const own = this.parts.registers.cell(key);
    const missed = this.#missed.get(key);
    const newestBytes = missed && isNewer(missed, own) ? missed.bytes : (own?.value?.length ?? 0);
    return Math.max(newestBytes, this.#staleSizes.get(key) ?? 0);
  }

  /** A stale value's size serves one round. Otherwise every later read without a quorum would wait for that value. */
  protected override end(round: Round<Operation>): void {
    this.#staleSizes.delete(round.key);
    super.end(round);
  }

  protected start(round: Round<Operation>, effects: Effects<RegisterProtocol>, now: Time): void {
    this.consult(round, effects, now);
  }

  /**
   * Writes the newest cell back to a quorum, unless the replies show that a quorum already holds it. Say that an
   * unfinished write has reached only S1, and this read returns its value. Without the write-back, a later read from S2
   * and S3 would return the older value.
   */
  protected consulted(round: Round<Operation>, effects: Effects<RegisterProtocol>, now: Time): void {
    const { highest } = round;
    if (highest && !round.isUnanimous) this.impose(round, highest, effects, now);
    else this.#answer(round, highest, effects);
  }

  protected imposed(round: Round<Operation>, effects: Effects<RegisterProtocol>): void {
    this.#answer(round, round.highest, effects);
  }

  protected validate(key: string, set: ReplicaSet): SynodError | undefined {
    return validateReader(this.parts.self, key, set);
  }

  protected noQuorum(round: Round<Operation> | undefined, key: string): SynodError {
    return new SynodError('no_quorum', `no majority of the replicas of ${JSON.stringify(key)} answered in time`);
  }

  protected runsAlone(): boolean {
    return false;
  }

  #noteSize(key: string, cell: Cell): void {
    const { counter, writer, incarnation, value } = cell;
    const isMissed = isNewer(cell, this.parts.registers.timestamp(key));
    if (isMissed) this.#missed.set(key, { counter, writer, incarnation, bytes: value!.length });
    else this.#missed.delete(key);
    if (value!.length > this.expectedBytes(key)) this.#noteStaleSize(key, value!.length);
  }

  #noteStaleSize(key: string, bytes: number): void {
    this.#staleSizes.set(key, bytes);
    if (this.#staleSizes.size <= maxStaleSizes) return;
    const [oldest] = this.#staleSizes.keys();
    this.#staleSizes.delete(oldest!);
  }

  #answer(round: Round<Operation>, cell: Cell | undefined, effects: Effects<RegisterProtocol>): void {
    const result: ReadResult = { type: 'value', value: cell?.value, tag: cell && tagOf(cell) };
    for (const { id } of round.operations) effects.answer(id, result);
    if (cell) this.parts.confirmed(round.key, cell);
    this.end(round);
  }
}
