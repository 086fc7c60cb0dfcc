import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll } from '@jest/globals';
import { cleanup } from '@synod/rpc/testing';
import { openKv, type KvInstance, type RemoteOptions } from '../src/index.js';
import { startRelay, type Quirks } from './relay.js';

/** A store with a client port in a temporary directory. */
export async function startServedStore(options: { readonly quotaBytes?: number } = {}) {
  const dataDirectory = await mkdtemp(join(tmpdir(), 'synod-kv-'));
  const kv: KvInstance = await openKv({ dataDirectory, client: '127.0.0.1:0', ...options });
  const close = async (): Promise<void> => {
    await kv.close();
    await rm(dataDirectory, { recursive: true });
  };
  return { kv, dataDirectory, endpoint: kv.clientAddress!, close };
}

/** One store for all tests of a file, and clients that reach it through relays. */
export function relayedStore() {
  const opened = cleanup(afterEach);
  let store: Awaited<ReturnType<typeof startServedStore>>;
  beforeAll(async () => {
    store = await startServedStore();
  });
  afterAll(() => store.close());

  /** The client has one endpoint for each relay. */
  const connect = async (quirks: readonly Quirks[], options: Partial<RemoteOptions> = {}) => {
    const relays = await Promise.all(quirks.map(async (each) => opened(await startRelay(store.endpoint, each))));
    const endpoints = relays.map(({ endpoint }) => endpoint);
    const kv = opened(await openKv({ timeoutMs: 60_000, ...options, endpoints }));
    const callsOf = (method: string) => relays.flatMap(({ calls }) => calls).filter((call) => call.method === method);
    return { kv, direct: store.kv, endpoints, callsOf };
  };
  return { opened, connect };
}
