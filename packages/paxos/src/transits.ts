// Keeps a second copy of a large payload off a link while the first may still be crossing it.
//
// A timer cannot tell a lost message from one on a slow link, and each needless copy delays everything behind it. So a
// large message is followed by a status that polls its recipient. A link delivers in order, so the answer shows that
// the message has arrived or is lost, however slow the link is. Safety does not depend on this, because a message that
// is held back is like one that is lost.
import type { NodeId, Time } from '@synod/kernel';
import { largePayloadBytes, unconfirmedTransferMs } from '@synod/kernel/internal/slow-link-figures';
import { compareBallots, type Ballot } from './ballot.js';
import { sizeOfEntries, type Block, type ValueCodec } from './block.js';
import type { PaxosMessage, Status } from './messages.js';
import type { PaxosEffects } from './options.js';

/** The longest time for which earlier payloads on a link are assumed to delay a later one. */
const mostBacklogMs = 60_000;
/** The polls of a `ReadBarrier` stay far below this number, so an answer to one of these polls confirms no read. */
const firstPoll = 2 ** 52 + 2 ** 51;

/** The bulk of a message. Two payloads with the same name hold the same data, or one begins with the other. */
interface Payload {
  readonly name: string;
  readonly bytes: number;
}

interface Transit {
  readonly name: string;
  readonly type: PaxosMessage<unknown>['type'];
  readonly sentAt: Time;
  /** The number of the poll that follows the message. */
  readonly poll: number;
  /** When the payload counts as delivered, even if the poll is not answered. */
  readonly until: Time;
}

/** Sends the messages that can be large, and tracks those that are in transit. */
export class Transits<T> {
  readonly #self: NodeId;
  readonly #codec: ValueCodec<T>;
  readonly #status: () => Status;
  /** The large payloads that may be in transit to each peer, oldest first. */
  readonly #byPeer = new Map<NodeId, Transit[]>();
  /** When the last message from each peer arrived. */
  readonly #arrivedAt = new Map<NodeId, Time>();
  #nextPoll = firstPoll;

  constructor(self: NodeId, codec: ValueCodec<T>, status: () => Status) {
    this.#self = self;
    this.#codec = codec;
    this.#status = status;
  }

  /** Sends a message to each of the servers to which its payload is not in transit already. */
  send(servers: Iterable<NodeId>, message: PaxosMessage<T>, effects: PaxosEffects<T>, now: Time): void {
    const payload = this.#payloadOf(message);
    if (payload === undefined || payload.bytes < largePayloadBytes) return effects.toAll(servers, message);
    const all = [...servers];
    const recipients = all.filter((server) => !this.#pending(server, now).some(({ name }) => name === payload.name));
    effects.toAll(recipients, message);
    // Poll the other servers too, because their first poll or its answer may be lost.
    const poll = this.#nextPoll++;
    const isPeer = (server: NodeId): boolean => server !== this.#self;
    effects.toAll(all.filter(isPeer), { ...this.#status(), poll });
    for (const peer of recipients.filter(isPeer)) this.#add(peer, message.type, payload, poll, now);
  }

  /**
   * Takes a peer's status. If that answers a poll, all that was sent before the poll has left the link. Returns how long
   * a large promise among those messages has taken, or 0. The result is bounded by the size of the promise, so that a
   * peer which was frozen does not pass for a slow link.
   */
  heard(peer: NodeId, { answer }: Status, now: Time): number {
    const transits = this.#byPeer.get(peer);
    if (!answer || !transits) return 0;
    const later = transits.filter(({ poll }) => poll > answer.poll);
    this.#byPeer.set(peer, later);
    const promise = transits.findLast(({ type, poll }) => type === 'promise' && poll <= answer.poll);
    return promise ? Math.min(now, promise.until) - promise.sentAt : 0;
  }

  /**
   * Notes the arrival of any message. If it is a large promise or Accept whose ballot is below `promised`, a rival has
   * overtaken it on its way. Returns how long it has then kept the link silent, bounded by its size, and otherwise 0.
   */
  arrived(peer: NodeId, message: PaxosMessage<T>, promised: Ballot, now: Time): number {
    const silentMs = now - (this.#arrivedAt.get(peer) ?? now);
    this.#arrivedAt.set(peer, now);
    if (message.type !== 'promise' && message.type !== 'accept') return 0;
    if (compareBallots(message.ballot, promised) >= 0) return 0;
    const bytes = this.#payloadOf(message)?.bytes ?? 0;
    return bytes < largePayloadBytes ? 0 : Math.min(silentMs, unconfirmedTransferMs(bytes));
  }

  /** Whether a large payload may still be on its way to a peer. */
  hasAnyTo(peer: NodeId, now: Time): boolean {
    return this.#pending(peer, now).length > 0;
  }

  /** Forgets the payloads for a peer whose link has gone down or come up, because they are lost. */
  forget(peer: NodeId): void {
    this.#byPeer.delete(peer);
    this.#arrivedAt.delete(peer);
  }

  #pending(peer: NodeId, now: Time): Transit[] {
    return (this.#byPeer.get(peer) ?? []).filter(({ until }) => now < until);
  }

  #add(peer: NodeId, type: Transit['type'], { name, bytes }: Payload, poll: number, now: Time): void {
    const pending = this.#pending(peer, now);
    const beginsAt = Math.min(pending.at(-1)?.until ?? now, now + mostBacklogMs);
    const until = beginsAt + unconfirmedTransferMs(bytes);
    this.#byPeer.set(peer, [...pending, { name, type, sentAt: now, poll, until }]);
  }

  #payloadOf(message: PaxosMessage<T>): Payload | undefined {
    switch (message.type) {
      case 'promise': {
        const { accepted, log } = message;
        if (accepted) return this.#payloadOfBlocks([accepted.block]);
        return log[0] && { name: `log ${log[0].sequence}`, bytes: sizeOfEntries(log, this.#codec) };
      }
      case 'accept':
        return this.#payloadOfBlocks([message.block]);
      case 'nack':
      case 'blocks':
      case 'history':
        return this.#payloadOfBlocks(message.blocks);
      case 'snapshot':
        return { name: 'snapshot', bytes: message.state.length };
      default:
        return undefined;
    }
  }

  #payloadOfBlocks(blocks: readonly Block<T>[]): Payload | undefined {
    const bytes = blocks.reduce((sum, { entries }) => sum + sizeOfEntries(entries, this.#codec), 0);
    return blocks[0] && { name: blocks[0].hash, bytes };
  }
}
