import type { NodeId, Outgoing } from '@synod/kernel';
import type { MessageCodec } from '../encoding/message-codec.js';
import type { LinkLimits } from './link-limits.js';
import type { LinkLog } from './link-log.js';
import type { PeerLink } from './peer-link.js';

interface OutboxOptions<M> {
  readonly links: ReadonlyMap<NodeId, PeerLink>;
  readonly codec: MessageCodec<M>;
  readonly audible: (message: M) => M | undefined;
  readonly limits: LinkLimits;
  readonly log: LinkLog;
}

/** Encodes the messages of a turn and hands them to the links, in one batch per peer. */
export class Outbox<M> {
  /** An injected fault: nothing is sent to these peers. */
  dropTo: ReadonlySet<NodeId> = new Set();
  readonly #links: ReadonlyMap<NodeId, PeerLink>;
  readonly #codec: MessageCodec<M>;
  readonly #audible: (message: M) => M | undefined;
  readonly #limits: LinkLimits;
  readonly #log: LinkLog;

  constructor({ links, codec, audible, limits, log }: OutboxOptions<M>) {
    this.#links = links;
    this.#codec = codec;
    this.#audible = audible;
    this.#limits = limits;
    this.#log = log;
  }

  send(messages: readonly Outgoing<M>[], number: number): void {
    const turns = new Map<PeerLink, Uint8Array[]>();
    let encoded: M | undefined;
    let bytes: Uint8Array | undefined;
    for (const { to, message: whole } of messages) {
      const link = this.#links.get(to);
      if (!link?.sends || this.dropTo.has(to)) continue;
      const message = this.#audible(whole);
      if (message === undefined) continue;
      // A broadcast appears once per peer, consecutively, so it is encoded only once.
      if (message !== encoded) bytes = this.#encode(to, message);
      encoded = message;
      if (!bytes) continue;
      if (bytes.length > this.#limits.messageBytes) {
        this.#log.drop(to, 1, `a message of ${bytes.length} bytes is too long to send`);
        continue;
      }
      const turn = turns.get(link);
      if (turn === undefined) turns.set(link, [bytes]);
      else turn.push(bytes);
    }
    for (const [link, turn] of turns) {
      if (link.send(turn, number)) this.#log.sent(link.peer);
      else this.#log.drop(link.peer, turn.length, `more than ${this.#limits.queueBytes} bytes are queued for sending`);
    }
  }

  announce(number: number): void {
    for (const [peer, link] of this.#links) if (!this.dropTo.has(peer)) link.announce(number);
  }

  /** Returns undefined if the codec throws, so that only this message is lost. */
  #encode(to: NodeId, message: M): Uint8Array | undefined {
    try {
      return this.#codec.encode(message);
    } catch (error) {
      this.#log.drop(
        to,
        1,
        `the codec cannot encode a message: ${error instanceof Error ? error.message : String(error)}`,
      );
      return undefined;
    }
  }
}
