import { messageOf } from '../encoding/message-of.js';
import type { Ports } from '../ports/ports.js';

/** The minimum time between two `apply-threw` log lines. Throws in between are only counted. */
const quietMs = 1_000;

/**
 * Logs the errors that `apply` throws. A throw can be a normal answer. But if `apply` throws on only one server, that
 * server diverges, and this log line gives the cause.
 */
export class ThrowLogger {
  readonly #ports: Ports;
  /** The kinds of warning that have been logged already. Each is logged only once per start. */
  readonly #warned = new Set<string>();
  #loggedAt = -Infinity;
  #suppressed = 0;

  constructor(ports: Ports) {
    this.#ports = ports;
  }

  log(height: number, error: unknown): void {
    const now = this.#ports.clock.now();
    if (now - this.#loggedAt < quietMs) {
      this.#suppressed++;
      return;
    }
    const before = this.#suppressed === 0 ? '' : `, and ${this.#suppressed} times since the last log line`;
    const message = `apply threw for a command of block ${height}${before}: ${messageOf(error)}`;
    this.#ports.report('warn', 'apply-threw', message, { height: String(height) });
    this.#loggedAt = now;
    this.#suppressed = 0;
  }

  /** Warns that a command threw on replay, and that no first outcome is on record to check it against. */
  unverified(height: number, error: unknown): void {
    const message = `apply threw on replay of block ${height}, whose first outcome is unknown: ${messageOf(error)}`;
    this.#warnOnce('replay-unverified', height, message);
  }

  /**
   * Warns that a command had another outcome on replay. With `isAccepted`, the new outcome replaces the recorded one.
   */
  changed(height: number, { message }: Error, isAccepted: boolean): void {
    this.#warnOnce('replay-changed', height, isAccepted ? `accepted, like any that follow: ${message}` : message);
  }

  #warnOnce(kind: string, height: number, message: string): void {
    if (this.#warned.has(kind)) return;
    this.#warned.add(kind);
    this.#ports.report('warn', kind, message, { height: String(height) });
  }
}
