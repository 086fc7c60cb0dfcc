import assert from 'node:assert/strict';
import { afterEach, describe, expect, jest, test } from '@jest/globals';
import { SynodError } from '@synod/kernel';
import { withFields } from '@synod/kernel/internal/error-fields';
import { TestClock } from '@synod/kernel/testing';
import { connectionErrors } from '@synod/rpc/internal/error-fields';
import { seededRandom } from '@synod/simulator';
import { startTestCluster } from '@synod/replica/testing';
import { gate, startCluster } from '../../test/cluster.js';
import { keysOf, putOf, rangeOf, txnOf } from '../protocol/requests.js';
import { defineJob } from '../define-job.js';
import { isTransient } from '../protocol/errors.js';
import { Importer, importInto } from './import.js';
import { KvNode, type KvNodeOptions } from '../node/kv-node.js';
import { defaults } from '../protocol/options.js';
import { pb, type Backend } from '../protocol/protocol.js';
import { commandCodec } from '../store/commands.js';
import { KvMachine } from '../store/kv-machine.js';
import { needsLeader } from '../client/remote/grpc-transport.js';
import { MemoryPort } from '../testing/memory-channel.js';

const everything = rangeOf({ key: Buffer.of(0), rangeEnd: Buffer.of(0) });
type Send = () => Promise<unknown>;

let stop: () => Promise<void>;
afterEach(() => stop());

/** A source whose time stands still, with keys of all kinds, and an empty cluster that takes many snapshots. */
async function setUp(options: (id: string) => Partial<KvNodeOptions> = () => ({})) {
  const { a: source, clock: sourceClock } = await startCluster();
  await source.node.call('leaseGrant', { ID: -7n, TTL: 600n }, {});
  const keyOf = (i: number) => Buffer.of(((i % 60) * 37) % 256, 0xff);
  await Promise.all(Array.from({ length: 90 }, (_, i) => source.put(keyOf(i), Buffer.of(i, 0x80))));
  await source.node.call('put', { ...putOf('leased', '', undefined), lease: -7n }, {});
  await source.delete(keyOf(1));
  const clock = new TestClock();
  const machine = (id: string) => new KvNode({ ...defaults, cluster: 'new', id, clock, ...options(id) });
  const cluster = await clock.advanceUntil(startTestCluster({ machine, clock, codec: commandCodec, snapshotEvery: 3 }));
  stop = () => cluster.stop();
  const attach = (id: string) => cluster.machine(id).attach(cluster.replica(id));
  cluster.ids.forEach(attach);
  await clock.advance(1_000);
  let turn = 0;
  const call: Backend['call'] = (method, request) =>
    clock.advanceUntil(cluster.machine(cluster.ids[turn++ % 3]!).call(method, request, { timeoutMs: 20_000 }));
  /** `carry` stands between the importer and the cluster. */
  const run = (carry = (_: pb.ImportRequest, send: Send) => send()) => {
    const target = {
      call: (_: string, request: pb.ImportRequest) => carry(request, () => call('import', request, {})),
    };
    return new Importer(source.node, target as unknown as Backend, () => {}).run();
  };
  const assertClosed = async () => {
    for (let i = 0; i < 3; i++) await assert.rejects(call('range', everything, {}), /import is unfinished/);
  };
  const assertCopied = async () => {
    const { kvs, header } = await source.node.call('range', everything, {});
    for (let i = 0; i < 3; i++) {
      const copy = await call('range', everything, {});
      assert.deepEqual([copy.kvs, copy.header!.revision], [kvs, header!.revision + 1n]);
    }
  };
  const restart = (id: string) => clock.advanceUntil(cluster.restart(id)).then(() => attach(id));
  return { source, sourceClock, clock, cluster, call, run, restart, assertClosed, assertCopied };
}

async function importThroughFaults(seed: number) {
  const random = seededRandom(seed);
  const { clock, cluster, run, restart, assertClosed, assertCopied } = await setUp();
  const anyServer = () => cluster.ids[Math.floor(random() * 3)]!;
  const killedAt = 1 + Math.floor(random() * 8);
  let calls = 0;
  const sent: pb.ImportRequest[] = [];
  const carry = async (request: pb.ImportRequest, send: Send): Promise<void> => {
    if (calls++ === killedAt) throw new Error('killed');
    sent.push(request);
    // This step, and an earlier one that was delayed, are in flight when servers crash.
    for (const each of [request, sent[Math.floor(random() * sent.length)]!]) {
      if (each.step > 0)
        cluster
          .machine(anyServer())
          .call('import', each, {})
          .catch(() => {});
    }
    if (random() < 0.5) await clock.advance(random() * 5);
    const crashed = random() < 0.3 ? cluster.ids : [anyServer()];
    for (const id of crashed) cluster.crash(id);
    for (const id of crashed) await restart(id);
    await send().catch((error: Error) => (isTransient(error) ? send() : Promise.reject(error)));
    if (!request.totals) await assertClosed();
  };
  await assert.rejects(run(carry), /killed/);
  await run(carry);
  for (const id of cluster.ids) await restart(id);
  await assertCopied();
}

