/** An object that can wait in a `TimerWheel`, for one moment at a time. Only the wheel changes its three fields. */
export interface Timed {
  /** The tick that it waits for; 0 while it does not wait. */
  due: number;
  before: Timed | undefined;
  after: Timed | undefined;
  /** Called when the due time has come. The object has then left the wheel, and may be set again. */
  onDue(): void;
  /** Called when the wheel is closed. The object has then left the wheel, and `onDue` will not be called. */
  giveUp(why: string): void;
}

const tickMs = 10;
const slotCount = 512;

/**
 * One timer for everything that waits in a client. Setting or clearing an entry changes only its two neighbours in a
 * list, however many entries there are. (Varghese and Lauck, *Hashed and Hierarchical Timing Wheels*, scheme 6.) An
 * entry never fires early, but may be a tick or two late. The timer stops while nothing waits.
 */
export class TimerWheel {
  readonly #slots = new Array<Timed | undefined>(slotCount).fill(undefined);
  #tick = 0;
  #waiting = 0;
  #timer: NodeJS.Timeout | undefined;

  /**
   * Calls `timed.onDue` at the time `at`, as `performance.now()` counts. This replaces any time that was set before.
   */
  set(timed: Timed, at: number): void {
    this.clear(timed);
    this.#start();
    timed.due = Math.max(this.#tick + 1, Math.ceil(at / tickMs));
    const slot = timed.due % slotCount;
    const first = this.#slots[slot];
    if (first) first.before = timed;
    timed.after = first;
    this.#slots[slot] = timed;
    this.#waiting++;
  }

  clear(timed: Timed): void {
    if (timed.due === 0) return;
    const { before, after } = timed;
    if (before) before.after = after;
    else this.#slots[timed.due % slotCount] = after;
    if (after) after.before = before;
    timed.due = 0;
    timed.before = undefined;
    timed.after = undefined;
    this.#waiting--;
  }

  /** Removes every entry, and calls its `giveUp`. */
  close(why: string): void {
    for (let slot = 0; slot < slotCount; slot++) {
      for (const timed of this.#inSlot(slot)) {
        this.clear(timed);
        timed.giveUp(why);
      }
    }
  }

  #start(): void {
    if (this.#timer) return;
    this.#tick = currentTick();
    // `setImmediate` runs after the poll phase, so an answer that has already arrived is handled before its timeout.
    this.#timer = setInterval(() => setImmediate(() => this.#advance()), tickMs);
  }

  #advance(): void {
    const now = currentTick();
    // After a long pause of the process each slot is visited once.
    this.#tick = Math.max(this.#tick, now - slotCount);
    while (this.#tick < now) {
      this.#tick++;
      for (const timed of this.#inSlot(this.#tick % slotCount)) {
        // An earlier callback may have cleared or reset it.
        if (timed.due === 0 || timed.due > now) continue;
        this.clear(timed);
        timed.onDue();
      }
    }
    // The timer stops here and not in `clear`, or a caller that makes one call after the other would start and stop it
    // for each.
    if (this.#waiting > 0) return;
    clearInterval(this.#timer);
    this.#timer = undefined;
  }

  #inSlot(slot: number): Timed[] {
    const all: Timed[] = [];
    for (let timed = this.#slots[slot]; timed; timed = timed.after) all.push(timed);
    return all;
  }
}

function currentTick(): number {
  return Math.floor(performance.now() / tickMs);
}
