import { afterEach } from '@jest/globals';
import { TestClock } from '@synod/kernel/testing';
import { startTestCluster } from '@synod/replica/testing';
import { KvClient } from '../src/client/kv-client.js';
import { withJobs } from '../src/jobs/client-jobs.js';
import { KvNode, type KvNodeOptions } from '../src/node/kv-node.js';
import { commandCodec } from '../src/store/commands.js';

const cleanups: (() => Promise<void>)[] = [];
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
});

/**
 * Three embedded servers in memory, each with its client; `a` leads. Their clock stands still, so whatever needs an
 * election, a heartbeat, an expiry or a timeout goes through `clock.advance` or `clock.advanceUntil`. A follower's
 * watch needs a heartbeat to learn of another server's last write.
 */
export async function startCluster(options: Partial<KvNodeOptions> = {}) {
  const clock = new TestClock();
  const defaults = { clock, cluster: 'test', quotaBytes: 1 << 30, keepRevisions: Infinity };
  const machine = (id: string) => new KvNode({ ...defaults, id, ...options });
  const cluster = await clock.advanceUntil(
    startTestCluster({ machine, clock, codec: commandCodec, quorumTimeoutMs: 60_000 }),
  );
  cleanups.push(() => cluster.stop());
  const { id: leader } = await clock.advanceUntil(cluster.leader());
  const [a, b, c] = [leader, ...cluster.ids.filter((id) => id !== leader)].map((id) => {
    const node = cluster.machine(id);
    node.attach(cluster.replica(id));
    const backend = node.backend(async () => {});
    const kv = withJobs(new KvClient(backend, undefined, clock));
    cleanups.push(() => clock.advanceUntil(kv.close()));
    return Object.assign(kv, { id, node, backend });
  });
  return { clock, cluster, a: a!, b: b!, c: c! };
}

/** A promise that the test resolves. */
export function gate<T = void>() {
  let open!: (value: T) => void;
  return Object.assign(new Promise<T>((resolve) => (open = resolve)), { open });
}