test('a killed import runs again through crashes and repeats, and nothing is served before its end', () =>
  importThroughFaults(0));

test.each(Array.from({ length: 40 }, (_, i) => i + 1))('an import survives the faults of seed %i (large)', (seed) =>
  importThroughFaults(seed),
);

test('a snapshot after any step gives a machine that goes on alike', async () => {
  const { cluster, run } = await setUp();
  const machine = new KvMachine();
  await run(async (request, send) => {
    expect(machine.range(everything)).toMatchObject({ count: 0n });
    for (const index of [1, 2]) {
      expect(machine.apply({ type: 'import', request, quotaBytes: 1 << 20 }, { index })).toHaveProperty('header');
      await machine.restore(machine.snapshot());
    }
    await send();
  });
  const { machine: other } = cluster.machine('S3');
  expect([machine.range(everything), machine.bytes]).toEqual([other.range(everything), other.bytes]);
});

test('an unfinished import refuses every call, and its leases get their whole TTL afterwards', async () => {
  const { source, clock, cluster, call, run } = await setUp();
  await source.put('short', '', { ttl: 5 });
  await run(async ({ totals }, send) => {
    if (!totals) return send();
    await clock.advance(10_000);
    const calls = {
      put: putOf('a', '', undefined),
      txn: txnOf({}),
      leaseLeases: {},
      leaseKeepAlive: { ID: -7n },
      leaseTimeToLive: { ID: -7n },
    };
    for (const [method, request] of Object.entries(calls)) {
      await expect(call(method as never, request as never, {})).rejects.toThrow('import is unfinished');
    }
    const replies: object[] = [];
    new MemoryPort(cluster.machine('S1')).accept(pb.WatchService.watch.path, needsLeader, (end) => replies.push(end));
    expect(replies).toMatchObject([{ details: 'etcdserver: an import is unfinished' }]);
    return send();
  });
  for (const [ms, count] of [
    [4_000, 1n],
    [2_000, 0n],
  ] as const) {
    await clock.advance(ms);
    expect(await call('range', rangeOf(keysOf('short')), {})).toMatchObject({ count });
  }
});

describe('the leases of imported records', () => {
  const record = 'run-once/ended/mail/monday';

  async function setUpWithRecord() {
    const setting = await setUp();
    const { source, sourceClock, cluster } = setting;
    await sourceClock.advance(1_000);
    await sourceClock.advanceUntil(defineJob(source, 'mail', () => 'sent').run('monday'));
    const { lease } = (await source.get(record))!;
    const isBound = () => cluster.ids.some((id) => cluster.machine(id).machine.state.leases.get(lease!)?.isBound);
    /** Puts `submit` in place of each server's own, for the command `bind`. */
    const interceptBinds = (submit: (send: Send) => Promise<unknown>) =>
      cluster.replicas.map((replica) => {
        const original = replica.submit.bind(replica);
        return jest.spyOn(replica, 'submit').mockImplementation((command, options) => {
          const send = () => original(command, options);
          return command.type === 'bind' ? (submit(send) as ReturnType<typeof send>) : send();
        });
      });
    return { ...setting, isBound, interceptBinds };
  }

  test('end with their keys, and other leases do not', async () => {
    const { run, call, clock } = await setUpWithRecord();
    await run();
    await call('txn', txnOf({ then: [{ delete: record }, { delete: 'leased' }] }), {});
    await clock.advance(90_000);
    const { leases } = await call('leaseLeases', {}, {});
    expect(leases).toEqual([{ ID: -7n }]);
  });

  test('do not fail the import if they cannot be bound, and a repeat of its last step binds them', async () => {
    const { run, interceptBinds, isBound } = await setUpWithRecord();
    const spies = interceptBinds(() => Promise.reject(new SynodError('unavailable', 'no leader')));
    await run(async ({ totals }, send) => {
      if (!totals) return send();
      await send();
      expect(isBound()).toBe(false);
      for (const spy of spies) spy.mockRestore();
      return send();
    });
    expect(isBound()).toBe(true);
  });

  test('are bound after the answer to the import if that takes long', async () => {
    const { run, clock, interceptBinds, isBound } = await setUpWithRecord();
    const mayBind = gate();
    interceptBinds((send) => mayBind.then(send));
    await run();
    mayBind.open();
    await clock.advance(100);
    expect(isBound()).toBe(true);
  });
});

