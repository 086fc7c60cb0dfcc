import type { Clock, Time } from '@synod/kernel';

/** Keeps a lasting problem from flooding the log: each kind of warning passes at most once in an interval. */
export class WarningThrottle<Kind extends string> {
  readonly #clock: Pick<Clock, 'now'>;
  readonly #intervalMs: number;
  readonly #warnedAt = new Map<Kind, Time>();

  constructor(clock: Pick<Clock, 'now'>, intervalMs: number) {
    this.#clock = clock;
    this.#intervalMs = intervalMs;
  }

  /** Returns whether a warning of this kind may be given now. If so, the next interval begins. */
  tryPass(kind: Kind): boolean {
    const now = this.#clock.now();
    const warnedAt = this.#warnedAt.get(kind) ?? -Infinity;
    if (now - warnedAt < this.#intervalMs) return false;
    this.#warnedAt.set(kind, now);
    return true;
  }
}
