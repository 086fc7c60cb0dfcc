// Follows docs/operating/running.md#changing-the-configuration for a key-value store.
import { join } from 'node:path';
import { afterEach, expect, test } from '@jest/globals';
import { freeAddresses } from '@synod/cluster';
import { openKv, type Kv } from '@synod/kv';
import { cleanup } from '@synod/rpc/testing';
import { temporaryDirectory } from '../../../../../packages/kernel/test/temporary-directory.js';
import { runMain } from '../../../test/run-main.js';

const opened = cleanup(afterEach);
const logger = { debug() {}, info() {}, warn() {}, error() {} };

test('`cluster replace` records the new address of an initial member, before and after a change of members', async () => {
  const folder = temporaryDirectory();
  const unused = await freeAddresses(5);
  const servers = ['S1', 'S2', 'S3'].map((id) => ({ id, address: unused.pop()! }));
  const open = async (id: string) =>
    opened(await openKv({ cluster: 'moving', servers, id, dataDirectory: join(folder, id), logger }));
  const stores: Kv[] = await Promise.all(servers.map(({ id }) => open(id)));
  for (const store of stores) await store.revision();
  const connect = ['--connect', servers[2]!.address];

  for (const place of [1, 0]) {
    const { id } = servers[place]!;
    const address = unused.pop()!;
    servers[place] = { id, address };
    await stores[place]!.close();
    stores[place] = await open(id);
    expect(await runMain('cluster', 'replace', id, address, ...connect)).toMatchObject({ code: 0 });
    await stores[place].put('moved', id);
    await stores[2]!.revision();
    const { stdout } = await runMain('cluster', 'list', '--json', ...connect);
    expect(JSON.parse(stdout)).toMatchObject({ members: servers });
  }
});
