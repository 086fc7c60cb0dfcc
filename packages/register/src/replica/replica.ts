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
import type { Transfers } from '../transfers.js';

/**
 * The limit on the bytes of values in the replies to one read message, which one last value may exceed. A node that is
 * behind cannot know how much data it is asking for, and an unlimited reply could time out on every attempt. The
 * requests that are left out are answered when it resends them.
 */
const maxReplyBytes = 4 * 1024 * 1024;

/**
 * Answers the read and write requests of other nodes, if they carry this node's configuration id and it may serve the
 * key. A read gets this node's cell. A write is stored if it is newer, and acknowledged even if it is not. Every answer
 * describes durable state, because the kernel's loop sends a step's messages only after its writes are synced. (Cachin,
 * Guerraoui, Rodrigues, algorithms 4.6 and 4.7.)
 */
export class Replica {
  readonly #self: NodeId;
  readonly #registers: Registers;
  readonly #membership: Membership;
  readonly #limits: Limits;
  readonly #transfers: Transfers;
  readonly #quorumIds = new QuorumIds();

  constructor(self: NodeId, registers: Registers, membership: Membership, limits: Limits, transfers: Transfers) {
    this.#self = self;
    this.#registers = registers;
    this.#membership = membership;
    this.#limits = limits;
    this.#transfers = transfers;
  }

  read(from: NodeId, message: ReadMessage, effects: Effects<RegisterProtocol>): void {
    const { incarnation, mark, timestampOnly, items } = message;
    if (!this.#membership.agrees(from, mark, effects)) return;
    const values = new Lists<ValueItem>(this.#limits);
    let replyBytes = 0;
    let withheldKey: string | undefined;
    for (const { number, key } of items) {
      if (replyBytes > maxReplyBytes) break;
      if (!this.#sharedSet(from, key)) continue;
      const cell = timestampOnly ? withoutValue(this.#registers.timestamp(key)) : this.#registers.cell(key);
      const bytes = cell?.value?.length ?? 0;
      replyBytes += bytes;
      const item = { number, key, cell };
      if (this.#transfers.withholds(from, message, item)) withheldKey = key;
      else values.add(item, bytes);
    }
    for (const list of values.all) this.#transfers.reply(from, { type: 'value', incarnation, items: list }, effects);
    if (withheldKey !== undefined) this.#transfers.probe(from, withheldKey, effects);
  }

  /**
   * Answers a client that reads from the replicas directly. A client has no configuration id to check, so each reply
   * carries a quorum id (`basis`), and the client counts only replies with equal ids.
   */
  consult({ keys, timestampOnly }: ConsultCommand): (ReplicaReply | undefined)[] {
    let bytes = 0;
    return keys.map((key) => {
      const set = validateKey(key) ? undefined : this.#registers.setOf(key);
      if (!set?.isHere || !this.#membership.standing.mayServe(set)) return undefined;
      // This disk may be an outdated backup, which only peers can detect, in the handshake. So clients get no reply
      // until a majority of the set has accepted the disk since this start.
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

  /**
   * Stores the cells that are newer than this node's. Older ones are acknowledged too, because the sender only needs a
   * majority that holds its cell or a newer one.
   */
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

  /**
   * The key's replica set, if both this node and the sender are in it and this node may serve it. Otherwise undefined,
   * and the request is ignored.
   */
  #sharedSet(from: NodeId, key: string): ReplicaSet | undefined {
    const set = this.#registers.setOf(key);
    if (!set?.isHere || !set.replicas.includes(from) || !this.#membership.standing.mayServe(set)) return undefined;
    return set;
  }
}

function withoutValue(timestamp: Timestamp | undefined): Cell | undefined {
  if (!timestamp) return undefined;
  // The fields are copied by name, because spreading an object and adding a field is slow in V8.
  const { counter, writer, incarnation } = timestamp;
  return { counter, writer, incarnation, value: undefined };
}
