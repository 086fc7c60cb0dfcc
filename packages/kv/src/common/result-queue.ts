// Keeps a program that works between its calls of the store from starving its own event loop.
//
// Some results need no turn of the loop: a read from memory, the next event of a batch, or a write on a busy loop (see
// `Clock.hurry`). A task that works for a second, awaits such a call and repeats would never let a timer run, and so
// lose its lock. So would thirty tasks whose results arrive together. Hence everything that the store hands to the
// program passes one queue: results, errors, the events of watches and the starts of tasks. The queue releases them one
// at a time, in the order of their arrival, and is *held up* while the timers have not run for `longestMs`. While it is
// idle and the program is not busy, a few results at a time pass without a wait.
//
// The client's own requests, such as the grant and the renewals of a lease, never wait here. That is also why this guard
// is not one with `BusyLoop`, which limits the steps of the server: a renewal needs those most while this queue waits.
import { Fifo, type Time } from '@synod/kernel';
import { afterCallback, realTime } from '@synod/kernel/internal/real-time';

/** Far more than the store's own work in a turn takes, so that only a program's work holds the queue up. */
const longestMs = 50;
/**
 * The microtasks that follow each release. In them a result passes the async functions of the client and of the program,
 * so that the next result does not overtake it, and is released only after the work on it has been measured.
 */
const microtasksPerResult = 8;
/** So many results of one microtask may pass an idle queue together. The others wait, in case their work is long. */
const fewResults = 8;
/** The program counts as busy for this long after the timers were late, plus twice their delay. */
const rememberedMs = 1_000;
const resolved = Promise.resolve();

/** Numbers the callbacks of the event loop in which results arrive. Each includes its microtasks. */
export type Arrival = number;

interface Waiting {
  readonly release: () => void;
  readonly onHeldUp: (() => void) | undefined;
}

/** The waiting results of one arrival. */
interface Group {
  readonly arrival: Arrival;
  readonly results: Fifo<Waiting>;
}

/**
 * - `idle`: no result waits.
 * - `flowing`: results are being released, and the timers have not been late since the queue was idle.
 * - `heldUp`: the queue has waited for the timers, and has not been idle since.
 */
type QueueState = 'idle' | 'flowing' | 'heldUp';

export class ResultQueue {
  /** Earliest arrival first. */
  readonly #groups: Group[] = [];
  #state: QueueState = 'idle';
  #lastArrival: Arrival = 0;
  /** Whether the callback that `#lastArrival` numbers is still running. */
  #isArrivalOpen = false;
  /** When the first result was released since the timers last ran. Undefined if none was. */
  #firstReleaseAt: Time | undefined;
  #busyUntil: Time = -Infinity;
  /** How many results have passed without a wait since `#forgetPassed` last ran. */
  #passedTogether = 0;

  /** Whether results wait, so that the calls which follow them will be made some microtasks apart. */
  get hasWaiting(): boolean {
    return this.#groups.length > 0;
  }

  /** The arrival of a result that comes now. */
  currentArrival(): Arrival {
    if (!this.#isArrivalOpen) {
      this.#isArrivalOpen = true;
      this.#lastArrival++;
      afterCallback(this.#closeArrival);
    }
    return this.#lastArrival;
  }

  /** Passes the outcome of a call on in its turn. It awaits the call, so that the stack of an error names the caller. */
  async deliver<T>(call: Promise<T>): Promise<T> {
    try {
      return await call;
    } finally {
      if (!this.tryToPass()) await this.turn();
    }
  }

  /** Whether a result may reach the program at once. If so it counts as released, and otherwise it must await `turn`. */
  tryToPass(): boolean {
    if (this.#state !== 'idle' || this.#passedTogether >= fewResults) return false;
    const now = realTime.now();
    if (now < this.#busyUntil || this.#areTimersLate(now)) return false;
    if (this.#passedTogether === 0) void resolved.then(this.#forgetPassed);
    this.#passedTogether++;
    this.#noteRelease();
    return true;
  }

  /**
   * Joins the queue, and resolves when the result may reach the program.
   *
   * @param arrival - When the result has arrived, if that was earlier.
   * @param onHeldUp - Called if the result has to wait for more than microtasks.
   */
  turn(arrival: Arrival = this.currentArrival(), onHeldUp?: () => void): Promise<void> {
    return new Promise((release) => {
      this.#groupOf(arrival).results.push({ release, onHeldUp });
      if (this.#state === 'idle') void this.#releaseAll();
      else if (this.#state === 'heldUp') onHeldUp?.();
    });
  }

  #groupOf(arrival: Arrival): Group {
    let place = this.#groups.length;
    while (place > 0 && this.#groups[place - 1]!.arrival > arrival) place--;
    const before = this.#groups[place - 1];
    if (before?.arrival === arrival) return before;
    const group = { arrival, results: new Fifo<Waiting>() };
    this.#groups.splice(place, 0, group);
    return group;
  }

  async #releaseAll(): Promise<void> {
    this.#state = 'flowing';
    let releasing = this.#groups[0]!.arrival;
    while (this.#groups.length > 0) {
      const { arrival } = this.#groups[0]!;
      if (this.#areTimersLate(realTime.now())) {
        this.#holdUp();
        // Waiting for the timer itself would not do, because sockets are not read between one timer and the next.
        await realTime.endOfTurn();
      } else if (arrival !== releasing) {
        // Without the queue, the program would have dealt with the earlier results before this one arrived, however many
        // async functions they pass. Results that arrived together get no such pause, so that the calls which follow them
        // still share a batch.
        releasing = arrival;
        await new Promise<void>(afterCallback);
      } else {
        this.#releaseFirst();
        for (let passed = 0; passed < microtasksPerResult; passed++) await resolved;
      }
    }
    this.#state = 'idle';
  }

  #releaseFirst(): void {
    const { results } = this.#groups[0]!;
    const { release } = results.shift()!;
    if (results.length === 0) this.#groups.shift();
    this.#noteRelease();
    release();
  }

  #noteRelease(): void {
    if (this.#firstReleaseAt !== undefined) return;
    this.#firstReleaseAt = realTime.now();
    realTime.setTimeout(this.#timersRan, 0).unref();
  }

  #areTimersLate(now: Time): boolean {
    return this.#firstReleaseAt !== undefined && now - this.#firstReleaseAt >= longestMs;
  }

  #holdUp(): void {
    if (this.#state === 'heldUp') return;
    this.#state = 'heldUp';
    for (const { results } of this.#groups) {
      for (const { onHeldUp } of results) onHeldUp?.();
    }
  }

  readonly #closeArrival = (): void => {
    this.#isArrivalOpen = false;
  };

  readonly #forgetPassed = (): void => {
    this.#passedTogether = 0;
  };

  readonly #timersRan = (): void => {
    const now = realTime.now();
    const delayMs = now - this.#firstReleaseAt!;
    if (delayMs >= longestMs) this.#busyUntil = now + rememberedMs + 2 * delayMs;
    this.#firstReleaseAt = undefined;
  };
}
