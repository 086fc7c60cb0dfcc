import { SequenceMap, ChurnMap, type Effects, type NodeId, type SynodError, type Time } from '@synod/kernel';
import type { Cell } from '../replica/cell.js';
import { Consulted } from './consulted.js';
import { Lane } from './lane.js';
import type { Membership } from '../membership/membership.js';
import type { Item, ValueItem } from '../messages.js';
import type { Timing } from '../options.js';
import type { Patience } from './patience.js';
import { RetransmitTimeout } from './retransmit-timeout.js';
import type { RegisterProtocol } from '../protocol.js';
import type { Questions } from './questions.js';
import type { Registers } from '../replica/registers.js';
import type { Reach } from './reach.js';
import type { ReplyWitness } from './reply-witness.js';
import type { ReplicaSet } from '../replica-set.js';
import { Round, type Operation, type Phase } from './round.js';

/** The dependencies of a coordinator. */
export interface CoordinatorParts {
  readonly self: NodeId;
  readonly timing: Timing;
  readonly registers: Registers;
  readonly membership: Membership;
  readonly reach: Reach;
  readonly patience: Patience;
  readonly nextNumber: () => number;
  /** Collects requests to peers, which are sent at the end of the turn. */
  readonly questions: Questions;
  /** Called when a quorum holds this cell or a newer one. */
  readonly confirmed: (key: string, cell: Cell) => void;
  readonly witness?: ReplyWitness | undefined;
}

/**
 * Runs the rounds of one kind of operation. A round can *consult*, which reads the cells of a majority, and *impose*,
 * which writes a cell to a majority. Any two majorities share a replica, so a read phase sees every completed write.
 * The subclasses `Reader` and `Writer` decide which phases a round needs. (Cachin, Guerraoui, Rodrigues, algorithms 4.6
 * and 4.7, *Read-Impose Write-Majority*.)
 */
export abstract class Coordinator<O extends Operation> {
  protected readonly parts: CoordinatorParts;
  readonly #consulted: Consulted;
  /** One timeout per kind of phase, because one may carry large values while the other does not. */
  readonly #retransmit: { readonly read: RetransmitTimeout; readonly write: RetransmitTimeout };
  readonly #lanes = new ChurnMap<string, Lane<O>>();
  /** The lanes whose next round begins at the end of the turn, if this node may serve their keys. */
  #ready: Lane<O>[] = [];
  /** The rounds by the request number of their current phase, so that replies to earlier phases find nothing. */
  readonly #rounds = new SequenceMap<Round<O>>();

  constructor(parts: CoordinatorParts) {
    this.parts = parts;
    this.#consulted = new Consulted(parts.self, parts.reach);
    this.#retransmit = { read: new RetransmitTimeout(parts.timing), write: new RetransmitTimeout(parts.timing) };
  }

  /**
   * The keys that have a running or waiting operation. A key whose waiting operations were rejected by `relocate` may
   * stay listed until the next tick.
   */
  get active(): Iterable<string> {
    return this.#lanes.keys();
  }

  get isIdle(): boolean {
    return this.#lanes.size === 0;
  }

  /** Whether any round is scheduled for the end of this turn. */
  get isReady(): boolean {
    return this.#ready.length > 0;
  }

  /** Queues an operation. No round begins here, so that a turn's operations on one register can share one. */
  add(key: string, set: ReplicaSet, operation: O): void {
    let lane = this.#lanes.get(key);
    if (!lane) this.#lanes.set(key, (lane = new Lane<O>(key, set)));
    if (lane.isEmpty) this.#ready.push(lane);
    lane.add(operation);
  }

