import type { KvClock } from '../src/common/clock.js';
import { KvClient } from '../src/client/kv-client.js';
import { withJobs } from '../src/jobs/client-jobs.js';
import type { Backend, Method } from '../src/protocol/protocol.js';

/** What one or more clients have asked for and received. */
export class Traffic {
  calls: Method[] = [];
  watches = 0;
  openWatches = 0;
  messages = 0;
  /** In events, and in the answers to reads. */
  keys = 0;

  reset(): void {
    Object.assign(this, { calls: [], watches: 0, messages: 0, keys: 0 });
  }
}

export interface Interference {
  readonly around?: (method: Method, send: () => Promise<unknown>) => Promise<unknown>;
  /** Awaited before each message of a watch. If it throws, so does the watch. */
  readonly beforeEvents?: () => unknown;
}

/** A client whose traffic is counted, and can be held up. */
export function observedClient(backend: Backend, clock: KvClock, traffic: Traffic, interference: Interference = {}) {
  const { around = (_, send) => send(), beforeEvents } = interference;
  const call = (async (method, ...rest) => {
    traffic.calls.push(method);
    const response = (await around(method, () => backend.call(method, ...rest))) as { kvs?: unknown[] };
    traffic.keys += response.kvs?.length ?? 0;
    return response;
  }) as Backend['call'];
  const watch: Backend['watch'] = async function* (...given) {
    traffic.watches++;
    traffic.openWatches++;
    try {
      for await (const events of backend.watch(...given)) {
        await beforeEvents?.();
        traffic.messages++;
        traffic.keys += events.length;
        yield events;
      }
    } finally {
      traffic.openWatches--;
    }
  };
  return withJobs(new KvClient({ ...backend, call, watch }, undefined, clock));
}
