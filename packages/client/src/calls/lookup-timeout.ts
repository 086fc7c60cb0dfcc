import type { CallOptions } from '@synod/transport/client';

const usualMs = 2_000;
const mostMs = 32_000;
/** Of the time of a question this process was at work for so much: it may have heard the answer too late. */
const busy = 0.5;

/**
 * How long the servers may take to tell what many calls wait for. A hundred thousand that begin, fail and begin again keep this
 * process from reading an answer that is there; the next one would come too late again, for ever. So after such a time the next
 * one is twice as long.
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
      const { utilization } = performance.eventLoopUtilization(before);
      this.#ms = utilization > busy ? Math.min(2 * this.#ms, mostMs) : usualMs;
      throw error;
    }
  }
}
