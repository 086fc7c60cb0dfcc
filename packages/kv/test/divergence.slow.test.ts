// A server of the store whose state has gone wrong, on real servers.
import { join } from 'node:path';
import { afterEach, expect, test } from '@jest/globals';
import { freeAddresses } from '@synod/cluster';
import { cleanup } from '@synod/rpc/testing';
import { temporaryDirectory } from '../../kernel/test/temporary-directory.js';
import { commands } from './commands.js';
import { writeOwnBackup } from '../src/server/own-backup.js';
import { KvClient } from '../src/client/kv-client.js';
import { openKv } from '../src/index.js';
import type { NodeOptions } from '../src/server/node-options.js';
import { startNode } from '../src/server/start-node.js';
import { KvMachine } from '../src/store/kv-machine.js';
import type { Command } from '../src/store/commands.js';

const opened = cleanup(afterEach);

async function startServers(options: Partial<NodeOptions> = {}) {
  const folder = temporaryDirectory();
  const servers = (await freeAddresses(3)).map((address, place) => ({ id: `S${place + 1}`, address }));
  const start = async ({ id }: { id: string }) => {
    const place = { cluster: 'test', servers, id, dataDirectory: join(folder, id), client: '127.0.0.1:0' };
    const { node, clientAddress, stop } = await startNode({ ...place, ...options });
    const kv = opened(new KvClient(node.backend(stop), undefined));
    return { node, kv, address: clientAddress! };
  };
  const [right, , wrong] = await Promise.all(servers.map(start));
  await wrong!.kv.put('stock', '100');
  /** The next put stores another value on one server. Resolves with its verdict. */
  const spoil = async (): Promise<void> => {
    const { machine, replica } = wrong!.node;
    const apply = machine.apply.bind(machine);
    machine.apply = (command, at) => apply(command.type === 'put' ? commands.put('stock', '71') : command, at);
    const found = new Promise((resolve) => replica.once('divergence', resolve));
    await right!.kv.put('stock', '70');
    await found;
  };
  const probe = async (path: string): Promise<number> => (await fetch(`http://${wrong!.address}${path}`)).status;
  return { folder, right: right!, wrong: wrong!, spoil, probe };
}

test('a server with one wrong value refuses its own clients, and sends remote ones to another server', async () => {
  const { folder, right, wrong, spoil, probe } = await startServers();
  const remote = opened(await openKv({ endpoints: [wrong.address, right.address] }));
  const from = (await remote.revision()) + 2;
  const ownEvent = wrong.kv.watch('other')[Symbol.asyncIterator]().next();
  const ownEnd = expect(ownEvent).rejects.toMatchObject({ code: 'diverged' });
  const remoteEvent = remote.watch('other', { fromRevision: from })[Symbol.asyncIterator]().next();
  expect(await probe('/readyz/data_corruption')).toBe(200);
  await spoil();

  await ownEnd;
  const refusal = { code: 'diverged', definite: true, message: expect.stringContaining('S3 has diverged') };
  await expect(wrong.kv.get('stock', { stale: true })).rejects.toMatchObject(refusal);
  await expect(wrong.kv.put('stock', '0')).rejects.toMatchObject(refusal);
  await expect(writeOwnBackup(wrong.node, join(folder, 'own'), {})).rejects.toMatchObject(refusal);
  expect(await Promise.all(['/readyz/data_corruption', '/readyz', '/livez'].map(probe))).toEqual([503, 503, 200]);
  const { errors } = await wrong.node.call('status', {}, {});
  expect(errors).toContainEqual(refusal.message);

  expect(String((await remote.get('stock', { stale: true }))!.value)).toBe('70');
  await remote.put('other', 'seen');
  expect((await remoteEvent).done).toBe(false);
  const stuck = opened(await openKv({ endpoints: wrong.address, timeoutMs: 1_000 }));
  await expect(stuck.get('stock', { stale: true })).rejects.toThrow('has diverged');
  await expect(stuck.backup(join(folder, 'remote'))).rejects.toThrow('has diverged');
  expect(right.node.replica.status().divergence).toBeUndefined();
}, 30_000);

test("with `onDivergence: 'warn'`, it serves its wrong value, and still fails the probe for corruption", async () => {
  const { wrong, spoil, probe } = await startServers({ onDivergence: 'warn' });
  await spoil();
  expect(String((await wrong.kv.get('stock'))!.value)).toBe('71');
  expect(await probe('/readyz/data_corruption')).toBe(503);
}, 30_000);

function machineAfter(...history: Command[]): KvMachine {
  const machine = new KvMachine();
  history.forEach((command, place) => machine.apply(command, { index: place + 1 }));
  return machine;
}

test('the digest tells apart stores that differ in a key, a value, a revision, a lease or their compaction', () => {
  const { put, grant, compact } = commands;
  const long = 'x'.repeat(200);
  const histories = [
    [put('a', '1'), put('b', '2')],
    [put('a', '1'), put('c', '2')],
    [put('a', '2'), put('b', '1')],
    [put('b', '2'), put('a', '1')],
    [put('a', '1'), put('b', `${long}1`)],
    [put('a', '1'), put('b', `${long}2`)],
    [put('a', '1'), put('b', '2'), compact(2)],
    [grant(7n), put('a', '1'), put('b', '2')],
    [grant(7n), put('a', '1', 7n), put('b', '2')],
  ];
  expect(new Set(histories.map((history) => machineAfter(...history).digest())).size).toBe(histories.length);
});

test('a restored store has the digest of its source, which servers of later releases must compute too', async () => {
  const { put, grant, compact, delete: remove } = commands;
  const writes = [grant(7n), put('a', '1'), put('a', '2', 7n), put('b', 'x'.repeat(200)), put('c', '3'), remove('c')];
  const source = machineAfter(...writes, compact(4));
  const copy = new KvMachine();
  await copy.restore(source.snapshot());
  expect([source.digest(), copy.digest()]).toEqual(['6 4 1 1389883626', '6 4 1 1389883626']);
});
