import type { SessionAdmission, SessionRequest } from './session-wire.js';

export type Item<Request> = SessionRequest<Request>['items'][number];

/** The approximate memory of a queued operation, in addition to its payload. */
const itemBytes = 256;

/** The queue of a session's operations that have arrived but not started. */
export class Agenda<Request> {
  readonly #admission: Pick<SessionAdmission<Request, unknown>, 'askedBytes' | 'backlog'>;
  #items: Item<Request>[] = [];
  /** The index of the first item that is still queued. */
  #removed = 0;

  constructor(admission: Pick<SessionAdmission<Request, unknown>, 'askedBytes' | 'backlog'>) {
    this.#admission = admission;
  }

  get isEmpty(): boolean {
    return this.#items.length === this.#removed;
  }

  get first(): Item<Request> | undefined {
    return this.#items[this.#removed];
  }

  /** Queues an operation if the backlog has room for it, and returns whether it did. */
  add(item: Item<Request>): boolean {
    const bytes = this.#bytesOf(item);
    if (!this.#admission.backlog.hasRoomFor(bytes)) return false;
    this.#admission.backlog.defer(bytes);
    this.#items.push(item);
    return true;
  }

  removeFirst(): void {
    this.#admission.backlog.defer(-this.#bytesOf(this.first!));
    this.#removed++;
    if (!this.isEmpty) return;
    this.#items = [];
    this.#removed = 0;
  }

  /** Removes withdrawn operations, and deletes from `numbers` those that were queued here. */
  remove(numbers: Set<number>): void {
    if (this.isEmpty) return;
    this.#items = this.#items.slice(this.#removed).filter((item) => {
      if (!numbers.delete(item.number)) return true;
      this.#admission.backlog.defer(-this.#bytesOf(item));
      return false;
    });
    this.#removed = 0;
  }

  clear(): void {
    while (!this.isEmpty) this.removeFirst();
  }

  #bytesOf({ request }: Item<Request>): number {
    return itemBytes + this.#admission.askedBytes(request);
  }
}
