import { invariant, type NodeId, type Observer } from '@synod/kernel';
import type { AckMessage, RegisterMessage, ValueMessage, WriteMessage } from '../messages.js';
import type { RegisterProtocol } from '../protocol.js';
import { isNewer, type Timestamp } from '../timestamp.js';

/** The cases in which a disk may harmlessly hold less than its node has acknowledged. */
interface Exceptions {
  /** The node's disk has lost writes or is superseded, so the checker does not record its acknowledgements. */
  readonly isRefused: () => boolean;
  /**
   * Another disk has replaced the one on which the node runs, without the operator (see `DiskKeeper.isSuperseded`). The
   * replaced disk answers only under an outdated configuration id, so its read replies are not checked.
   */
  readonly isSuperseded: () => boolean;
}

/**
 * Checks that no replica forgets a write that it has acknowledged, even across crashes and disk faults. It observes all
 * messages, and throws when a node receives a read reply that is older than a write which the reply's sender had
 * acknowledged before. `Exceptions` and `forget` cover the cases in which that is harmless.
 */
export class InvariantChecker {
  readonly #vouched = new Map<string, Timestamp>();
  /**
   * The read replies that are older than an acknowledged write, each with the error message to throw if it is
   * delivered.
   */
  readonly #behind = new Map<RegisterMessage, string>();

  observer(node: NodeId, { isRefused, isSuperseded }: Exceptions): Observer<RegisterProtocol> {
    return {
      released: ({ send }, input) => {
        if (input.kind !== 'deliver' || input.from === node) return;
        const { message } = input;
        for (const { message: reply } of send) {
          if (reply.type === 'value' && !isSuperseded()) this.#shows(node, reply);
          else if (reply.type === 'ack' && message.type === 'write' && !isRefused())
            this.#vouches(node, reply, message);
        }
      },
      stepped: (input) => {
        if (input.kind !== 'deliver') return;
        const problem = this.#behind.get(input.message);
        invariant(problem === undefined, problem ?? '');
      },
    };
  }

  /**
   * Forgets the writes that a node has acknowledged so far. Call this when it may rightly hold less, as on a new disk.
   */
  forget(node: NodeId): void {
    for (const place of [...this.#vouched.keys()]) if (place.startsWith(`${node} `)) this.#vouched.delete(place);
  }

  #vouches(node: NodeId, { items }: AckMessage, { items: imposed }: WriteMessage): void {
    for (const { number, key } of items) {
      const place = `${node} ${key}`;
      const { cell } = imposed.find((item) => item.number === number)!;
      if (isNewer(cell, this.#vouched.get(place))) this.#vouched.set(place, cell);
    }
  }

  #shows(node: NodeId, reply: ValueMessage): void {
    for (const { key, cell: timestamp } of reply.items) {
      const vouched = this.#vouched.get(`${node} ${key}`);
      const isBehind = vouched !== undefined && (timestamp === undefined || isNewer(vouched, timestamp));
      if (!isBehind) continue;
      const shown = timestamp?.counter ?? 'nothing';
      this.#behind.set(reply, `${node} shows ${key} at ${shown} and acknowledged ${vouched.counter}`);
    }
  }
}
