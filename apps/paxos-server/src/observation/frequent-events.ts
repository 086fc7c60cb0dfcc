import type { EventLog } from '@synod/server';

/** Of blocks as many as of rounds. */
export const mostASecond = { transfers: 100, rounds: 50 };

/** A fifth of these is a flood, too, when it has lasted for so many seconds: gigabytes of lines a day. */
const steady = { share: 1 / 5, seconds: 10 };

/**
 * Events of a kind that may come faster than anybody reads. So many a second are told one by one; of the others, and of all for
 * as long as that flood lasts, the number is. To whoever asks for debug level each is told all the same.
 */
export class FrequentEvents {
  readonly #events: Pick<EventLog, 'wantsDebug'>;
  readonly #mostASecond: number;
  readonly #tellNumber: (untold: string) => void;
  /** How many the second that runs has seen, and how many it tells; undefined: none runs. */
  #second: { seen: number; readonly most: number } | undefined;
  /** Seconds in a row that were busy. */
  #busySeconds = 0;

  constructor(events: Pick<EventLog, 'wantsDebug'>, mostASecond: number, tellNumber: (untold: string) => void) {
    this.#events = events;
    this.#mostASecond = mostASecond;
    this.#tellNumber = tellNumber;
  }

  /** Counts one. Returns the level at which it is to be told; undefined: nobody would take it. */
  count(): 'info' | 'debug' | undefined {
    const second = (this.#second ??= this.#begin(this.#mostASecond));
    if (++second.seen <= second.most) return 'info';
    return this.#events.wantsDebug ? 'debug' : undefined;
  }

  #begin(most: number) {
    const second = { seen: 0, most };
    setTimeout(() => {
      if (second.seen > most) this.#tellNumber(String(second.seen - most));
      this.#busySeconds = second.seen > steady.share * this.#mostASecond ? this.#busySeconds + 1 : 0;
      const isFlood = second.seen > this.#mostASecond || this.#busySeconds >= steady.seconds;
      this.#second = this.#busySeconds === 0 ? undefined : this.#begin(isFlood ? 0 : this.#mostASecond);
    }, 1000).unref();
    return second;
  }
}
