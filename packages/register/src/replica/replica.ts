import type { Effects, NodeId } from '@synod/kernel';
import { QuorumIds } from '../membership/quorum-id.js';
import type { Cell } from './cell.js';
import { validateKey } from '../checks.js';
import type { Membership } from '../membership/membership.js';
import { Lists } from '../lists.js';
import type { Item, ReadMessage, ValueItem, WriteMessage } from '../messages.js';
import type { Limits } from '../options.js';
import type { ConsultCommand, RegisterProtocol, ReplicaReply } from '../protocol.js';
import type { Registers } from './registers.js';
import type { ReplicaSet } from '../replica-set.js';
import type { Timestamp } from '../timestamp.js';

/**
 * The most bytes of values in the reply to one message, plus one more value. A node that is behind cannot know how much
 * it asks for, and a complete reply could arrive too late every time. It gets the rest when it asks again.
 */
const maxReplyBytes = 4 * 1024 * 1024;

/**
 * Holds copies and answers about them. (Algorithms 4.6 and 4.7: upon READ, reply with the value; upon WRITE, adopt what
 * is newer and acknowledge.) What it answers is durable: the loop releases no answer before.
 */
export class Replica {
  readonly #self: NodeId;
  readonly #registers: Registers;
  readonly #membership: Membership;
  readonly #limits: Limits;
  readonly #quorumIds = new QuorumIds();

  constructor(self: NodeId, registers: Registers, membership: Membership, limits: Limits) {
    this.#self = self;
    this.#registers = registers;
    this.#membership = membership;
    this.#limits = limits;
  }

  read(
    from: NodeId,
    { incarnation, mark, timestampOnly, items }: ReadMessage,
    effects: Effects<RegisterProtocol>,
  ): void {
    if (!this.#membership.agrees(from, mark, effects)) return;
    const values = new Lists<ValueItem>(this.#limits);
    let replyBytes = 0;
    for (const { number, key } of items) {
      if (replyBytes > maxReplyBytes) break;
      if (!this.#sharedSet(from, key)) continue;
      const cell = timestampOnly ? withoutValue(this.#registers.timestamp(key)) : this.#registers.cell(key);
      const bytes = cell?.value?.length ?? 0;
      replyBytes += bytes;
      values.add({ number, key, cell }, bytes);
    }
    for (const list of values.all) effects.to(from, { type: 'value', incarnation, items: list });
  }

  /** The same to somebody who is no node, and so has no configuration: replies say in which one they count. */
  consult({ keys, timestampOnly }: ConsultCommand): (ReplicaReply | undefined)[] {
    let bytes = 0;
    return keys.map((key) => {
      const set = validateKey(key) ? undefined : this.#registers.setOf(key);
      if (!set?.isHere || !this.#membership.standing.mayServe(set)) return undefined;
      // A client cannot tell that this disk is a backup. Only peers can.
      if (!this.#membership.registration.hasMetMajority(set.others)) return undefined;
      const { length: replicas } = set.replicas;
      const basis = this.#quorumIds.of(this.#membership.standing, set.replicas);
      if (timestampOnly) return { timestamp: this.#registers.timestamp(key), value: undefined, replicas, basis };
      const isFirst = bytes === 0;
      const cell = this.#registers.cell(key);
      bytes += cell?.value?.length ?? 0;
      return isFirst || bytes <= this.#limits.pageBytes
        ? { timestamp: cell, value: cell?.value, replicas, basis }
        : undefined;
    });
  }

  /** Acknowledges what it holds already, too: the imposer waits for a majority that holds this or something newer. */
  write(from: NodeId, { incarnation, mark, items }: WriteMessage, effects: Effects<RegisterProtocol>): void {
    if (!this.#membership.agrees(from, mark, effects)) return;
    const acknowledged: Item[] = [];
    for (const item of items) {
      const set = this.#sharedSet(from, item.key);
      if (!set) continue;
      this.#registers.adopt(item.key, set, item.cell, effects);
      acknowledged.push(item);
    }
    if (acknowledged.length > 0) effects.to(from, { type: 'ack', incarnation, items: acknowledged });
  }

  /** Undefined: nothing may be answered. A register that this node does not hold is no reason to stop, nor to agree. */
  #sharedSet(from: NodeId, key: string): ReplicaSet | undefined {
    const set = this.#registers.setOf(key);
    if (!set?.isHere || !set.replicas.includes(from) || !this.#membership.standing.mayServe(set)) return undefined;
    return set;
  }
}

function withoutValue(timestamp: Timestamp | undefined): Cell | undefined {
  if (!timestamp) return undefined;
  const { counter, writer, incarnation } = timestamp; // to spread it and add a field is slow in V8
  return { counter, writer, incarnation, value: undefined };
}
