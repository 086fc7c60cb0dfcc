import { KvClient, partsOf } from '../src/client/kv-client.js';
import { withJobs } from '../src/jobs/client-jobs.js';
import type { Backend } from '../src/protocol/protocol.js';
import { startStore } from './store.js';

/** A store on the test clock. Each worker is a process with its own faults, that keeps its warnings and counts its requests. */
export async function startWorkers() {
  const { store, kv: observer } = await startStore(1);
  function worker() {
    const client = store.client();
    const { backend, clock } = partsOf(client).context;
    const warnings: string[] = [];
    const requests: string[] = [];
    const counting: Backend = {
      ...backend,
      call: (method, ...rest) => (requests.push(method), backend.call(method, ...rest)),
      watch: (...args) => (requests.push('watch'), backend.watch(...args)),
    };
    const reporter = { explain: String, warn: (message: string, kind = '') => warnings.push(`${kind}: ${message}`) };
    const kv = withJobs(new KvClient(counting, undefined, clock, undefined, reporter));
    return { kv, faults: client.faults, warnings, requests };
  }
  /** Stalls a worker for so long, as a synchronous call does. */
  async function block({ faults }: ReturnType<typeof worker>, ms: number) {
    faults.stall();
    await store.advance(ms);
    faults.heal();
  }
  /** Four workers whose task blocks its own process for five seconds. Returns what each has started, and how often the task has. */
  function blockingWorkers<T>(start: (kv: KvClient, task: () => Promise<void>) => T) {
    const count = { starts: 0 };
    const started = Array.from({ length: 4 }, () => {
      const { kv, faults } = worker();
      const { clock } = partsOf(observer).context;
      return start(kv, async () => {
        count.starts++;
        faults.stall();
        await new Promise<void>((resolve) => clock.at(clock.now() + 5_000, resolve));
        faults.heal();
      });
    });
    return { started, count };
  }
  return { store, observer, worker, block, blockingWorkers };
}

/** A store, and a worker whose backend the test changes. */
export async function startWith(change: (backend: Backend) => Partial<Backend>) {
  const { store, observer } = await startWorkers();
  const { backend, clock } = partsOf(store.client()).context;
  const kv = withJobs(new KvClient({ ...backend, ...change(backend) }, undefined, clock));
  await store.advance(5_000);
  return { store, observer, kv };
}

/** Resolves to the result or the error, so that a rejection is handled from the start. */
export function settled<T>(call: Promise<T>): Promise<unknown> {
  return call.catch((error: unknown) => error);
}

export const never = () => new Promise<never>(() => {});
