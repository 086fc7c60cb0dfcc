import {
  Effects,
  SynodError,
  type Admission,
  type Input,
  type Machine,
  type MachineDefinition,
  type NodeId,
  type OperationId,
  type Output,
  type Time,
} from '@synod/kernel';
import type { Cell } from './replica/cell.js';
import { validateKey, validateOperation, validatePage, unknownKey } from './checks.js';
import { LayoutKeeper } from './layout/layout-keeper.js';
import { Vote } from './layout/vote.js';
import { Configuration } from './membership/configuration.js';
import { newIncarnation, type Incarnation } from './membership/incarnation.js';
import { Membership } from './membership/membership.js';
import type { RegisterMessage, RequestId } from './messages.js';
import {
  checkOptions,
  defaultLimits,
  defaultTiming,
  type Limits,
  type RegisterOptions,
  type Timing,
} from './options.js';
import type { KeyCommand, RegisterCommand, RegisterProtocol, RegisterStatus } from './protocol.js';
import { Questions } from './coordinator/questions.js';
import { Reach } from './coordinator/reach.js';
import { Reader } from './coordinator/reader.js';
import { liveKeys, nameInKey, registerRecordCodec } from './replica/records.js';
import { Registers } from './replica/registers.js';
import { Replica } from './replica/replica.js';
import type { ReplicaSet } from './replica-set.js';
import { recordOfNode, recoverParts, stateAtStart, type StoredRecord } from './stored-state.js';
import { isNewer, type Timestamp } from './timestamp.js';
import { Writer } from './coordinator/writer.js';

/**
 * Atomic registers as a machine: what a loop needs to run one node of them. Throws `SynodError` `config` for options
 * that no register can run with; `recover` does, naming the key, if the disk was written with other replica sets.
 */