  /** Starts the waiting rounds at the end of a turn. */
  startReady(effects: Effects<RegisterProtocol>, now: Time): void {
    if (this.#ready.length === 0) return;
    const ready = this.#ready;
    this.#ready = [];
    for (const lane of ready) if (lane.canStart) this.#startNext(lane, effects, now);
  }

  /** Handles read replies. The caller must drop replies to requests from before this node's last start. */
  values(from: NodeId, items: readonly ValueItem[], effects: Effects<RegisterProtocol>, now: Time): void {
    for (const item of items) {
      const round = this.#rounds.get(item.number);
      if (round && !round.phase!.imposed) this.#hearPeer(round, from, item, item.cell, effects, now);
    }
  }

  /** Handles write acknowledgements. The caller must drop replies to requests from before this node's last start. */
  acks(from: NodeId, items: readonly Item[], effects: Effects<RegisterProtocol>, now: Time): void {
    for (const item of items) {
      const round = this.#rounds.get(item.number);
      if (round?.phase!.imposed) this.#hearPeer(round, from, item, undefined, effects, now);
    }
  }

  /** Fails overdue operations, resends slow phases, and starts the rounds that waited for this node to be ready. */
  tick(effects: Effects<RegisterProtocol>, now: Time): void {
    for (const lane of this.#lanes.values()) {
      this.#failOverdue(lane, effects, now);
      const { running } = lane;
      if (running && running.operations.length === 0) this.end(running);
      else if (running?.phase && this.#isSlow(running.phase, running, now)) this.#resend(running, effects, now);
      else this.#startNext(lane, effects, now);
    }
  }

  /** Resends the open requests to a peer that has reconnected, because they may be lost. */
  askAgain(peer: NodeId): void {
    const group = this.parts.questions.group([peer]);
    for (const round of this.#rounds.values()) {
      const { asked, heard } = round.phase!;
      if (asked.includes(peer) && !heard.has(peer)) this.#ask(group, round);
    }
  }

  /** Sends a request that `Transfers` has withheld from a peer, if its phase still lacks that peer's answer. */
  askWithheld(peer: NodeId, number: number): void {
    const round = this.#rounds.get(number);
    if (round && !round.phase!.heard.has(peer)) this.#ask(this.parts.questions.group([peer]), round);
  }

  /**
   * Restarts every phase after a replacement or a change of layout, because the replies so far may come from disks that
   * do not count any more.
   */
  restart(effects: Effects<RegisterProtocol>, now: Time): void {
    for (const round of this.#rounds.values()) {
      const { imposed } = round.phase!;
      if (imposed) this.#enter(round, imposed, round.set.replicas, effects, now);
      else this.consult(round, effects, now);
    }
  }

  /**
   * Moves the operations to the replica sets of a new layout, and fails those that this node may not coordinate under
   * it. A round in its write phase continues as long as this node is still a replica, even if the key has a new writer.
   * That is safe, because a new writer asks a quorum for the highest timestamp before every write.
   */
  relocate(effects: Effects<RegisterProtocol>): void {
    for (const lane of [...this.#lanes.values()]) {
      const { key, running } = lane;
      lane.set = this.parts.registers.setOf(key) ?? { ...lane.set, isHere: false, writer: 'any' };
      if (running) running.set = lane.set;
      const error = this.validate(key, lane.set);
      if (!error) continue;
      for (const { id } of lane.takeWaiting()) effects.answer(id, { type: 'error', error });
      if (!running || (running.phase?.imposed && lane.set.isHere)) continue;
      const failure = this.noQuorum(running, key);
      for (const { id } of running.operations)
        effects.answer(id, { type: 'error', error: failure.definite ? error : failure });
      this.end(running);
    }
  }

  /** Returns an error if this node may not coordinate this kind of operation (read or write) on the key. */
  protected abstract validate(key: string, set: ReplicaSet): SynodError | undefined;
  /** The size of the value that a reply to the read phase is expected to carry. */
  protected abstract expectedBytes(key: string): number;
  /** Whether the read phase needs only timestamps, and no values. */
  protected abstract readonly needsTimestampOnly: boolean;
  /** Starts the first phase of a round, by calling `consult` or `impose`. */
  protected abstract start(round: Round<O>, effects: Effects<RegisterProtocol>, now: Time): void;
  /** Called when a quorum has answered the read phase. */
  protected abstract consulted(round: Round<O>, effects: Effects<RegisterProtocol>, now: Time): void;
  /** Called when a quorum holds the imposed cell or a newer one. */
  protected abstract imposed(round: Round<O>, effects: Effects<RegisterProtocol>): void;
  /**
   * The error for an operation that ends without a quorum, because it is overdue or `relocate` ends its round. `round`
   * is undefined if the operation was still waiting.
   */
  protected abstract noQuorum(round: Round<O> | undefined, key: string): SynodError;
  protected abstract runsAlone(operation: O): boolean;

  protected consult(round: Round<O>, effects: Effects<RegisterProtocol>, now: Time): void {
    this.#enter(round, undefined, this.#consulted.of(round.set), effects, now);
  }

  /**
   * Starts the write phase. This node stores the cell before it is sent, unless it already holds that cell or a newer
   * one. So this disk is not behind any cell that it has sent.
   */
  protected impose(round: Round<O>, cell: Cell, effects: Effects<RegisterProtocol>, now: Time): void {
    this.parts.registers.adopt(round.key, round.set, cell, effects);
    this.#enter(round, cell, round.set.replicas, effects, now);
  }

  /**
   * Ends a round whose operations have all been answered, and schedules the key's next round if operations are waiting.
   */
  protected end(round: Round<O>): void {
    const lane = this.#lanes.get(round.key)!;
    if (round.phase) this.#rounds.take(round.phase.number);
    lane.running = undefined;
    if (lane.isEmpty) this.#lanes.delete(lane.key);
    else this.#ready.push(lane);
  }

  #startNext(lane: Lane<O>, effects: Effects<RegisterProtocol>, now: Time): void {
    if (lane.isEmpty) this.#lanes.delete(lane.key);
    if (!lane.canStart || !this.parts.membership.standing.mayServe(lane.set)) return;
    const round = new Round<O>(
      lane.key,
      lane.set,
      lane.takeBatch((operation) => this.runsAlone(operation)),
    );
    lane.running = round;
    this.start(round, effects, now);
  }

  /** Starts a phase under a new request number. `imposed` is the cell to write, or undefined for a read phase. */
  #enter(
    round: Round<O>,
    imposed: Cell | undefined,
    asked: readonly NodeId[],
    effects: Effects<RegisterProtocol>,
    now: Time,
  ): void {
    if (round.phase) this.#rounds.take(round.phase.number);
    const number = this.parts.nextNumber();
    round.enter(number, imposed, asked, now);
    this.#rounds.add(number, round);
    this.#ask(asked, round);
    this.#hearSelf(round, effects, now);
  }

  #ask(asked: readonly NodeId[], { key, phase }: Round<O>): void {
    const { number, imposed } = phase!;
    if (imposed) this.parts.questions.write(asked, { number, key, cell: imposed });
    else this.parts.questions.read(asked, { number, key }, this.needsTimestampOnly);
  }

