// Keeps track of the large values that are crossing each link, so that none is sent while a copy is in transit.
//
// No timer can tell a slow transfer from a lost one. But a link delivers in order, so the answer to a later request
// shows that a value has left the link, whatever the bandwidth. Say that S1 sends S2 a large value, and then a *probe*,
// which is an ordinary request for a timestamp. Until S2 answers the probe, S1 withholds further copies of the value.
//
// Safety does not depend on any of this, because a withheld message is like one that the network has lost or delayed.
import type { Effects, NodeId, Time } from '@synod/kernel';
import { largeValueBytes } from '@synod/kernel/internal/slow-link-figures';
import type { Configuration } from './membership/configuration.js';
import type { Incarnation } from './membership/incarnation.js';
import type { AckMessage, ReadMessage, RegisterMessage, ValueItem, ValueMessage, WriteMessage } from './messages.js';
import type { RegisterProtocol } from './protocol.js';
import type { Cell } from './replica/cell.js';

/** The most copies that are tracked for a peer that never answers. No link can queue so many. */
const maxCopies = 10_000;

/** A request that has waited for a copy to leave the link: a peer's read, or one of this node's writes. */
export type Withheld = ReadMessage | { readonly type: 'write'; readonly number: number };

/** A large value that was sent to a peer, and may not have arrived yet. */
interface Copy {
  /** The key and the timestamp. */
  readonly name: string;
  /** The highest request number that this node had used when it sent the copy. */
  readonly sentAfter: number;
  /** The request that the copy belongs to. It is this node's for a `write`, and the peer's for a `value`. */
  readonly type: 'write' | 'value';
  readonly incarnation: Incarnation;
  readonly number: number;
  /** The latest requests that need another copy. Each kind is enough once, because a key has one round at a time. */
  withheldRead: ReadMessage | undefined;
  withheldWrite: number | undefined;
}

interface Link {
  readonly isUp: boolean;
  /** The copies by name, in the order of sending. */
  readonly copies: Map<string, Copy>;
  /** The copies of the type `write`, by request number. */
  readonly writes: Map<number, Copy>;
  /** When a large value was last seen to have crossed the link, in either direction. */
  progressAt: Time;
}

export interface TransfersParts {
  readonly incarnation: Incarnation;
  readonly configuration: Configuration;
  readonly lastNumber: () => number;
  readonly nextNumber: () => number;
}

export class Transfers {
  readonly #parts: TransfersParts;
  readonly #links = new Map<NodeId, Link>();

  constructor(parts: TransfersParts) {
    this.#parts = parts;
  }

  /** Forgets the copies on a link that has broken or reopened, because they have arrived or are lost. */
  link(peer: NodeId, up: boolean): void {
    this.#links.set(peer, newLink(up));
  }

  /** When a large value last crossed the link to this peer. Undefined if the link is down. */
  progressAt(peer: NodeId): Time | undefined {
    const link = this.#links.get(peer);
    return link?.isUp ? link.progressAt : undefined;
  }

  /** Sends each peer the items of a write, except the large values that are in transit to that peer. */
  write(peers: readonly NodeId[], message: WriteMessage, effects: Effects<RegisterProtocol>): void {
    if (!message.items.some(isLarge)) return effects.toAll(peers, message);
    for (const peer of peers) {
      const items = [];
      let withheldKey: string | undefined;
      for (const item of message.items) {
        const copy = this.#copyOf(peer, item);
        if (copy) {
          copy.withheldWrite = item.number;
          withheldKey = item.key;
        } else {
          items.push(item);
        }
      }
      // The transport encodes a message only once if all peers get the same object.
      if (items.length > 0) this.#send(peer, withheldKey === undefined ? message : { ...message, items }, effects);
      // A write is normally acknowledged, so it needs a probe only once a request has to wait for it.
      if (withheldKey !== undefined) this.probe(peer, withheldKey, effects);
    }
  }

  /** Sends a reply to a peer's read, followed by a probe if it has a large value. */
  reply(peer: NodeId, message: ValueMessage, effects: Effects<RegisterProtocol>): void {
    const large = message.items.find(isLarge);
    if (!large) return effects.to(peer, message);
    this.#send(peer, message, effects);
    this.probe(peer, large.key, effects);
  }

