import type { MachineDefinition } from '@synod/kernel';
import type { LedgerBlock, LedgerProtocol } from '../protocol.js';

type Message = LedgerProtocol['message'];

/**
 * Makes a server behave like release 0.3.0, which drops unknown fields of messages, and so answers no poll for a
 * majority read. `definition` must have no wall clock. A message with a dated block calls `unreadable`, and is not
 * delivered.
 */
export function asEarlierRelease(
  definition: MachineDefinition<LedgerProtocol>,
  unreadable: () => void,
): MachineDefinition<LedgerProtocol> {
  return {
    ...definition,
    recover(reader, start) {
      const builder = definition.recover(reader, start);
      return {
        add: (key, record) => builder.add(key, record),
        build() {
          const machine = builder.build();
          const step = machine.step.bind(machine);
          machine.step = (input, now) => {
            if (input.kind !== 'deliver') return step(input, now);
            if (!isDated(input.message)) return step({ ...input, message: withoutNewFields(input.message) }, now);
            unreadable();
            return step({ kind: 'turn' }, now);
          };
          return machine;
        },
      };
    },
  };
}

function withoutNewFields(message: Message): Message {
  if (message.type === 'status') return { ...message, poll: undefined, answer: undefined };
  if (message.type === 'promise') return { ...message, time: undefined };
  return message;
}

function isDated(message: Message): boolean {
  if (message.type === 'snapshot') return message.time !== undefined;
  return blocksIn(message).some(({ time }) => time !== undefined);
}

function blocksIn(message: Message): readonly LedgerBlock[] {
  if (message.type === 'accept') return [message.block];
  if (message.type === 'promise') return message.accepted ? [message.accepted.block] : [];
  return 'blocks' in message ? message.blocks : [];
}
