import { afterEach } from '@jest/globals';
import { startTestCluster } from '@synod/replica/testing';
import { KvClient } from '../src/client/kv-client.js';
import { KvNode, type KvNodeOptions } from '../src/node/kv-node.js';
import { commandCodec } from '../src/store/commands.js';

const cleanups: (() => Promise<void>)[] = [];
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
});

/** Three embedded servers in memory, each with its client. */
export async function startCluster(options: Partial<KvNodeOptions> = {}) {
  const defaults = { cluster: 'test', quotaBytes: 1 << 30, keepRevisions: Infinity };
  const machine = (id: string) => new KvNode({ ...defaults, id, ...options });
  const cluster = await startTestCluster({ machine, codec: commandCodec, quorumTimeoutMs: 60_000 });
  cleanups.push(() => cluster.stop());
  const [a, b, c] = cluster.ids.map((id) => {
    const node = cluster.machine(id);
    node.attach(cluster.replica(id));
    const backend = { call: node.call.bind(node), watch: node.watch.bind(node), close: async () => {} };
    const kv = new KvClient(backend, undefined);
    cleanups.push(() => kv.close());
    return Object.assign(kv, { id, node });
  });
  return { cluster, a: a!, b: b!, c: c! };
}

/** A promise that the test resolves. */
export function gate<T = void>() {
  let open!: (value: T) => void;
  return Object.assign(new Promise<T>((resolve) => (open = resolve)), { open });
}