  /**
   * Returns whether this item must be left out of the reply to `read`, because its value is in transit. The caller must
   * then send a probe, because the earlier ones may be lost.
   */
  withholds(peer: NodeId, read: ReadMessage, item: ValueItem): boolean {
    const copy = this.#copyOf(peer, item);
    if (!copy) return false;
    const { number, key } = item;
    // The copy in transit already answers a repeated request. If that copy is lost, the peer will ask once more.
    const isRepeated = copy.type === 'value' && copy.incarnation === read.incarnation && copy.number === number;
    if (!isRepeated) copy.withheldRead = { ...read, items: [{ number, key }] };
    return true;
  }

  /** Sends a small request whose answer shows that all earlier messages to the peer have left the link. */
  probe(peer: NodeId, key: string, effects: Effects<RegisterProtocol>): void {
    const { incarnation, configuration, nextNumber } = this.#parts;
    const items = [{ number: nextNumber(), key }];
    effects.to(peer, { type: 'read', incarnation, mark: configuration.mark, timestampOnly: true, items });
  }

  /** Notes the arrival of a large message, behind which the peer's answers had to wait. */
  received(peer: NodeId, message: RegisterMessage, now: Time): void {
    if (!hasLargeValue(message)) return;
    const link = this.#links.get(peer);
    if (link) link.progressAt = now;
  }

  /**
   * Handles a reply to requests of this incarnation. Forgets the copies that have left the link, and returns the
   * requests that have waited for them.
   */
  answered(peer: NodeId, { items }: ValueMessage | AckMessage, now: Time): Withheld[] {
    const link = this.#links.get(peer);
    const withheld: Withheld[] = [];
    if (!link || link.copies.size === 0) return withheld;
    const release = (copy: Copy): void => {
      forget(link, copy);
      if (copy.withheldRead) withheld.push(copy.withheldRead);
      if (copy.withheldWrite !== undefined) withheld.push({ type: 'write', number: copy.withheldWrite });
    };
    let latest = 0;
    for (const { number } of items) {
      latest = Math.max(latest, number);
      const acknowledged = link.writes.get(number);
      if (!acknowledged) continue;
      link.progressAt = now;
      release(acknowledged);
    }
    for (const copy of link.copies.values()) {
      if (copy.sentAfter >= latest) break;
      // A write that has left the link without being acknowledged was lost or ignored, which is no progress.
      if (copy.type === 'value') link.progressAt = now;
      release(copy);
    }
    return withheld;
  }

  /** Returns the copy of this item's value that is in transit to the peer, if there is one. */
  #copyOf(peer: NodeId, item: ValueItem): Copy | undefined {
    return isLarge(item) ? this.#links.get(peer)?.copies.get(nameOf(item.key, item.cell!)) : undefined;
  }

  #send(peer: NodeId, message: WriteMessage | ValueMessage, effects: Effects<RegisterProtocol>): void {
    effects.to(peer, message);
    // A link that is down in one direction may still carry messages in the other.
    const link = this.#links.get(peer) ?? newLink(false);
    this.#links.set(peer, link);
    const { type, incarnation } = message;
    const sentAfter = this.#parts.lastNumber();
    for (const { key, cell, number } of message.items.filter(isLarge)) {
      const name = nameOf(key, cell!);
      // The reader and the writer may put the same cell into one message. The first of the two stands for both.
      if (link.copies.has(name)) continue;
      const copy = { name, sentAfter, type, incarnation, number, withheldRead: undefined, withheldWrite: undefined };
      link.copies.set(name, copy);
      if (type === 'write') link.writes.set(number, copy);
      if (link.copies.size > maxCopies) forget(link, link.copies.values().next().value!);
    }
  }
}

function newLink(isUp: boolean): Link {
  return { isUp, copies: new Map(), writes: new Map(), progressAt: Number.NEGATIVE_INFINITY };
}

function forget(link: Link, copy: Copy): void {
  link.copies.delete(copy.name);
  if (copy.type === 'write') link.writes.delete(copy.number);
}

export function isLarge({ cell }: { readonly cell: Cell | undefined }): boolean {
  return (cell?.value?.length ?? 0) >= largeValueBytes;
}

function hasLargeValue(message: RegisterMessage): boolean {
  if (message.type === 'write' || message.type === 'value') return message.items.some(isLarge);
  return message.type === 'page' && message.cells.some(isLarge);
}

function nameOf(key: string, { counter, writer, incarnation }: Cell): string {
  return JSON.stringify([key, counter, writer, incarnation]);
}
