import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Client, credentials } from '@grpc/grpc-js';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { until } from '@synod/kernel/testing';
import { Connection } from '@synod/rpc/client';
import { freeAddresses } from '@synod/server/testing';
import { startCluster } from '../../test/cluster.js';
import { begin } from '../../test/port-call.js';
import type { EmbeddedKv } from '../protocol/api.js';
import { openKv } from '../open-kv.js';
import { pb } from '../protocol/protocol.js';
import { MemoryPort } from '../testing/memory-channel.js';

let kv: EmbeddedKv;
let connection: Connection;
let dataDirectory: string;
const queued = (name: string, count: number) => until(async () => (await kv.list(`${name}/`)).length === count);

beforeAll(async () => {
  dataDirectory = await mkdtemp(join(tmpdir(), 'synod-elections-'));
  const servers = [{ id: 'S1', address: (await freeAddresses(1))[0]! }];
  kv = await openKv({ cluster: 'test', servers, id: 'S1', dataDirectory, client: '127.0.0.1:0' });
  connection = new Connection(kv.clientAddress!, {});
});
afterAll(async () => {
  connection.close();
  await kv.close();
  await rm(dataDirectory, { recursive: true });
});

test('Lock and kv.lock exclude each other, and a cancelled waiter leaves the queue', async () => {
  const lock = (signal?: AbortSignal) =>
    connection.unary(pb.LockService.lock, { name: Buffer.from('l'), lease: 0n }, { signal, readOnly: false });
  const { key } = await lock();
  let isUnlocked = false;
  const second = kv.lock('l', async () => {
    expect(isUnlocked).toBe(true);
    const controller = new AbortController();
    const third = lock(controller.signal).catch(() => 'cancelled');
    await queued('l', 2);
    controller.abort();
    expect(await third).toBe('cancelled');
    await queued('l', 1);
  });
  await queued('l', 2);
  isUnlocked = true;
  await connection.unary(pb.LockService.unlock, { key }, { readOnly: false });
  await second;
});

test('an observer sees each value and each leader, and one that has resigned cannot proclaim', async () => {
  const { campaign, proclaim, resign, observe, leader: current } = pb.ElectionService;
  const name = Buffer.from('e');
  const run = (value: string) =>
    connection.unary(campaign, { name, lease: 0n, value: Buffer.from(value) }, { readOnly: false });
  await expect(connection.unary(current, { name }, { readOnly: false })).rejects.toThrow('election: no leader');
  const { leader } = await run('a');
  const client = new Client(kv.clientAddress!, credentials.createInsecure(), { 'grpc.enable_http_proxy': 0 });
  const stream = client.makeServerStreamRequest(observe.path, observe.requestSerialize, observe.responseDeserialize, {
    name,
  });
  const seen: string[] = [];
  stream.on('error', () => client.close()).on('data', ({ kv }: { kv: pb.KeyValue }) => seen.push(String(kv.value)));
  await once(stream, 'data');
  const next = run('c');
  await queued('e', 2);
  await connection.unary(proclaim, { leader, value: Buffer.from('b') }, { readOnly: false });
  await connection.unary(resign, { leader }, { readOnly: false });
  await next;
  await expect(connection.unary(proclaim, { leader, value: name }, { readOnly: false })).rejects.toThrow(
    'election: not leader',
  );
  await until(() => seen.length >= 3);
  expect(seen).toEqual(['a', 'b', 'c']);
});

test.each(['earlier', 'later'])(
  'a cancelled Lock never takes the lock from the %s call with its lease',
  async (which) => {
    const { clock, cluster, a, b } = await startCluster();
    await a.put('l/holder', '');
    await a.node.call('leaseGrant', { ID: 7n, TTL: 600n }, {});
    const calls = new Map<string, ReturnType<typeof begin>>();
    for (const { id, node } of which === 'earlier' ? [a, b] : [b, a]) {
      calls.set(id, begin(new MemoryPort(node), pb.LockService.lock, { name: Buffer.from('l'), lease: 7n }));
      await clock.advance(50);
    }
    cluster.partition([b.id]);
    await a.delete('l/holder');
    await clock.advance(50);
    expect(calls.get(a.id)!.replies).toMatchObject([{ key: Buffer.from('l/7') }]);
    calls.get(b.id)!.cancel();
    await clock.advance(50);
    cluster.heal();
    await clock.advance(1_000);
    expect(await a.get('l/7')).toBeDefined();
  },
);

test('a waiter whose lease ends gets an error instead of the lock', async () => {
  const { clock, a } = await startCluster();
  await a.put('l/holder', '');
  await a.node.call('leaseGrant', { ID: 7n, TTL: 2n }, {});
  const { replies } = begin(new MemoryPort(a.node), pb.LockService.lock, { name: Buffer.from('l'), lease: 7n });
  await clock.advance(3_000);
  expect(replies).toEqual(['mutex: session is expired']);
});

test('waiting calls are refused above their memory, until one leaves', async () => {
  const { clock, a } = await startCluster();
  const [port, name] = [new MemoryPort(a.node), Buffer.alloc(1 << 20, 'n')];
  const observers = Array.from({ length: 7 }, () => begin(port, pb.ElectionService.observe, { name }));
  const refused = [begin(port, pb.LockService.lock, { name }), begin(port, pb.ElectionService.campaign, { name })];
  await clock.advance(50);
  expect([...observers, ...refused].flatMap<unknown>(({ replies }) => replies)).toEqual(
    refused.map(() => 'etcdserver: too many requests'),
  );
  observers[0]!.cancel();
  await clock.advance(50);
  const { replies } = begin(port, pb.LockService.lock, { name });
  await clock.advance(50);
  expect(replies.map((reply) => typeof reply)).toEqual(['object']);
});
