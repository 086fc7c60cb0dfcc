// Locks on servers that offer `lockJoin` and `lockLeave`, and the way back to etcd's requests.
import { afterEach, expect, jest, test } from '@jest/globals';
import { SynodError } from '@synod/kernel';
import { realTime } from '@synod/kernel/internal/real-time';
import type { Rights } from '@synod/rpc/server';
import { startCluster } from '../../../test/cluster.js';
import { contend, startStore } from '../../../test/store.js';
import type { KvNode, KvNodeOptions } from '../../node/kv-node.js';
import { openKv } from '../../open-kv.js';
import type { Backend } from '../../protocol/protocol.js';
import { serveRequest, type Port } from '../../server/serve-request.js';
import { ClientProcess } from '../../testing/client-process.js';
import { memoryClient, MemoryPort } from '../../testing/memory-channel.js';
import { KvClient, partsOf } from '../kv-client.js';

afterEach(() => void jest.restoreAllMocks());

const random = () => 0;

/** Its servers have had the time to agree on their level. */
async function startSettled(options: Partial<KvNodeOptions> = {}) {
  const started = await startCluster(options);
  await started.clock.advance(1_000);
  return started;
}

function commandsOf({ machine }: KvNode): () => string[] {
  const apply = jest.spyOn(machine, 'apply');
  return () => apply.mock.calls.map(([{ type }]) => type);
}

test("a lock that began with one command ends with etcd's requests at an endpoint that has no others", async () => {
  const { clock, cluster, a, b } = await startSettled();
  const ports = [new MemoryPort(b.node), new MemoryPort(a.node, false)];
  const finders = ports.map((port) => () => port);
  const kv = memoryClient(new ClientProcess(clock, random), finders, { random });
  await kv.lock('x', () => {});
  const applied = commandsOf(a.node);
  const holder = contend(kv, 'x');
  await holder.begun;
  cluster.crash(b.id);
  await clock.advanceUntil(holder.release());
  expect(applied()).toEqual(expect.arrayContaining(['lockJoin', 'leaseRevoke']));
  expect(applied()).not.toContain('lockLeave');
  expect(await a.list('x/')).toEqual([]);
});

test('a server that does not know yet that all members have the commands refuses them, and the lock works', async () => {
  const { clock, a } = await startSettled({ level: 4 });
  const kv = new KvClient({ ...a.backend, hasLockCalls: () => true }, undefined, clock);
  const applied = commandsOf(a.node);
  expect(await kv.lock('x', () => 'done')).toBe('done');
  expect(applied()).toEqual(['leaseGrant', 'txn', 'leaseRevoke', 'deleteRange']);
});

test.each([100_000, 1_200_000])('a lock can have a value of %i bytes', async (length) => {
  const { kv } = await startStore(1);
  const value = 'v'.repeat(length);
  await kv.lock('x', () => {});
  expect(await kv.lock('x', async () => (await kv.holder('x'))?.value.length, { value })).toBe(length);
});

test('a value that the log cannot hold is refused, and leaves no lease', async () => {
  const { a } = await startSettled();
  const locked = a.lock('x', () => {}, { value: 'v'.repeat(2_000_000) });
  await expect(locked).rejects.toThrow('request is too large');
  expect(await a.leases()).toEqual([]);
});

test('a late copy of a release ends no later lock of that name, and grants no lease', async () => {
  const { store, kv, other } = await startStore(1);
  await kv.lock('x', () => {}, { ttl: 600 });
  const first = contend(kv, 'x');
  await first.begun;
  kv.faults.repeat(1_000);
  await first.release();
  kv.faults.heal();
  const { guard } = await contend(kv, 'x').begun;
  await store.advance(1_100);
  expect((await other.transaction({ if: [guard] })).succeeded).toBe(true);
  expect(await other.leases()).toHaveLength(1);
});

test('a spare lease that a join has renewed outlasts its holder, however late the answer comes', async () => {
  const { store, kv, other } = await startStore(1);
  for (let i = 0; i < 2; i++) await kv.lock('x', () => {}, { ttl: 10 });
  await store.advance(4_000);
  kv.faults.delay(1_200);
  const { signal } = await store.advanceUntil(contend(kv, 'x', { ttl: 10 }).begun);
  kv.faults.cut();
  await store.advance(9_000 - 2 * 1_200 + 10);
  expect([signal.aborted, await other.list('x/')]).toEqual([true, [expect.anything()]]);
});

