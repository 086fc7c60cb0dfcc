// The quota that follows the members' heaps, and the compactions that keep the history within it.
import { afterEach, describe, expect, test } from '@jest/globals';
import { ByteReader } from '@synod/kernel';
import { TestClock } from '@synod/kernel/testing';
import { startTestCluster } from '@synod/replica/testing';
import { commands } from '../../test/commands.js';
import { keysOf } from '../client/requests.js';
import { defaults } from '../options.js';
import { pb } from '../protocol.js';
import { commandCodec, type Command } from '../store/commands.js';
import { KvMachine } from '../store/kv-machine.js';
import { overheadBytes } from '../store/revisions.js';
import { dueCompaction } from './compaction.js';
import { MiB } from './heap-limit.js';
import { KvNode, type KvNodeOptions } from './kv-node.js';
import { LevelPoll } from './level-poll.js';

const large = { heapBytes: 4_096 * MiB };
/** Its quota is 1 MiB. */
const small = { heapBytes: 52 * MiB };
const earlierRelease = { heapBytes: undefined };
/** Long enough for a question and its answers. */
const settleMs = 1_000;

const stops: (() => Promise<void>)[] = [];
afterEach(async () => {
  for (const stop of stops.splice(0)) await stop();
});

/** A cluster on the test clock. `options` may be changed for the next start of a server. */
async function start(options: Record<string, Partial<KvNodeOptions>>, servers = Object.keys(options)) {
  const clock = new TestClock();
  const warnings: string[] = [];
  const machine = (id: string): KvNode => {
    const onWarning = (message: string): void => void warnings.push(`${id}: ${message}`);
    return new KvNode({ cluster: 'test', id, clock, keepRevisions: 100_000, onWarning, ...options[id] });
  };
  const starting = startTestCluster({ machine, clock, codec: commandCodec, servers, snapshotEvery: 20 });
  const cluster = await clock.advanceUntil(starting);
  stops.push(() => cluster.stop());
  const node = (id: string): KvNode => cluster.machine(id);
  const attach = (id: string): void => node(id).attach(cluster.replica(id));
  servers.forEach(attach);
  await clock.advance(settleMs);
  /** No time passes, so no timer runs. */
  const put = (id: string, key: string, bytes: number) =>
    node(id).call('put', pb.PutRequest.create({ ...keysOf(key), value: Buffer.alloc(bytes) }), {});
  const rewrite = async (id: string, times: number, bytes: number): Promise<void> => {
    for (let count = 0; count < times; count++) await put(id, 'k', bytes);
  };
  const restart = async (id: string): Promise<void> => {
    await clock.advanceUntil(cluster.restart(id));
    attach(id);
    await clock.advance(settleMs);
  };
  const add = async (id: string, learner: boolean): Promise<void> => {
    await clock.advanceUntil(cluster.add(id, { learner }));
    attach(id);
    await clock.advance(settleMs);
  };
  const quotas = (...ids: string[]): number[] => ids.map((id) => node(id).quotaBytes);
  return { clock, cluster, node, warnings, put, rewrite, restart, add, quotas };
}

describe('the default quota', () => {
  test('stays at 512 MiB among ordinary heaps and servers that report none', async () => {
    const { quotas, warnings } = await start({ S1: large, S2: { heapBytes: 2_048 * MiB }, S3: earlierRelease });
    expect(quotas('S1', 'S2', 'S3')).toEqual(Array(3).fill(defaults.quotaBytes));
    expect(warnings).toEqual([]);
  });

  test('follows the smallest heap, which a refusal on any server names', async () => {
    const { put } = await start({ S1: large, S2: { heapBytes: 128 * MiB }, S3: small });
    const message = expect.stringContaining(
      'the quota is 1 MiB, because the heap of the server S3 is limited to 52 MiB',
    );
    for (const id of ['S1', 'S2', 'S3']) {
      await expect(put(id, 'k', MiB)).rejects.toMatchObject({ code: 'resource_exhausted', definite: true, message });
    }
  });

  test('falls when a learner with a small heap joins, and rises when it is removed', async () => {
    const { clock, cluster, add, quotas } = await start({ S1: large, S2: small }, ['S1']);
    await add('S2', true);
    expect(quotas('S1', 'S2')).toEqual([MiB, MiB]);
    await clock.advanceUntil(cluster.replica('S1').removeServer('S2'));
    await clock.advance(settleMs);
    expect(quotas('S1')).toEqual([defaults.quotaBytes]);
  });

  test('rises when the small server returns with a larger heap', async () => {
    const options = { S1: large, S2: large, S3: small };
    const { restart, quotas } = await start(options);
    options.S3 = large;
    await restart('S3');
    expect(quotas('S1', 'S2', 'S3')).toEqual(Array(3).fill(defaults.quotaBytes));
  });

  test('stays low through restarts from snapshots while the small server is down', async () => {
    const { clock, cluster, rewrite, restart, quotas } = await start({ S1: large, S2: large, S3: small });
    cluster.crash('S3');
    for (const id of ['S1', 'S2']) {
      await clock.advance(5_000);
      await clock.advanceUntil(rewrite(id, 50, 1));
      await restart(id);
    }
    await clock.advance(5_000);
    expect(quotas('S1', 'S2')).toEqual([MiB, MiB]);
  });

  test('falls on a server that has missed the report, and catches up by a snapshot', async () => {
    const options = { S1: large, S2: large, S3: large, S4: small };
    const { clock, cluster, add, rewrite, quotas } = await start(options, ['S1', 'S2', 'S3']);
    const { id: leader } = await clock.advanceUntil(cluster.leader());
    const absent = leader === 'S3' ? 'S2' : 'S3';
    cluster.partition([absent]);
    await add('S4', true);
    await clock.advance(60_000);
    await clock.advanceUntil(rewrite(leader, 100, 1));
    cluster.heal();
    await clock.advance(5_000);
    expect(quotas(absent)).toEqual([MiB]);
  });

  test('costs an idle cluster no commands once all have reported', async () => {
    const { clock, cluster } = await start({ S1: large, S2: earlierRelease, S3: small });
    const { index } = cluster.replica('S1').status();
    await clock.advance(20_000);
    expect(cluster.replica('S1').status().index).toBe(index);
  });
});

