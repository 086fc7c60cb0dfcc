import type { Clock, EventLevel, Time } from './index.js';
import { backgroundClock } from './system-clock.js';

/** An episode ends when nothing was noted for this long. */
const quietMs = 5_000;

export type EpisodeClock = Pick<Clock, 'now' | 'at'>;

export interface EpisodeOptions {
  /** The kind of the warnings. */
  readonly kind: string;
  /** The line that ends an episode. Its duration is added. */
  readonly end: { readonly kind: string; readonly message: string };
  readonly report: (level: EventLevel, kind: string, message: string) => void;
  readonly clock?: EpisodeClock | undefined;
}

/** Logs a trouble that shows many times in a row: each reason once, and then the end. One that comes and goes is one episode. */
export class Episode {
  readonly #options: EpisodeOptions;
  readonly #clock: EpisodeClock;
  /** The reasons that this episode has logged. Empty between episodes. */
  readonly #reasons = new Set<string>();
  #beganAt: Time = 0;
  #notedAt: Time = 0;
  #cancelTimer = (): void => {};
  #isClosed = false;

  constructor(options: EpisodeOptions) {
    this.#options = options;
    this.#clock = options.clock ?? backgroundClock;
  }

  get isOpen(): boolean {
    return this.#reasons.size > 0;
  }

  /** The trouble has shown. `reason` must be one of a few values; give it if the message has figures that change. */
  note(message: string, reason: string = message): void {
    if (this.#isClosed) return;
    this.#notedAt = this.#clock.now();
    if (this.#reasons.has(reason)) return;
    if (!this.isOpen) {
      this.#beganAt = this.#notedAt;
      this.#awaitQuiet();
    }
    this.#reasons.add(reason);
    this.#options.report('warn', this.#options.kind, message);
  }

  /** Logs nothing more. The stop of a server says nothing about the end of its trouble. */
  close(): void {
    this.#isClosed = true;
    this.#cancelTimer();
  }

  #awaitQuiet(): void {
    const notedAt = this.#notedAt;
    this.#cancelTimer = this.#clock.at(notedAt + quietMs, () => {
      if (this.#notedAt === notedAt) this.#end();
      else this.#awaitQuiet();
    });
  }

  #end(): void {
    const { end, report } = this.#options;
    const seconds = Math.round((this.#notedAt - this.#beganAt) / 1000);
    const duration = seconds > 0 ? `; the trouble went on for ${seconds} s after the first warning` : '';
    this.#reasons.clear();
    report('info', end.kind, end.message + duration);
  }
}
