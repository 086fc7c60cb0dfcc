import type { EventLog } from '@synod/server';

/** How many events per second are logged individually. Blocks use the limit of rounds. */
export const mostASecond = { transfers: 100, rounds: 50 };

/** A fifth of the limit is also a flood if it lasts this long, because it would log gigabytes a day. */
const steady = { share: 1 / 5, seconds: 10 };

/**
 * Limits the rate of one kind of event. Up to a limit per second, events are logged individually. The excess, and all
 * events for as long as the flood lasts, are logged only as a count. At debug level, every event is still logged.
 */
export class FrequentEvents {
  readonly #events: Pick<EventLog, 'wantsDebug'>;
  readonly #mostASecond: number;
  readonly #logCount: (count: string) => void;
  /** The events of the current second, and how many of them are logged individually. Undefined while idle. */
  #second: { seen: number; readonly most: number } | undefined;
  /** The number of consecutive busy seconds. */
  #busySeconds = 0;

  constructor(events: Pick<EventLog, 'wantsDebug'>, mostASecond: number, logCount: (count: string) => void) {
    this.#events = events;
    this.#mostASecond = mostASecond;
    this.#logCount = logCount;
  }

  /** Counts an event. Returns the level at which to log it, or undefined to skip it. */
  count(): 'info' | 'debug' | undefined {
    const second = (this.#second ??= this.#begin(this.#mostASecond));
    if (++second.seen <= second.most) return 'info';
    return this.#events.wantsDebug ? 'debug' : undefined;
  }

  #begin(most: number) {
    const second = { seen: 0, most };
    setTimeout(() => {
      if (second.seen > most) this.#logCount(String(second.seen - most));
      this.#busySeconds = second.seen > steady.share * this.#mostASecond ? this.#busySeconds + 1 : 0;
      const isFlood = second.seen > this.#mostASecond || this.#busySeconds >= steady.seconds;
      this.#second = this.#busySeconds === 0 ? undefined : this.#begin(isFlood ? 0 : this.#mostASecond);
    }, 1000).unref();
    return second;
  }
}
