import type { TlsReport } from './server-tls.js';

const windowMs = 60_000;
const linesPerWindow = 30;

/** Logs refused connections: each host and reason once a minute, and at most 30 lines a minute. */
export class RefusalLog {
  readonly #report: TlsReport;
  readonly #logged = new Set<string>();
  #since = 0;

  constructor(report: TlsReport = () => {}) {
    this.#report = report;
  }

  /** `address`: `host:port` of the other end. */
  add(address: string, reason: string): void {
    const now = performance.now();
    if (now - this.#since > windowMs) this.#logged.clear();
    if (this.#logged.size === 0) this.#since = now;
    const key = `${address.replace(/:\d+$/, '')} ${reason}`;
    if (this.#logged.has(key) || this.#logged.size >= linesPerWindow) return;
    this.#logged.add(key);
    const last = this.#logged.size === linesPerWindow ? ' (further refusals are not logged for up to a minute)' : '';
    this.#report('warn', 'tls-refused', `refused a connection from ${address}: ${reason}${last}`);
  }
}
