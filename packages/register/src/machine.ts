// The registers, for a reader of *Introduction to Reliable and Secure Distributed Programming* by Cachin, Guerraoui and
// Rodrigues. Its algorithm Read-Impose Write-Majority implements a (1,N) atomic register: one writer, and any number of
// readers. A timestamp with its value is a cell here. One node runs all three roles: writer, reader and replica.
//
// Where the steps of the algorithm are:
//
// - The writer takes the next timestamp, and sends the cell to all: `Writer.#issue`, then `Coordinator.impose`.
// - A replica keeps the cell if its timestamp is higher, and acknowledges in any case: `Replica.write`.
// - The write returns once a majority has acknowledged: `Coordinator.#hear`, then `Writer.imposed`.
// - The reader asks for the replicas' cells: `Coordinator.consult`. `Replica.read` answers.
// - It takes the highest cell of a majority (`Round.learn`), and imposes it like a write: `Reader.consulted`.
// - The read returns once a majority has acknowledged that: `Reader.imposed`.
// - A reply counts only for the request that it answers: `Coordinator.values` and `Coordinator.acks` look up its number.
//
// Where Synod departs from the algorithm, and why that is safe:
//
// - A node may restart, whereas a process of the book stays down. So a replica stores a cell before it acknowledges or
//   shows it. The kernel's loop sees to that. Each start draws an incarnation, which is a part of every timestamp and
//   request id, so that neither is used twice.
// - The writer consults a majority before its first write after a start, to learn the highest timestamp. With many
//   writers it does so for every write, which is the book's algorithm for (N,N) registers (`Writer.#mustConsult`).
// - A read skips the write-back if all replies of its majority carry the same timestamp, because a majority then holds
//   that cell already.
// - A read phase asks only a majority at first, and the others if that is slow. Any majority will do.
// - Links may lose messages, so a phase is sent again until it ends. A replica may handle a request twice without harm.
// - Operations on one key share a round that begins after all of them have arrived, so it lies within each of them.
// - An operation without a majority fails after a time, instead of waiting for ever. A failed write may still take effect,
//   like that of a crashed writer in the book, and its error says so.
// - A node may lose its disk (`Membership`), and keys may move to other replicas (`LayoutKeeper`). A disk counts for a
//   majority only once it has copied the cells that it could have missed.
import {
  Effects,
  type Admission,
  type Input,
  type Machine,
  type MachineDefinition,
  type NodeId,
  type Output,
  type Time,
} from '@synod/kernel';
import type { Cell } from './replica/cell.js';
import { Commands } from './commands.js';
import { LayoutKeeper } from './layout/layout-keeper.js';
import { Vote } from './layout/vote.js';
import { Configuration } from './membership/configuration.js';
import { newIncarnation, type Incarnation } from './membership/incarnation.js';
import { Membership } from './membership/membership.js';
import type { ClusterIdSource, AdmissionState } from './membership/admission-state.js';
import type { AckMessage, RegisterMessage, RequestId, ValueMessage } from './messages.js';
import { checkOptions, defaultLimits, defaultTiming, type RegisterOptions, type Timing } from './options.js';
import type { RegisterProtocol } from './protocol.js';
import { Patience } from './coordinator/patience.js';
import { Questions } from './coordinator/questions.js';
import { Reach } from './coordinator/reach.js';
import { Reader } from './coordinator/reader.js';
import { liveKeys, nameInKey, registerRecordCodec } from './replica/records.js';
import { Registers } from './replica/registers.js';
import { Replica } from './replica/replica.js';
import { recordOfNode, recoverParts, stateAtStart, type StoredRecord } from './stored-state.js';
import { isNewer, type Timestamp } from './timestamp.js';
import { Transfers } from './transfers.js';
import { Writer } from './coordinator/writer.js';

type Delivery = Extract<Input<RegisterProtocol>, { kind: 'deliver' }>;

/**
 * Defines the state machine of one register node, for the kernel's loop to run. Throws `SynodError` `config` if the
 * option `self` or `members` is invalid. Recovery throws the same error, naming the key, if a key was stored with
 * another replica set and the layout has never changed.
 */