test('a full store releases a lock, and refuses the next', async () => {
  const { a } = await startSettled({ quotaBytes: 20_000 });
  await a.lock('x', () => {}, { ttl: 600 });
  const holder = contend(a, 'x');
  await holder.begun;
  jest.spyOn(a.node, 'quotaBytes', 'get').mockReturnValue(1);
  await holder.release();
  expect([await a.list('x/'), await a.leases()]).toEqual([[], []]);
  await expect(a.lock('x', () => {})).rejects.toMatchObject({ code: 'resource_exhausted' });
});

/** A client that may write below `own/`, and also read below `shared/`. */
async function startRestricted() {
  const { clock, a } = await startSettled();
  const rights: Rights = {
    allows: (right, subject) => subject.startsWith('own/') || (right === 'read' && subject.startsWith('shared/')),
    demand(right, subject) {
      if (!this.allows(right, subject)) throw new SynodError('permission_denied', subject);
    },
  };
  const caller = { rights, reserve: async () => () => {} };
  const port = { node: a.node, turns: { backlog: { hasRoomFor: () => true, defer() {} } } } as unknown as Port;
  const call: Backend['call'] = (method, request) =>
    new Promise((resolve, reject) => void serveRequest(port, caller, method, request, resolve).catch(reject));
  return { a, kv: new KvClient({ ...a.backend, call }, undefined, clock) };
}

test('a lock needs the right to write below its name, and a refused one leaves no lease', async () => {
  const { a, kv } = await startRestricted();
  await expect(kv.lock('shared/x', () => {})).rejects.toMatchObject({ code: 'permission_denied' });
  expect(await a.leases()).toEqual([]);
  const applied = commandsOf(a.node);
  await kv.lock('own/x', () => {});
  expect(applied()).toEqual(['leaseGrant', 'lockJoin', 'lockLeave']);
});

test('both commands need the right for the other keys of their lease', async () => {
  const { a, kv } = await startRestricted();
  await a.put('secret', '', { ttl: 600 });
  const lease = (await a.get('secret'))!.lease!;
  const { backend } = partsOf(kv).context;
  const joined = backend.call('lockJoin', { name: 'own/x', lease, renews: false, value: Buffer.of() }, {});
  await expect(joined).rejects.toMatchObject({ code: 'permission_denied' });
  const left = backend.call('lockLeave', { name: 'own/x', lease, spare: 0n, spareTtl: 0 }, {});
  await expect(left).rejects.toMatchObject({ code: 'permission_denied' });
  expect((await a.list('')).map(({ key }) => key)).toEqual(['secret']);
});

test('short locks make no AbortSignal, and far fewer timers than there are locks', async () => {
  const kv = await openKv({ memory: true });
  try {
    const lockAll = () => Promise.all(Array.from({ length: 200 }, (_, i) => kv.lock(`name ${i}`, () => {})));
    const signals = jest.spyOn(AbortController.prototype, 'signal', 'get');
    const countSignals = () => new Set(signals.mock.contexts).size;
    await lockAll();
    const signalsBefore = countSignals();
    const timers = jest.spyOn(realTime, 'setTimeout');
    await lockAll();
    expect(countSignals()).toBe(signalsBefore);
    expect(timers.mock.calls.length).toBeLessThan(50);
  } finally {
    await kv.close();
  }
});

test.each([
  ['is refused', 'x'],
  ['has run its task', 'y'],
])('a lock that %s has left its queue when it ends, also if its first release fails', async (_, name) => {
  const { clock, a, b } = await startSettled();
  const holder = contend(a, 'x');
  await holder.begun;
  const before = await a.list('');
  const { backend } = partsOf(b).context;
  const call = backend.call.bind(backend);
  const failures = [new SynodError('unavailable', 'the server was removed')];
  jest.spyOn(backend, 'call').mockImplementation((method, ...rest) => {
    const failure = method === 'lockLeave' && failures.shift();
    return failure ? Promise.reject(failure) : call(method, ...rest);
  });
  await clock.advanceUntil(Promise.allSettled([b.lock(name, () => {}, { timeoutMs: 0 })]));
  expect(failures).toEqual([]);
  expect(await a.list('')).toEqual(before);
  await holder.release();
});