export function registerMachine(options: RegisterOptions): MachineDefinition<RegisterProtocol> {
  checkOptions(options);
  return {
    codec: registerRecordCodec,
    live: liveKeys,
    recover() {
      const { self, members, replicaSetOf } = options;
      const registers = new Registers(self, members, replicaSetOf);
      /** All but the cells: few. */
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

class RegisterMachine implements Machine<RegisterProtocol> {
  readonly #self: NodeId;
  readonly #timing: Timing;
  readonly #limits: Limits;
  readonly #incarnation: Incarnation;
  readonly #registers: Registers;
  readonly #membership: Membership;
  readonly #keeper: LayoutKeeper;
  readonly #reach = new Reach();
  readonly #questions: Questions;
  readonly #replica: Replica;
  readonly #reader: Reader;
  readonly #writer: Writer;
  readonly #onConfirmed: RegisterOptions['onConfirmed'];
  readonly #confirmed = new Map<string, Timestamp>();
  #requests = 0;
  #begun = false;
  #wakeAt: Time | undefined;

  constructor(options: RegisterOptions, registers: Registers, records: readonly StoredRecord[]) {
    const { self, random, onConfirmed, layouts } = options;
    this.#self = self;
    this.#timing = { ...defaultTiming, ...options.timing };
    this.#limits = { ...defaultLimits, ...options.limits };
    this.#incarnation = newIncarnation(random);
    this.#onConfirmed = onConfirmed;
    const node = recordOfNode(records);
    this.#registers = registers;
    this.#questions = new Questions(self, this.#incarnation, this.#limits);
    const nextNumber = (): number => ++this.#requests;
    const shared = {
      registers,
      configuration: new Configuration(),
      vote: new Vote(),
      nextRequest: (): RequestId => ({ incarnation: this.#incarnation, number: nextNumber() }),
    };
    this.#membership = new Membership({
      ...options,
      ...shared,
      incarnation: this.#incarnation,
      identity: node?.identity ?? this.#incarnation,
      standing: stateAtStart(records, registers.size > 0, options.replacement || layouts?.isNewNode),
      limits: this.#limits,
      timing: this.#timing,
    });
    const { resendMs } = this.#timing;
    this.#keeper = new LayoutKeeper({ ...shared, self, layouts, resendMs, membership: this.#membership });
    recoverParts(records, { ...shared, membership: this.#membership, keeper: this.#keeper });
    const parts = {
      self,
      timing: this.#timing,
      registers: this.#registers,
      membership: this.#membership,
      reach: this.#reach,
      nextNumber,
      questions: this.#questions,
      confirmed: (key: string, cell: Cell) => this.#confirm(key, cell),
    };
    this.#replica = new Replica(self, this.#registers, this.#membership, this.#limits);
    this.#reader = new Reader(parts);
    this.#writer = new Writer(parts, this.#incarnation);
  }

  get hasGathered(): boolean {
    return this.#reader.isReady || this.#writer.isReady || !this.#questions.isEmpty;
  }

  get admission(): Admission | undefined {
    return this.#membership.admission;
  }

  isSuperseded(peer: NodeId, identity: string): boolean {
    return this.#membership.isSuperseded(peer, identity);
  }

  get hasHistory(): boolean {
    return this.#membership.hasHistory;
  }

  clusterView(): ReturnType<Membership['view']> {
    return this.#membership.view();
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
        this.#invoke(input.id, input.command, effects, now);
        break;
      case 'deliver':
        if (isOfQuorum(input.message) && !this.#membership.counts(input.from, input.disk)) break;
        // Only an answer shows that it hears, too.
        if (input.message.type === 'value' || input.message.type === 'ack') this.#reach.heard(input.from);
        if (input.message.type === 'configuration' && this.#keeper.heard(input.from, input.message, effects))
          this.#relocate(effects, now);
        if (this.#membership.isPeer(input.from) || isOfCopying(input.message))
          this.#deliver(input.from, input.message, effects, now);
        break;
      case 'link':
        this.#reach.link(input.peer, input.up);
        this.#keeper.link(input.peer, input.up, effects);
        this.#membership.link(input.peer, input.up, effects);
        if (input.up) {
          this.#reader.askAgain(input.peer);
          this.#writer.askAgain(input.peer);
        }
        break;
      case 'wake':
        // Only now: the answers of what has waited may be further on in this turn.
        if (this.#wakeAt !== undefined && now >= this.#wakeAt) this.#tick(effects, now);
        break;
      case 'turn':
        // A round of a register that is here alone ends when it begins: the next one of its register may then begin.
        while (this.#reader.isReady || this.#writer.isReady) {
          this.#reader.startReady(effects, now);
          this.#writer.startReady(effects, now);
        }
        this.#questions.ask(this.#membership.mark, effects);
        return effects;
    }
    this.#wakeAt ??= this.#isIdle ? undefined : now + this.#timing.tickMs;
    return effects;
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

  #deliver(from: NodeId, message: RegisterMessage, effects: Effects<RegisterProtocol>, now: Time): void {
    switch (message.type) {
      case 'read':
        return this.#replica.read(from, message, effects);
      case 'write':
        return this.#replica.write(from, message, effects);
      case 'value':
        if (message.incarnation !== this.#incarnation) return;
        this.#reader.values(from, message.items, effects, now);
        return this.#writer.values(from, message.items, effects, now);
      case 'ack':
        if (message.incarnation !== this.#incarnation) return;
        this.#reader.acks(from, message.items, effects, now);
        return this.#writer.acks(from, message.items, effects, now);
      case 'introduce':
        return this.#membership.introduced(from, message, effects);
      case 'acquainted':
        return this.#membership.acquainted(from, message, effects);
      case 'copy':
        return this.#membership.copy(from, message, effects);
      case 'page':
        this.#keeper.paged(from, message, effects, now);
        return this.#membership.paged(from, message, effects, now);
      case 'configuration':
        if (this.#membership.configured(from, message, effects)) this.#restart(effects, now);
    }
  }

  #relocate(effects: Effects<RegisterProtocol>, now: Time): void {
    this.#reader.relocate(effects);
    this.#writer.relocate(effects);
    this.#restart(effects, now);
  }

  #restart(effects: Effects<RegisterProtocol>, now: Time): void {
    this.#keeper.restart();
    this.#reader.restart(effects, now);
    this.#writer.restart(effects, now);
  }

  #invoke(id: OperationId, command: RegisterCommand, effects: Effects<RegisterProtocol>, now: Time): void {
    switch (command.type) {
      case 'status':
        return effects.answer(id, { type: 'status', status: this.#status });
      case 'replace':
        if (this.#membership.replace(id, command, effects, now)) this.#restart(effects, now);
        return;
      case 'layout': {
        const { mark } = this.#membership;
        effects.answer(id, this.#keeper.invoke(command, effects));
        if (this.#membership.mark !== mark) this.#relocate(effects, now);
        return;
      }
      case 'cells': {
        const rejection = validatePage(command.from, command.limit);
        if (rejection) return effects.answer(id, { type: 'error', error: rejection });
        const limits = { ...this.#limits, pageCells: Math.min(command.limit, this.#limits.pageCells) };
        return effects.answer(id, {
          type: 'cells',
          ...this.#registers.page(command.from, limits, ({ isHere }) => isHere),
        });
      }
      case 'consult':
        return effects.answer(id, { type: 'consulted', replies: this.#replica.consult(command) });
      case 'inspect':
      case 'read':
      case 'write':
      case 'delete': {
        const set = validateKey(command.key) ?? this.#registers.setOf(command.key) ?? unknownKey(command.key);
        if (set instanceof SynodError) return effects.answer(id, { type: 'error', error: set });
        return this.#operate(id, command, set, effects, now);
      }
    }
  }

  #operate(id: OperationId, command: KeyCommand, set: ReplicaSet, effects: Effects<RegisterProtocol>, now: Time): void {
    const { key } = command;
    const rejection = validateOperation(this.#self, command, set, this.#limits.valueBytes);
    if (rejection) return effects.answer(id, { type: 'error', error: rejection });
    switch (command.type) {
      case 'inspect':
        return effects.answer(id, { type: 'cell', cell: this.#registers.cell(key) });
      case 'read':
        return this.#reader.add(key, set, { id, arrived: now });
      case 'write': {
        const { value, alone = false } = command;
        // The caller may change its bytes while the write waits. (`slice` of a Buffer would show the same ones.)
        return this.#writer.add(key, set, { id, arrived: now, value: new Uint8Array(value), alone });
      }
      case 'delete':
        return this.#writer.add(key, set, { id, arrived: now, value: undefined, alone: true });
    }
  }

  #confirm(key: string, cell: Cell): void {
    if (!this.#onConfirmed || !isNewer(cell, this.#confirmed.get(key))) return;
    const { counter, writer, incarnation } = cell;
    this.#confirmed.set(key, { counter, writer, incarnation });
    this.#onConfirmed(key, cell);
  }

  get #status(): RegisterStatus {
    const active = new Set([...this.#reader.active, ...this.#writer.active]).size;
    return { ...this.#membership.status, ...this.#keeper.status, cells: this.#registers.size, active };
  }
}

/** Questions and answers that make up quorums. */
function isOfQuorum({ type }: RegisterMessage): boolean {
  return type === 'read' || type === 'value' || type === 'write' || type === 'ack';
}

/** In a change of layout, keys also move between nodes that share no replica set. */
function isOfCopying(message: RegisterMessage): boolean {
  return message.type === 'page' || (message.type === 'copy' && message.onlySealed === true);
}
