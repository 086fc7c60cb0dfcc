import type { Input, NodeId, Output } from '@synod/kernel';
import type { Narrator } from '@synod/kernel/internal/narrator';
import type { CountedReply, ReplyWitness } from '../coordinator/reply-witness.js';
import type { Item, RegisterMessage } from '../messages.js';
import type { RegisterProtocol } from '../protocol.js';
import { registerKeys } from '../replica/records.js';
import { compareTimestamps } from '../timestamp.js';
import { contentsOf, type ShowValue } from './message-contents.js';
import { reactionTo } from './reactions.js';

/**
 * Describes the messages of one node of the registers, from what that node sends, stores and counts. It must also be the
 * `witness` in the options of the node's machine.
 */
export class RegisterNarrator implements Narrator<RegisterProtocol>, ReplyWitness {
  isWatching = false;
  readonly #self: NodeId;
  readonly #showValue: ShowValue;
  /** The replies that have counted in steps which `follow` has not seen yet. */
  readonly #counted = new WeakMap<Item, CountedReply>();

  constructor(self: NodeId, showValue: ShowValue) {
    this.#self = self;
    this.#showValue = showValue;
  }

  watch(isOn: boolean): void {
    this.isWatching = isOn;
  }

  counted(item: Item, reply: CountedReply): void {
    this.#counted.set(item, reply);
  }

  contentsOf(message: RegisterMessage): string[] {
    return contentsOf(message, this.#showValue);
  }

  /** The incarnation of the node that asked, because its request numbers begin again at each start. */
  originOf(message: RegisterMessage): string | undefined {
    if ('items' in message) return message.incarnation;
    return 'request' in message ? message.request.incarnation : undefined;
  }

  follow(input: Input<RegisterProtocol>, output: Output<RegisterProtocol>): string | undefined {
    if (input.kind !== 'deliver') return undefined;
    const { from, message } = input;
    const items: readonly Item[] = 'items' in message ? message.items : [];
    const [first] = items;
    const reaction = reactionTo(message, {
      from,
      answers: output.send.filter(({ to }) => to === from).map((one) => one.message),
      hasStored: hasStored(message, output),
      reply: first && this.#takeCounted(first),
    });
    const scope = first && items.length > 1 ? `For ${first.key}, the first of ${items.length} requests, ` : '';
    return `${scope}${this.#self} ${reaction}.`;
  }

  #takeCounted(item: Item): CountedReply | undefined {
    const reply = this.#counted.get(item);
    this.#counted.delete(item);
    return reply;
  }
}

/** Whether the step stored the first cell that the message imposes. */
function hasStored(message: RegisterMessage, { persist }: Output<RegisterProtocol>): boolean {
  const imposed = message.type === 'write' ? message.items[0] : undefined;
  if (!imposed) return false;
  const cellKey = registerKeys.cell(imposed.key);
  return persist.some(({ key, value }) => {
    return key === cellKey && value?.kind === 'cell' && compareTimestamps(value, imposed.cell) === 0;
  });
}
