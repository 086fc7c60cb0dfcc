// Runs read-modify-write calls on contended keys, and merges concurrent calls for one key into one write. A client uses
// this for its own calls of `update` and `increment`, and a server for the increments of all its clients. Conflicts
// therefore grow with the number of clients or servers, and not with the number of calls.
import { ChurnMap } from '@synod/kernel';
import { includes, spanOf, type Method, type pb } from '../protocol/protocol.js';
import { KeyQueue, type UpdatedStore } from './key-queue.js';
import type { Update } from './update-call.js';

/** A message that names keys: a write request, or an operation or comparison of a transaction. */
type WithKeys = pb.PutRequest | pb.DeleteRangeRequest | pb.TxnRequest | pb.RangeRequest | pb.Compare;

export class Updates {
  readonly #store: UpdatedStore;
  /** The queue of each key that has open calls, by the key's bytes as a Latin-1 string. */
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

  /** Whether any key that this write request names has an unfinished call of `update` or `increment`. */
  areOpenFor(method: Method, request: object): boolean {
    return this.#queues.size > 0 && this.#queuesBefore(method, request).length > 0;
  }

  /**
   * Resolves once the keys that this write names have no unfinished updates. The caller must hold back new updates
   * meanwhile, or the wait may never end.
   */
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
