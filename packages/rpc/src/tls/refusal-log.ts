import { ThrottledLog } from '../host/throttled-log.js';
import type { TlsReport } from './server-tls.js';

/** Logs refused connections: each host and reason once a minute, and at most 30 lines a minute. */
export class RefusalLog {
  readonly #log: ThrottledLog;

  constructor(report: TlsReport = () => {}) {
    this.#log = new ThrottledLog('refusals', (message) => report('warn', 'tls-refused', message));
  }

  /** `address`: `host:port` of the other end. */
  add(address: string, reason: string): void {
    this.#log.add(address, reason, `refused a connection from ${address}: ${reason}`);
  }
}