export function registerMachine(options: RegisterOptions): MachineDefinition<RegisterProtocol> {
  checkOptions(options);
  return {
    codec: registerRecordCodec,
    live: liveKeys,
    recover() {
      const { self, members, replicaSetOf } = options;
      const registers = new Registers(self, members, replicaSetOf);
      /** The few records that are not cells. */
      const records: StoredRecord[] = [];
      return {
        add(key, record) {
          if (record.kind === 'cell') registers.recoverCell(nameInKey(key), record);
          else records.push([key, record]);
        },
        build: () => new RegisterMachine(options, registers, records),
      };
    },
  };
}

/**
 * One node of the registers. It passes each input to the part that handles it: the reader and the writer coordinate this
 * node's operations, and the replica answers those of other nodes.
 */
class RegisterMachine implements Machine<RegisterProtocol> {
  readonly #timing: Timing;
  readonly #incarnation: Incarnation;
  readonly #membership: Membership;
  readonly #keeper: LayoutKeeper;
  readonly #reach = new Reach();
  readonly #transfers: Transfers;
  readonly #questions: Questions;
  readonly #replica: Replica;
  readonly #reader: Reader;
  readonly #writer: Writer;
  readonly #commands: Commands;
  readonly #onConfirmed: RegisterOptions['onConfirmed'];
  readonly #confirmed = new Map<string, Timestamp>();
  #requests = 0;
  #begun = false;
  #wakeAt: Time | undefined;

