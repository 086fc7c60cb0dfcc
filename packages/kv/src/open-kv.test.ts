import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { freeAddresses } from '@synod/cluster';
import { openKv, type EmbeddedOptions, type RemoteOptions } from './index.js';

/** The same members, none of which a spread copies. */
const inherited = <T extends object>(members: T): T => Object.create(members) as T;

test('inherited options count when the store is opened and in its calls, and `tls: false` means no TLS', async () => {
  const dataDirectory = mkdtempSync(join(tmpdir(), 'synod-kv-'));
  const servers = [{ id: 'S1', address: (await freeAddresses(1))[0]! }];
  const place: EmbeddedOptions = { cluster: 'c', servers, id: 'S1', dataDirectory, client: '127.0.0.1:0' };
  const embedded = await openKv(inherited({ ...place, tls: false as const }));
  const port: RemoteOptions = { endpoints: embedded.clientAddress! };
  const remote = await openKv(inherited({ ...port, tls: false as const }));
  try {
    await remote.put('a', '1');
    const unequal = Object.assign(inherited({ op: '!=' as const }), { key: 'a', value: '2' });
    expect((await remote.transaction({ if: [unequal] })).succeeded).toBe(true);
    const aborted = inherited({ signal: AbortSignal.abort(), ttl: 5 });
    const calls = [remote.get('a', inherited({ signal: aborted.signal })), remote.put('b', '1', aborted)];
    const results = await Promise.allSettled([...calls, remote.lease(aborted), remote.elect('e', () => {}, aborted)]);
    expect(results).toMatchObject(Array(4).fill({ reason: { code: 'cancelled' } }));
  } finally {
    await remote.close();
    await embedded.close();
    rmSync(dataDirectory, { recursive: true });
  }
});

test('a test can replace a method of its store', async () => {
  await using kv = await openKv({ memory: true });
  // The type checker must take this assignment.
  kv.register = () => Promise.reject(new Error('the store is down'));
  await expect(kv.register('k', '')).rejects.toThrow('the store is down');
});
