import { randomBytes } from 'node:crypto';
import { openKv } from '@synod/kv';
import { remoteTls, tlsOptionsOf } from '@synod/transport/internal/client-tls';
import type { BenchPlan } from '../plan.js';
import { addressesFor, BenchServers } from './bench-servers.js';
import { clientStage } from './register-stage.js';
import type { Stage } from './stage.js';

/** Clients of key-value servers, which are started here unless the plan has `connect`. */
export async function kvStage(plan: BenchPlan, directory: string): Promise<Stage> {
  if (plan.connect) return onRunningStore(plan, plan.connect);
  const clients = new Map((await addressesFor(plan.servers)).map(({ id, address }) => [id, address]));
  const servers = await BenchServers.start({
    count: plan.servers,
    server: '@synod/kv-server',
    content: () => ({}),
    args: (id) => ['--client', clients.get(id)!],
    directory,
    isReady: ({ node }) => node.describe().then(() => true),
  });
  return clientsOf(plan, [...clients.values()], 'key/', servers).catch(async (error: unknown) => {
    await servers.stop();
    throw error;
  });
}

/** Uses keys that nobody else has, and deletes them at the end. */
async function onRunningStore(plan: BenchPlan, endpoints: readonly string[]): Promise<Stage> {
  const prefix = `synod-bench/${randomBytes(6).toString('hex')}/`;
  const deleteKeys = async (): Promise<void> => {
    const kv = await openKv({ endpoints, tls: tlsOptionsOf(remoteTls()) });
    await kv.delete(prefix, { prefix: true }).finally(() => kv.close());
  };
  const stage = await clientsOf(plan, endpoints, prefix).catch(async (error: unknown) => {
    await deleteKeys().catch(() => {});
    throw error;
  });
  return { ...stage, close: () => stage.close().then(deleteKeys) };
}

function clientsOf(
  plan: BenchPlan,
  endpoints: readonly string[],
  prefix: string,
  servers?: BenchServers,
): Promise<Stage> {
  const { readShare, valueBytes, seed, clients: step } = plan;
  const keys = Array.from({ length: plan.keys }, (_, i) => prefix + i);
  const task = { kind: 'kv', endpoints, keys, readShare, valueBytes, seed, step } as const;
  return clientStage(plan, (name, first) => ({ ...task, name, first }), servers);
}