  constructor(options: RegisterOptions, registers: Registers, records: readonly StoredRecord[]) {
    const { self, random, onConfirmed, layouts } = options;
    this.#timing = { ...defaultTiming, ...options.timing };
    const limits = { ...defaultLimits, ...options.limits };
    this.#incarnation = newIncarnation(random);
    this.#onConfirmed = onConfirmed;
    const identity = recordOfNode(records)?.identity ?? this.#incarnation;
    const nextNumber = (): number => ++this.#requests;
    const shared = {
      registers,
      configuration: new Configuration(identity),
      vote: new Vote(),
      nextRequest: (): RequestId => ({ incarnation: this.#incarnation, number: nextNumber() }),
    };
    this.#transfers = new Transfers({
      incarnation: this.#incarnation,
      configuration: shared.configuration,
      lastNumber: () => this.#requests,
      nextNumber,
    });
    this.#questions = new Questions(self, this.#incarnation, limits, this.#transfers);
    this.#membership = new Membership({
      ...options,
      ...shared,
      incarnation: this.#incarnation,
      identity,
      standing: stateAtStart(records, registers.size > 0, options.replacement || layouts?.isNewNode),
      limits,
      timing: this.#timing,
    });
    const { resendMs } = this.#timing;
    this.#keeper = new LayoutKeeper({ ...shared, self, layouts, resendMs, membership: this.#membership });
    recoverParts(records, { ...shared, membership: this.#membership, keeper: this.#keeper });
    const parts = {
      self,
      timing: this.#timing,
      registers,
      membership: this.#membership,
      reach: this.#reach,
      patience: new Patience(self, this.#timing.noQuorumMs, this.#transfers),
      nextNumber,
      questions: this.#questions,
      witness: options.witness,
      confirmed: (key: string, cell: Cell) => this.#confirm(key, cell),
    };
    this.#replica = new Replica(self, registers, this.#membership, limits, this.#transfers);
    this.#reader = new Reader(parts);
    this.#writer = new Writer(parts, this.#incarnation);
    this.#commands = new Commands({
      self,
      limits,
      registers,
      membership: this.#membership,
      keeper: this.#keeper,
      replica: this.#replica,
      reader: this.#reader,
      writer: this.#writer,
      restart: (effects, now) => this.#restart(effects, now),
      relocate: (effects, now) => this.#relocate(effects, now),
    });
  }

  get hasGathered(): boolean {
    return this.#reader.isReady || this.#writer.isReady || !this.#questions.isEmpty;
  }

  get admission(): Admission | undefined {
    return this.#membership.standing.admission;
  }

  isSuperseded(peer: NodeId, identity: string, knownAs?: string): boolean {
    return this.#membership.standing.isSuperseded(peer, identity, knownAs);
  }

  get hasHistory(): boolean {
    return this.#membership.standing.hasHistory;
  }

  clusterView(): ReturnType<AdmissionState['view']> {
    return this.#membership.standing.view();
  }

  useIdSource(source: ClusterIdSource): void {
    this.#membership.standing.idSource = source;
  }

  get wakeAt(): Time | undefined {
    return this.#wakeAt;
  }

  step(input: Input<RegisterProtocol>, now: Time): Output<RegisterProtocol> {
    const effects = new Effects<RegisterProtocol>();
    if (!this.#begun) {
      this.#begun = true;
      this.#membership.begin(effects);
      this.#keeper.begin(effects);
    }
    switch (input.kind) {
      case 'invoke':
        this.#commands.invoke(input.id, input.command, effects, now);
        break;
      case 'deliver':
        this.#deliver(input, effects, now);
        break;
      case 'link':
        this.#link(input.peer, input.up, effects);
        break;
      case 'wake':
        // Timeouts are checked only on `wake`. During any other input, a reply that seems overdue may be queued in the
        // same turn.
        if (this.#wakeAt !== undefined && now >= this.#wakeAt) this.#tick(effects, now);
        break;
      case 'turn':
        this.#endTurn(effects, now);
        return effects;
    }
    this.#wakeAt ??= this.#isIdle ? undefined : now + this.#timing.tickMs;
    return effects;
  }

  #link(peer: NodeId, up: boolean, effects: Effects<RegisterProtocol>): void {
    this.#reach.link(peer, up);
    this.#transfers.link(peer, up);
    this.#keeper.link(peer, up, effects);
    this.#membership.link(peer, up, effects);
    if (up) {
      // Requests and replies that were in flight when the link broke are lost, so the open requests are sent again.
      this.#reader.askAgain(peer);
      this.#writer.askAgain(peer);
    }
  }

  /**
   * Ends a turn of the loop. Starts the scheduled read and write rounds, and sends this turn's read and write requests
   * in batches.
   */
  #endTurn(effects: Effects<RegisterProtocol>, now: Time): void {
    // If this node is a register's only replica, a round ends as it begins, and the next one may begin too.
    while (this.#reader.isReady || this.#writer.isReady) {
      this.#reader.startReady(effects, now);
      this.#writer.startReady(effects, now);
    }
    this.#questions.ask(this.#membership.standing.mark, effects);
  }

  #tick(effects: Effects<RegisterProtocol>, now: Time): void {
    this.#wakeAt = undefined;
    this.#membership.tick(effects, now);
    this.#keeper.tick(effects, now);
    this.#reader.tick(effects, now);
    this.#writer.tick(effects, now);
  }

  get #isIdle(): boolean {
    return this.#membership.isIdle && this.#keeper.isIdle && this.#reader.isIdle && this.#writer.isIdle;
  }

  #deliver(delivery: Delivery, effects: Effects<RegisterProtocol>, now: Time): void {
    const { from, disk, message } = delivery;
    const { standing } = this.#membership;
    // While no cluster id is available, only introductions are handled, because any other message could tie this disk
    // to a cluster. Dropping the others is safe, because they are retried.
    if (message.type !== 'introduce' && standing.awaitsGroup) return;
    // Reads, writes and their replies are ignored if the sender's disk differs from the one on record, because it may
    // be superseded. `counts` has the exceptions.
    if (isOfQuorum(message) && !standing.counts(from, disk)) return;
    // Only an answer shows that the peer hears this node, too.
    if (message.type === 'value' || message.type === 'ack') this.#reach.heard(from);
    this.#transfers.received(from, message, now);
    // A layout is handled before the check for peers below, because it may make its sender a peer.
    if (message.type === 'configuration') {
      const hasNewLayout = this.#keeper.heard(from, message, effects);
      if (hasNewLayout) this.#relocate(effects, now);
      // If this disk still has neither a cluster id nor a layout, it takes replacements only from peers. Storing them
      // would tie it to the sender's cluster id, and a node that is not a peer may belong to a group with another id.
      if (!standing.isPeer(from) && !standing.hasHistory && !this.#keeper.hasLayout) return;
    }
    if (standing.isPeer(from) || isOfLayoutChange(message)) this.#dispatch(delivery, effects, now);
    else if (message.type === 'introduce') this.#keeper.tell(from, effects);
  }

  #dispatch({ from, message }: Delivery, effects: Effects<RegisterProtocol>, now: Time): void {
    switch (message.type) {
      case 'read':
        return this.#replica.read(from, message, effects);
      case 'write':
        return this.#replica.write(from, message, effects);
      case 'value':
        // Request numbers begin again at each start, so an answer to an earlier incarnation must not count.
        if (message.incarnation !== this.#incarnation) return;
        this.#reader.values(from, message.items, effects, now);
        this.#writer.values(from, message.items, effects, now);
        return this.#resumeWithheld(from, message, effects, now);
      case 'ack':
        if (message.incarnation !== this.#incarnation) return;
        this.#reader.acks(from, message.items, effects, now);
        this.#writer.acks(from, message.items, effects, now);
        return this.#resumeWithheld(from, message, effects, now);
      case 'introduce': {
        const hasNewDisks = this.#membership.introduced(from, message, effects);
        if (hasNewDisks) this.#restart(effects, now);
        return;
      }
      case 'acquainted':
        return this.#membership.acquainted(from, message, effects);
      case 'copy':
        return this.#membership.copy(from, message, effects);
      case 'page':
        // Pages are requested both for a new layout (`Handover`) and for a new disk (`Refill`). Each of the two takes
        // only the answers to its own requests.
        this.#keeper.paged(from, message, effects, now);
        return this.#membership.paged(from, message, effects, now);
      case 'configuration': {
        const hasNewDisks = this.#membership.configured(from, message, effects);
        if (hasNewDisks) this.#restart(effects, now);
      }
    }
  }

  /** Continues the requests that have waited for a large value to leave the link, as far as this reply shows that. */
  #resumeWithheld(peer: NodeId, reply: ValueMessage | AckMessage, effects: Effects<RegisterProtocol>, now: Time): void {
    for (const withheld of this.#transfers.answered(peer, reply, now)) {
      if (withheld.type === 'read') {
        this.#replica.read(peer, withheld, effects);
      } else {
        this.#reader.askWithheld(peer, withheld.number);
        this.#writer.askWithheld(peer, withheld.number);
      }
    }
  }

  /** Moves the running operations to the replica sets of a new layout. */
  #relocate(effects: Effects<RegisterProtocol>, now: Time): void {
    this.#reader.relocate(effects);
    this.#writer.relocate(effects);
    this.#restart(effects, now);
  }

  /** Begins every running phase again, because its replies may be from disks that no longer count. */
  #restart(effects: Effects<RegisterProtocol>, now: Time): void {
    this.#keeper.restart();
    this.#reader.restart(effects, now);
    this.#writer.restart(effects, now);
  }

  /** Reports a value that a quorum holds. Rounds may end out of order, so only a newer one is reported. */
  #confirm(key: string, cell: Cell): void {
    if (!this.#onConfirmed || !isNewer(cell, this.#confirmed.get(key))) return;
    const { counter, writer, incarnation } = cell;
    this.#confirmed.set(key, { counter, writer, incarnation });
    this.#onConfirmed(key, cell);
  }
}

/** Whether the message is a request or a reply of a read or write phase. */
function isOfQuorum({ type }: RegisterMessage): boolean {
  return type === 'read' || type === 'value' || type === 'write' || type === 'ack';
}

/**
 * Whether the message is accepted even from a node that shares no replica set with this one. A change of layout needs
 * that, to spread the layout with its replacements, and to copy keys from their old replicas.
 */
function isOfLayoutChange(message: RegisterMessage): boolean {
  if (message.type === 'configuration') return message.layout !== undefined;
  return message.type === 'page' || (message.type === 'copy' && message.onlySealed === true);
}
