// Changes values that others change too. A client runs this for its own calls of `update` and `increment`, and a server for
// the increments of all its clients. Conflicts therefore grow with the number of those, and not with the number of calls.
import { ChurnMap } from '@synod/kernel';
import { includes, spanOf, type Method, type pb } from '../protocol/protocol.js';
import { KeyQueue, type UpdatedStore } from './key-queue.js';
import type { Update } from './update-call.js';

/** A write, or a part of a transaction. */
type WithKeys = pb.PutRequest | pb.DeleteRangeRequest | pb.TxnRequest | pb.RangeRequest | pb.Compare;

export class Updates {
  readonly #store: UpdatedStore;
  /** By the key in Latin-1. Only keys with open calls have one. */
  readonly #queues = new ChurnMap<string, KeyQueue>();

  constructor(store: UpdatedStore) {
    this.#store = store;
  }

  run<T>(key: Buffer, update: Update<T>): Promise<T> {
    const name = key.toString('latin1');
    let queue = this.#queues.get(name);
    if (!queue) {
      queue = new KeyQueue(this.#store, key);
      queue.onEmpty.push(() => this.#queues.delete(name));
      this.#queues.set(name, queue);
    }
    return queue.add(update) as Promise<T>;
  }

  /** Whether calls are open for a key that this write names. */
  areOpenFor(method: Method, request: object): boolean {
    return this.#queues.size > 0 && this.#queuesBefore(method, request).length > 0;
  }

  /** Resolves when those calls have ended. The caller must hold back further ones, or that may never be. */
  async endedFor(method: Method, request: object): Promise<void> {
    const queues = this.#queuesBefore(method, request);
    await Promise.all(queues.map((queue) => new Promise<void>((resolve) => queue.onEmpty.push(resolve))));
  }

  #queuesBefore(method: Method, request: object): KeyQueue[] {
    const namesKeys = method === 'put' || method === 'deleteRange' || method === 'txn';
    return namesKeys ? this.#queuesOf(request as WithKeys) : [];
  }

  #queuesOf(request: WithKeys): KeyQueue[] {
    if ('compare' in request) {
      const operations = [...request.success, ...request.failure].map((operation) => operation.request!.value);
      return [...request.compare, ...operations].flatMap((part) => this.#queuesOf(part));
    }
    if ('rangeEnd' in request && request.rangeEnd.length > 0) {
      const span = spanOf(request);
      return [...this.#queues.values()].filter(({ key }) => includes(span, key.toString('latin1')));
    }
    const queue = this.#queues.get(request.key.toString('latin1'));
    return queue ? [queue] : [];
  }
}
