// Release df7de959 takes only 1 MiB from its own clients, but must carry the larger values of today's servers.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { freeAddresses } from '@synod/cluster';
import { until } from '@synod/kernel/testing';
import { load } from '../../tools/compatibility/cluster.mjs';
import { repository } from '../../tools/build/shipped.mjs';
import { buildRelease } from './build.mjs';

test('a server of df7de959 accepts, proposes, fetches and replays a value of 1.4 MiB', async () => {
  const old = buildRelease('df7de959');
  const directory = mkdtempSync(join(tmpdir(), 'synod-large-'));
  const servers = (await freeAddresses(3)).map((address, i) => ({ id: `S${i + 1}`, address }));
  const open = async (/** @type {string} */ id) => {
    const { openKv } = await load(id === 'S3' ? old : repository, 'kv');
    return openKv({ cluster: 'kv', servers, id, dataDirectory: join(directory, id), timeoutMs: 60_000 });
  };
  const stores = [await open('S1'), await open('S2'), await open('S3')];
  const value = 'v'.repeat(1_468_000);
  try {
    await until(() => {
      for (const { replica } of stores.slice(0, 2)) replica.handOver('S3');
      return stores[0].replica.status().leader === 'S3';
    });
    await stores[0].put('proposed', value);
    await stores[2].close();
    await stores[0].put('fetched', value);
    stores[2] = await open('S3');
    await stores[1].close();
    await stores[0].put('accepted', value);
    for (const key of ['proposed', 'fetched', 'accepted'])
      expect(String((await stores[2].get(key)).value) === value).toBe(true);
  } finally {
    await Promise.all(stores.map((kv) => kv.close()));
    rmSync(directory, { recursive: true });
  }
}, 900_000);
