import { afterEach } from '@jest/globals';
import type { Holding, FullKv, LockOptions } from '../src/protocol/api.js';
import { startTestKv, type TestKv } from '../src/testing/index.js';
import { gate } from './cluster.js';

const stores: TestKv[] = [];
afterEach(async () => {
  for (const store of stores.splice(0)) await store.stop();
});

/** A store on the test clock, and two remote clients of it. */
export async function startStore(servers = 3) {
  const store = await startTestKv({ servers });
  stores.push(store);
  return { store, kv: store.client(), other: store.client() };
}

/** Asks for a lock whose task runs until `release`. */
export function contend(kv: FullKv, name: string, options: LockOptions = {}) {
  const [begun, done] = [gate<Holding>(), gate()];
  const contender = {
    isHolding: false,
    begun,
    release: () => {
      done.open();
      return ended;
    },
  };
  const task = async (held: Holding) => {
    contender.isHolding = true;
    begun.open(held);
    await done;
    contender.isHolding = false;
  };
  const ended = kv.lock(name, task, { ttl: 600, ...options });
  ended.catch(() => {});
  return contender;
}
