import type { SessionAdmission, SessionRequest } from './session-wire.js';

export type Item<Request> = SessionRequest<Request>['items'][number];

/** About what an operation takes that has arrived, beside its bytes. */
const itemBytes = 256;

/** What of one session has arrived and is not begun, in order. */
export class Agenda<Request> {
  readonly #admission: Pick<SessionAdmission<Request, unknown>, 'askedBytes' | 'backlog'>;
  #items: Item<Request>[] = [];
  /** How many of them are removed. */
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

  /** Returns whether there was room for it. */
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

  /** Nobody waits for these any more. Takes out of `numbers` those that were here. */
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
