import { SynodError, type Effects, type NodeId, type OperationId, type Time } from '@synod/kernel';
import { readCommand } from '@synod/kernel/internal/shapes';
import { commandShape, unknownKey, validateKey, validateOperation, validatePage } from './checks.js';
import type { Reader } from './coordinator/reader.js';
import type { Writer } from './coordinator/writer.js';
import type { LayoutKeeper } from './layout/layout-keeper.js';
import type { Membership } from './membership/membership.js';
import type { Limits } from './options.js';
import type { KeyCommand, RegisterCommand, RegisterProtocol, RegisterStatus } from './protocol.js';
import type { Registers } from './replica/registers.js';
import type { Replica } from './replica/replica.js';

interface Parts {
  readonly self: NodeId;
  readonly limits: Limits;
  readonly registers: Registers;
  readonly membership: Membership;
  readonly keeper: LayoutKeeper;
  readonly replica: Replica;
  readonly reader: Reader;
  readonly writer: Writer;
  /** Called when a command has replaced a disk. */
  readonly restart: (effects: Effects<RegisterProtocol>, now: Time) => void;
  /** Called when a command has changed the layout. */
  readonly relocate: (effects: Effects<RegisterProtocol>, now: Time) => void;
}

/** Checks the commands of clients and operators. It answers the local ones, and passes on those that need other nodes. */
export class Commands {
  readonly #parts: Parts;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  invoke(id: OperationId, given: RegisterCommand, effects: Effects<RegisterProtocol>, now: Time): void {
    const command = readCommand(commandShape, given);
    if (command instanceof SynodError) return effects.answer(id, { type: 'error', error: command });
    const { membership, keeper, replica, restart, relocate } = this.#parts;
    switch (command.type) {
      case 'status':
        return effects.answer(id, { type: 'status', status: this.#status });
      case 'replace': {
        const hasNewDisks = membership.replace(id, command, effects, now);
        if (hasNewDisks) restart(effects, now);
        return;
      }
      case 'layout': {
        const markBefore = membership.standing.mark;
        const result = keeper.invoke(command, effects);
        effects.answer(id, result);
        if (membership.standing.mark !== markBefore) relocate(effects, now);
        return;
      }
      case 'cells':
        return effects.answer(id, this.#cells(command));
      case 'consult':
        return effects.answer(id, { type: 'consulted', replies: replica.consult(command) });
      case 'inspect':
      case 'read':
      case 'write':
      case 'delete':
        return this.#operate(id, command, effects, now);
    }
  }

  #operate(id: OperationId, command: KeyCommand, effects: Effects<RegisterProtocol>, now: Time): void {
    const { self, limits, registers, reader, writer } = this.#parts;
    const { key } = command;
    const invalidKey = validateKey(key);
    if (invalidKey) return effects.answer(id, { type: 'error', error: invalidKey });
    const set = registers.setOf(key);
    if (!set) return effects.answer(id, { type: 'error', error: unknownKey(key) });
    const rejection = validateOperation(self, command, set, limits.valueBytes);
    if (rejection) return effects.answer(id, { type: 'error', error: rejection });
    switch (command.type) {
      case 'inspect':
        return effects.answer(id, { type: 'cell', cell: registers.cell(key) });
      case 'read':
        return reader.add(key, set, { id, arrived: now });
      case 'write': {
        const { value, alone = false } = command;
        // The value is copied, because the caller may change it while the write waits. (`slice` of a Buffer would not
        // copy.)
        return writer.add(key, set, { id, arrived: now, value: new Uint8Array(value), alone });
      }
      case 'delete':
        return writer.add(key, set, { id, arrived: now, value: undefined, alone: true });
    }
  }

  #cells({ from, limit }: Extract<RegisterCommand, { type: 'cells' }>): RegisterProtocol['result'] {
    const { limits, registers } = this.#parts;
    const rejection = validatePage(from, limit);
    if (rejection) return { type: 'error', error: rejection };
    const pageCells = Math.min(limit, limits.pageCells);
    const page = registers.page(from, { ...limits, pageCells }, ({ isHere }) => isHere);
    return { type: 'cells', ...page };
  }

  get #status(): RegisterStatus {
    const { registers, membership, keeper, reader, writer } = this.#parts;
    const active = new Set([...reader.active, ...writer.active]).size;
    return { ...membership.standing.status, ...keeper.status, cells: registers.size, active };
  }
}
