import type { Audit, Caller } from '@synod/rpc/server';
import type { EventLog } from '../observation/event-log.js';

/** In each period, the first denials of each caller are logged one by one, and the rest as a count. */
const periodMs = 10_000;
const linesPerPeriod = 10;

/** Writes denials and admin calls to a server's events. */
export class AuditLog implements Audit {
  readonly #events: Pick<EventLog, 'add'>;
  /** The denials of this period by caller, so that one caller's flood cannot hide another's attempt. */
  readonly #denials = new Map<string, number>();
  #timer: NodeJS.Timeout | undefined;

  constructor(events: Pick<EventLog, 'add'>) {
    this.#events = events;
  }

  denied({ name: caller = '', address }: Caller, message: string): void {
    const count = (this.#denials.get(caller) ?? 0) + 1;
    this.#denials.set(caller, count);
    this.#timer ??= setTimeout(() => this.flush(), periodMs).unref();
    if (count <= linesPerPeriod) this.#events.add('warn', 'access-denied', message, { caller, address, count: '1' });
  }

  adminCall({ name: caller = '', address }: Caller, method: string, message: string): void {
    this.#events.add('info', 'admin-call', message, { caller, address, method });
  }

  /** Ends the period, and logs how many denials had no line of their own. */
  flush(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    for (const [caller, denials] of this.#denials) {
      if (denials <= linesPerPeriod) continue;
      const count = String(denials - linesPerPeriod);
      const who = caller === '' ? 'callers without a name' : JSON.stringify(caller);
      this.#events.add('warn', 'access-denied', `denied ${count} more requests of ${who}`, { caller, count });
    }
    this.#denials.clear();
  }
}