  /**
   * Counts this node's own reply at once, if this node was asked and may serve the key. That is safe because a step's
   * writes, and all earlier ones, are durable before its outputs are released.
   */
  #hearSelf(round: Round<O>, effects: Effects<RegisterProtocol>, now: Time): void {
    const { self, registers, membership } = this.parts;
    const { asked, imposed } = round.phase!;
    if (!asked.includes(self) || !membership.standing.mayServe(round.set)) return;
    this.#hear(round, self, imposed ? undefined : registers.cell(round.key), effects, now);
  }

  /** Handles a peer's reply, and reports it to a watching `ReplyWitness` if it counts towards the quorum. */
  #hearPeer(
    round: Round<O>,
    from: NodeId,
    item: Item,
    cell: Cell | undefined,
    effects: Effects<RegisterProtocol>,
    now: Time,
  ): void {
    const phase = round.phase!;
    const heardBefore = phase.heard.heard.length;
    this.#hear(round, from, cell, effects, now);
    const { witness } = this.parts;
    const heard = phase.heard.heard.length;
    if (!witness?.isWatching || heard === heardBefore) return;
    witness.counted(item, {
      operation: this.needsTimestampOnly ? 'write' : 'read',
      heard,
      quorum: phase.heard.size,
      cell: round.phase!.imposed ?? round.highest,
      beginsWritePhase: round.phase !== phase,
      phaseNumber: round.phase!.number,
    });
  }

  /** Handles a reply to the current phase. In a read phase, `cell` is what the replica holds. */
  #hear(round: Round<O>, from: NodeId, cell: Cell | undefined, effects: Effects<RegisterProtocol>, now: Time): void {
    const phase = round.phase!;
    const { heard, imposed, sentAt, isRepeated } = phase;
    if (!heard.add(from)) return;
    if (!imposed) round.learn(cell);
    if (!heard.reached) return;
    if (!isRepeated) this.#timeoutFor(phase).answered(now - sentAt, now);
    if (imposed) this.imposed(round, effects);
    else this.consulted(round, effects, now);
  }

  /**
   * Whether the phase has waited too long for replies. If only some of the replicas were asked, the limit is `tickMs`,
   * and `#resend` then asks the others. Otherwise the limit is the retransmit timeout.
   */
  #isSlow(phase: Phase, { key, set }: Round<O>, now: Time): boolean {
    const { asked, sentAt } = phase;
    const waitedMs = now - sentAt;
    if (asked !== set.replicas) return waitedMs >= this.parts.timing.tickMs;
    const timeout = this.#timeoutFor(phase);
    // Most phases are younger than the base timeout, which saves looking up the size of their value.
    if (waitedMs < timeout.ms(now)) return false;
    return waitedMs >= timeout.msFor(this.#valueBytesIn(phase, key), now);
  }

  /** The size of the value that crosses a link in this phase. */
  #valueBytesIn({ imposed }: Phase, key: string): number {
    return imposed ? (imposed.value?.length ?? 0) : this.expectedBytes(key);
  }

  #timeoutFor({ imposed }: Phase): RetransmitTimeout {
    return imposed ? this.#retransmit.write : this.#retransmit.read;
  }

  #resend(round: Round<O>, effects: Effects<RegisterProtocol>, now: Time): void {
    const { replicas } = round.set;
    const phase = round.phase!;
    const missing = replicas.filter((replica) => !phase.heard.has(replica));
    if (phase.asked === replicas) {
      this.#timeoutFor(phase).exceeded(now - phase.sentAt, now);
      this.#ask(this.parts.questions.group(missing), round);
    } else {
      const { asked } = phase;
      for (const node of missing) if (asked.includes(node)) this.parts.reach.lagged(node);
      this.#ask(this.parts.questions.group(missing.filter((node) => !asked.includes(node))), round);
    }
    phase.asked = replicas;
    phase.sentAt = now;
    phase.isRepeated = true;
    this.#hearSelf(round, effects, now);
  }

  /** Fails the operations that have waited for `noQuorumMs`, unless large values on slow links explain the wait. */
  #failOverdue(lane: Lane<O>, effects: Effects<RegisterProtocol>, now: Time): void {
    const { timing, patience, membership } = this.parts;
    const since = now - timing.noQuorumMs;
    if (lane.oldest > since) return;
    const phase = lane.running?.phase;
    const valueBytes = phase ? this.#valueBytesIn(phase, lane.key) : 0;
    const isRoundHeldUp =
      membership.standing.mayServe(lane.set) && patience.expectsQuorum(lane.set, phase, valueBytes, now);
    // A waiting operation gets no time for the round's value, so that it fails promptly if the replicas are silent.
    const isQueueHeldUp = isRoundHeldUp && patience.expectsQuorum(lane.set, undefined, 0, now);
    const running = isRoundHeldUp ? [] : lane.takeOverdueRunning(since);
    const waiting = isQueueHeldUp ? [] : lane.takeOverdueWaiting(since);
    for (const { id } of running) effects.answer(id, { type: 'error', error: this.noQuorum(lane.running, lane.key) });
    for (const { id } of waiting) {
      const error = membership.standing.validate(lane.set) ?? this.noQuorum(undefined, lane.key);
      effects.answer(id, { type: 'error', error });
    }
  }
}
