import type { Input, NodeId, Output } from '@synod/kernel';
import { writeBackPrefix, type Narrator } from '@synod/kernel/internal/narrator';
import type { CountedReply, ReplyWitness } from '../coordinator/reply-witness.js';
import type { Item, RegisterMessage } from '../messages.js';
import type { RegisterProtocol } from '../protocol.js';
import { registerKeys } from '../replica/records.js';
import { subjectOfList } from '../subject.js';
import { compareTimestamps } from '../timestamp.js';
import { contentsOf, type ShowValue } from './message-contents.js';
import { reactionTo } from './reactions.js';

/** How many write-backs are remembered. Each is needed only while its request may be sent again. */
const keptWriteBacks = 4_096;

/**
 * Describes the messages of one node of the registers, from what that node sends, stores and counts. It must also be the
 * `witness` in the options of the node's machine.
 */
export class RegisterNarrator implements Narrator<RegisterProtocol>, ReplyWitness {
  isWatching = false;
  readonly #self: NodeId;
  readonly #showValue: ShowValue;
  /** How replies have counted towards a quorum. `follow` takes out the entry of a message's first item. */
  readonly #counted = new WeakMap<Item, CountedReply>();
  /**
   * The read that caused each write-back, by the write-back's request number. A write message does not show whether it
   * is a write-back.
   */
  readonly #reads = new Map<number, Item>();
  /**
   * The write messages that this node has sent. Only their request numbers can be looked up in `#reads`, because each
   * node numbers its own.
   */
  readonly #ownWrites = new WeakSet<RegisterMessage>();

  constructor(self: NodeId, showValue: ShowValue) {
    this.#self = self;
    this.#showValue = showValue;
  }

  watch(isOn: boolean): void {
    this.isWatching = isOn;
  }

  counted(item: Item, reply: CountedReply): void {
    this.#counted.set(item, reply);
    if (reply.operation !== 'read' || !reply.beginsWritePhase || reply.phaseNumber === undefined) return;
    this.#reads.set(reply.phaseNumber, { key: item.key, number: item.number });
    if (this.#reads.size > keptWriteBacks) this.#reads.delete(this.#reads.keys().next().value!);
  }

  contentsOf(message: RegisterMessage): string[] {
    const contents = contentsOf(message, this.#showValue);
    if (message.type !== 'write' || !this.#ownWrites.has(message)) return contents;
    const reads = message.items.flatMap(({ number }) => this.#reads.get(number) ?? []);
    if (reads.length === 0) return contents;
    const writeBack = writeBackPrefix + subjectOfList(reads);
    return [reads.length === message.items.length ? writeBack : `includes ${writeBack}`, ...contents];
  }

  /** The incarnation of the node that asked, because its request numbers begin again at each start. */
  originOf(message: RegisterMessage): string | undefined {
    if ('items' in message) return message.incarnation;
    return 'request' in message ? message.request.incarnation : undefined;
  }

  follow(input: Input<RegisterProtocol>, output: Output<RegisterProtocol>): string | undefined {
    for (const sent of output.send) if (sent.message.type === 'write') this.#ownWrites.add(sent.message);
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

/** Whether the message is a write request, and the step has stored the cell of its first item. */
function hasStored(message: RegisterMessage, { persist }: Output<RegisterProtocol>): boolean {
  const imposed = message.type === 'write' ? message.items[0] : undefined;
  if (!imposed) return false;
  const cellKey = registerKeys.cell(imposed.key);
  return persist.some(({ key, value }) => {
    return key === cellKey && value?.kind === 'cell' && compareTimestamps(value, imposed.cell) === 0;
  });
}