test("a watch resumes after the source's revision, and an earlier one is compacted", async () => {
  const { clock, cluster, call, run } = await setUp();
  const watch = (from: number) => {
    const request = pb.WatchCreateRequest.create({ ...keysOf('a'), startRevision: BigInt(from) });
    return clock.advanceUntil(cluster.machine('S1').watch(request, new AbortController().signal).next());
  };
  const { sourceRevision, revision } = await run();
  await call('put', putOf('a', '', undefined), {});
  expect((await watch(sourceRevision + 1)).value).toMatchObject([{ kv: { modRevision: BigInt(revision + 1) } }]);
  await expect(watch(sourceRevision)).rejects.toThrow('compacted');
});

test('a write to the source after the last page fails the import', async () => {
  const { source, run, assertClosed } = await setUp();
  await expect(run(({ check }, send) => (check ? source.put('a', '').then(send) : send()))).rejects.toThrow('moved');
  await assertClosed();
});

test.each([
  ['before its lease is read', 0, false],
  ['after its lease is copied', 1, false],
  ['before a compaction', 2, true],
])('a key that expires %s is left out, and the revision exceeds the last one', async (_, step, compacts) => {
  const { source, sourceClock, call } = await setUp();
  await source.put('brief', '', { ttl: 2 });
  let calls = 0;
  const delayed: Backend['call'] = async (...given) => {
    if (calls++ === step) {
      await sourceClock.advance(4_000);
      if (compacts) await source.compact(await source.revision());
    }
    return call(...given);
  };
  const advice: string[] = [];
  const imported = await importInto({ call: delayed }, source.node, {
    progress() {},
    advice: (text) => advice.push(text),
  });
  const original = await source.node.call('range', everything, {});
  const copy = await call('range', everything, {});
  assert.deepEqual(copy.kvs, original.kvs);
  expect(imported).toMatchObject({ keys: copy.kvs.length, leases: 1, revision: Number(copy.header!.revision) });
  expect(imported.revision).toBeGreaterThan(original.header!.revision);
  expect(advice).toHaveLength(compacts ? 1 : 0);
});

test('a key is not taken for expired because the source has not listed its lease', async () => {
  const { source, call, assertClosed } = await setUp();
  const behind: Backend['call'] = async (method, ...rest) => {
    const response = await source.node.call(method, ...rest);
    return method === 'leaseLeases' ? { ...response, leases: [] } : response;
  };
  await expect(new Importer({ call: behind }, { call }, () => {}).run()).rejects.toThrow('has not listed');
  await assertClosed();
});

test('the steps of two imports do not mix', async () => {
  const { call, run } = await setUp();
  const interrupted = run(async ({ step }, send) => {
    if (step === 1) await call('import', pb.ImportRequest.create({ id: 1n }), {});
    return send();
  });
  await expect(interrupted).rejects.toThrow('another import');
});

test.each<[string, (request: pb.ImportRequest) => unknown]>([
  ['a changed version', (request) => (request.kvs = request.kvs.map((kv) => ({ ...kv, version: 9n })))],
  ['a lost key', (request) => (request.kvs = request.kvs.slice(1))],
  ['a lost lease', (request) => (request.leases = [])],
  ['unverified keys', (request) => (request.check = undefined)],
  ['a revision before its keys', ({ totals }) => totals && (totals.revision = 2n)],
])('a copy with %s is never served', async (_, damage) => {
  const { run, assertClosed } = await setUp();
  await expect(run((request, send) => Promise.resolve(damage(request)).then(send))).rejects.toThrow('does not match');
  await assertClosed();
});

test('a store that has held a key is refused, and goes on serving', async () => {
  const { call, run } = await setUp();
  await call('put', putOf('a', '', undefined), {});
  await expect(run()).rejects.toThrow('has been written to');
  expect(await call('range', everything, {})).toMatchObject({ count: 1n });
});

test('a copy above the quota is refused', async () => {
  await expect((await setUp(() => ({ quotaBytes: 10_000 }))).run()).rejects.toThrow('quota');
});

test.each([1, 2])('a cluster with an old server refuses an import: level %i', async (level) => {
  await expect((await setUp((id) => (id === 'S3' ? { level } : {}))).run()).rejects.toThrow('upgrade');
});

test("a failed import is explained by the error's fields, whatever its wording", async () => {
  const { run } = await setUp();
  const unserved = connectionErrors.with(new SynodError('refused', 'reworded'), { unservedService: 'kv' });
  await expect(run(() => Promise.reject(unserved))).rejects.toThrow('the target takes no imports');
  const down = withFields(new SynodError('unavailable', 'reworded'), { problem: 'it is down' });
  await expect(run(() => Promise.reject(down))).rejects.toThrow(/^cannot write to the store: it is down$/);
});