describe('an explicit option', () => {
  test('`quotaBytes` holds beside a small heap, with one warning, and all servers apply its writes', async () => {
    const { clock, node, put, warnings } = await start({ S1: { ...large, quotaBytes: 8 * MiB }, S2: small });
    await put('S1', 'k', MiB);
    await clock.advance(settleMs);
    expect(node('S2').machine.bytes).toBeGreaterThan(MiB);
    expect(warnings).toEqual([expect.stringMatching(/^S1: quotaBytes is 8 MiB, but the heap of the server S2/)]);
  });

  test('`keepRevisions: Infinity` holds in a small heap, with a warning, until writes are refused', async () => {
    const { clock, node, rewrite, warnings } = await start({ S1: { ...small, keepRevisions: Infinity } });
    await expect(rewrite('S1', 20, 100_000)).rejects.toThrow('the heap of the server S1');
    await clock.advance(settleMs);
    expect(node('S1').machine.state.store.compacted).toBe(-1);
    expect(warnings).toEqual([expect.stringContaining('automatic compaction is off')]);
  });
});

describe('the history', () => {
  test('is compacted in time for a writer that is faster than the timer', async () => {
    const { node, rewrite } = await start({ S1: small });
    await rewrite('S1', 50, 100_000);
    expect(node('S1').machine.state.store.revision).toBe(51);
  });

  test('is compacted by a voter whose leader knows nothing of heaps', async () => {
    const { cluster, add, node, rewrite } = await start({ S1: earlierRelease, S2: small }, ['S1']);
    await add('S2', false);
    await rewrite('S2', 50, 100_000);
    expect(cluster.replica('S2').status().leader).toBe('S1');
    expect(node('S2').machine.state.store.revision).toBe(51);
  });

  test.each([
    ['a voter whose leader has reported its heap', large, false],
    ['a learner', earlierRelease, true],
  ])('is not compacted by %s', async (_, leader, isLearner) => {
    const options = { S1: { ...leader, keepRevisions: Infinity }, S2: small };
    const { clock, add, node, rewrite } = await start(options, ['S1']);
    await add('S2', isLearner);
    await rewrite('S2', 9, 100_000);
    await clock.advance(settleMs);
    expect(node('S2').machine.state.store.compacted).toBe(-1);
  });

  function machineAfter(log: readonly Command[]): KvMachine {
    const machine = new KvMachine();
    log.forEach((command, place) => machine.apply(command, { index: place + 1 }));
    return machine;
  }

  test('fits after one compaction, although the large values are the last ones', () => {
    const tiny = Array.from({ length: 100 }, () => commands.put('k', ''));
    const big = Array.from({ length: 8 }, () => commands.put('k', 'x'.repeat(100_000)));
    const machine = machineAfter([...tiny, ...big]);
    machine.apply(commands.compact(dueCompaction(machine, MiB, 1_000)!), { index: 200 });
    expect(dueCompaction(machine, MiB, 1_000)).toBeUndefined();
    expect(machine.state.store.log.length).toBeGreaterThan(1);
  });

  test('gets no share of the room that leases take', () => {
    const grants = Array.from({ length: 70 }, (_, i) => commands.grant(BigInt(i + 1)));
    const machine = machineAfter([...grants, ...Array.from({ length: 25 }, () => commands.put('k', ''))]);
    expect(dueCompaction(machine, 100 * overheadBytes, 1_000)).toBeDefined();
  });
});

describe('a heap report', () => {
  const plain = { type: 'advertise', server: 'S2', url: 'http://h:1' } as const;
  const heap = { bytes: 4_096 * MiB, asks: true, smallest: { server: 'S3', bytes: 128 * MiB } };

  test.each([{}, { poll: { question: 7, level: 4 } }])('is read as it was written, beside %j', (fields) => {
    const command = { ...plain, ...fields, heap };
    expect(commandCodec.decode(commandCodec.encode(command))).toStrictEqual(command);
  });

  test('is neither a question nor an answer about the level for release 0.4.0', () => {
    const reader = new ByteReader(commandCodec.encode({ ...plain, heap }).subarray(commandCodec.encode(plain).length));
    const asItReads = { ...plain, poll: { question: reader.number(), level: reader.number() } };
    const poll = new LevelPoll(new TestClock(), 4);
    poll.applied(asItReads, 5, 'S1');
    expect(poll.due({ ...plain, server: 'S1' }, 1, undefined)).toBeUndefined();
  });
});
