// What becomes of the lease behind a write's `ttl` once it has lost its keys.
import { describe, expect, test } from '@jest/globals';
import { startCluster } from '../../test/cluster.js';
import type { Kv } from '../protocol/api.js';
import { knownLevel } from '../store/commands.js';
import { KvClient } from '../client/kv-client.js';

const long = { ttl: 3_600 };

async function setUp(level: number) {
  const { clock, a } = await startCluster({ level });
  await clock.advance(500);
  const kv = new KvClient(a.backend, undefined, clock);
  await kv.put('k', '', long);
  const usedLeases = async () => [...new Set((await a.list('')).flatMap(({ lease }) => lease ?? []))];
  return { clock, a, kv, usedLeases };
}

describe.each([
  ['the server', knownLevel],
  ['the client, on a store that does not do it,', 1],
])('%s ends an emptied lease', (_, level) => {
  test('after a put, a compareAndSet, a delete, a transaction and a write that is refused (large)', async () => {
    const { clock, a, kv, usedLeases } = await setUp(level);
    const writes: ((kv: Kv, key: string) => Promise<unknown>)[] = [
      (kv, key) => kv.put(key, '', long),
      (kv, key) => kv.compareAndSet(key, '', 'new', long),
      (kv, key) => kv.delete(key, { prefix: true }),
      (kv, key) => kv.transaction({ then: [{ put: key, value: '' }] }),
      (kv, key) => kv.put(key, Buffer.alloc(2 << 20), long).catch(() => {}),
    ];
    for (const [i, write] of writes.entries()) {
      await kv.put(`key${i}`, '', long);
      await write(kv, `key${i}`);
    }
    await clock.advance(80_000);
    expect(new Set(await a.leases())).toEqual(new Set(await usedLeases()));
  });

  test('not within a minute, nor once it has a key again, nor if the program made it itself', async () => {
    const { clock, a, kv } = await setUp(level);
    const lease = (await kv.get('k'))!.lease!;
    const own = await kv.lease(long);
    await kv.put('own', '', { lease: own });
    await kv.delete('', { prefix: true });
    await clock.advance(59_000);
    await kv.put('moved', '', { lease });
    await clock.advance(30_000);
    expect(await a.get('moved')).toMatchObject({ lease });
    expect(await a.leases()).toEqual([lease, own.id]);
  });
});

test('a client revokes the oldest emptied leases early if there are many, and all when it closes', async () => {
  const { clock, a, kv, usedLeases } = await setUp(1);
  await Promise.all(Array.from({ length: 1_100 }, () => kv.put('k', '', long)));
  await clock.advance(10);
  expect(await a.leases()).toHaveLength(1 + 1_024);
  await clock.advanceUntil(kv.close());
  expect(await a.leases()).toEqual(await usedLeases());
});
