import type { EventLevel } from '@synod/kernel';

/** Receives a line for the server's log. */
export type Report = (level: EventLevel, kind: string, message: string) => void;

const windowMs = 60_000;
const linesPerWindow = 30;

/**
 * A log for events that a client can cause as often as it likes. It writes each pair of host and reason at most once a
 * minute, and at most 30 lines a minute.
 */
export class ThrottledLog {
  readonly #write: (message: string) => void;
  readonly #subject: string;
  readonly #logged = new Set<string>();
  #since = 0;

  /** `subject`: what the lines are about, in the plural. */
  constructor(subject: string, write: (message: string) => void) {
    this.#subject = subject;
    this.#write = write;
  }

  /** `address`: `host:port` of the other end. */
  add(address: string, reason: string, message: string): void {
    const now = performance.now();
    if (now - this.#since > windowMs) this.#logged.clear();
    if (this.#logged.size === 0) this.#since = now;
    const key = `${address.replace(/:\d+$/, '')} ${reason}`;
    if (this.#logged.has(key) || this.#logged.size >= linesPerWindow) return;
    this.#logged.add(key);
    const isLast = this.#logged.size === linesPerWindow;
    this.#write(isLast ? `${message} (further ${this.#subject} are not logged for up to a minute)` : message);
  }
}
