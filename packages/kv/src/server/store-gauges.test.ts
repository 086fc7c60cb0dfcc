import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { freeAddresses } from '@synod/cluster';
import { temporaryDirectory } from '../../../kernel/test/temporary-directory.js';
import { openKv, type KvInstance } from '../index.js';
import { overheadBytes } from '../store/revisions.js';

let dataDirectory: string;
let admin: string;
let kv: KvInstance;

beforeEach(async () => {
  dataDirectory = temporaryDirectory();
  admin = (await freeAddresses(1))[0]!;
  kv = await openKv({ dataDirectory, admin, quotaBytes: 10_000 });
});

afterEach(() => kv.close());

/** The store's metrics, by their names without the prefix. */
async function scrape(): Promise<Record<string, number>> {
  const page = await fetch(`http://${admin}/metrics`);
  const lines = (await page.text()).matchAll(/^synod_kv_(\w+)\{server=".+"\} (\d+)$/gm);
  return Object.fromEntries([...lines].map(([, name, value]) => [name!, Number(value)]));
}

test('the metrics count a deleted key against the quota until it is compacted', async () => {
  const keyBytes = 2 + overheadBytes;
  const deletionBytes = 1 + overheadBytes;
  await kv.put('a', '1');
  await kv.put('b', '2');
  await kv.delete('b');
  const used = 2 * keyBytes + deletionBytes;
  expect(await scrape()).toMatchObject({ used_bytes: used, quota_bytes: 10_000, keys: 1, revision: 4 });
  await kv.compact(await kv.revision());
  expect(await scrape()).toMatchObject({ used_bytes: keyBytes, keys: 1 });
});

test('the metrics count leases and watchers until they end', async () => {
  const lease = await kv.lease({ ttl: 600 });
  const watches = [kv.watch('a'), kv.watch('a'), kv.watch('a', { prefix: true })];
  await kv.put('a', '1');
  for (const watch of watches) await watch.next();
  expect(await scrape()).toMatchObject({ leases: 1, watchers: 3 });
  await lease.revoke();
  for (const watch of watches) await watch.return!();
  expect(await scrape()).toMatchObject({ leases: 0, watchers: 0 });
});
