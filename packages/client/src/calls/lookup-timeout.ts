import type { EventLoopUtilization } from 'node:perf_hooks';
import type { CallOptions } from '@synod/transport/client';

const usualMs = 2_000;
const mostMs = 32_000;
/** Above this event loop utilization, a call may have timed out only because this process was too busy. */
const busy = 0.5;

export function wasBusySince(before: EventLoopUtilization): boolean {
  return performance.eventLoopUtilization(before).utilization > busy;
}

/**
 * The timeout for a lookup that many calls wait for. A hundred thousand calls that start, fail and retry can keep this
 * process from reading an answer in time, and would do so again at every retry. So the timeout doubles after a failure
 * during which the process was busy.
 */
export class LookupTimeout {
  #ms = usualMs;

  async within<T>(ask: (options: CallOptions) => Promise<T>): Promise<T> {
    const before = performance.eventLoopUtilization();
    try {
      const answer = await ask({ timeoutMs: this.#ms });
      this.#ms = usualMs;
      return answer;
    } catch (error) {
      this.#ms = wasBusySince(before) ? Math.min(2 * this.#ms, mostMs) : usualMs;
      throw error;
    }
  }
}
