// The quota that follows a server's own heap, the compactions that keep the history within it, and the warnings.
import { afterEach, describe, expect, test } from '@jest/globals';
import { ByteWriter } from '@synod/kernel';
import { TestClock } from '@synod/kernel/testing';
import { startTestCluster } from '@synod/replica/testing';
import { commands } from '../../test/commands.js';
import { keysOf } from '../protocol/requests.js';
import { defaults } from '../protocol/options.js';
import { pb } from '../protocol/protocol.js';
import { commandCodec, type Command } from '../store/commands.js';
import { KvMachine } from '../store/kv-machine.js';
import { overheadBytes } from '../store/revisions.js';
import { dueCompaction } from './compaction.js';
import { MiB } from '../common/heap-limit.js';
import { KvNode, type KvNodeOptions } from './kv-node.js';
import { quotaOf } from './quota.js';

const large = { heapBytes: 4_096 * MiB };
/** Its quota is 1 MiB. */
const small = { heapBytes: 50 * MiB };
/** Long enough for the upkeep of every server. */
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
    const onWarning = (kind: string, message: string): void => void warnings.push(`${id} ${kind}: ${message}`);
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
  const add = async (id: string, learner: boolean): Promise<void> => {
    await clock.advanceUntil(cluster.add(id, { learner }));
    attach(id);
    await clock.advance(settleMs);
  };
  const quotas = (...ids: string[]): number[] => ids.map((id) => node(id).quotaBytes);
  const fill = async (id: string, keys: number, bytes: number): Promise<void> => {
    for (let count = 0; count < keys; count++) await put(id, `k${count}`, bytes);
  };
  return { clock, cluster, node, warnings, put, rewrite, fill, add, quotas };
}

describe('the default quota', () => {
  test('stays at 512 MiB in a heap of 1 GiB or more', async () => {
    const { quotas, warnings } = await start({ S1: large, S2: { heapBytes: 1_024 * MiB }, S3: {} });
    expect(quotas('S1', 'S2', 'S3')).toEqual(Array(3).fill(defaults.quotaBytes));
    expect(warnings).toEqual([]);
  });

  test('follows the heap of the server that takes a write, which its refusal names', async () => {
    const { put, quotas } = await start({ S1: large, S2: { heapBytes: 128 * MiB }, S3: small });
    expect(quotas('S1', 'S2', 'S3')).toEqual([512 * MiB, 42 * MiB, MiB]);
    const message = expect.stringContaining(
      'the quota is 1 MiB, because the heap of the server S3 is limited to 50 MiB',
    );
    await expect(put('S3', 'k', MiB)).rejects.toMatchObject({ code: 'resource_exhausted', definite: true, message });
    await put('S1', 'k', MiB);
    await put('S2', 'k', MiB);
  });

  test('is not lowered by a container, which only shortens the history', () => {
    const quota = quotaOf({ heapBytes: 4_096 * MiB, memoryBytes: 256 * MiB });
    expect(quota).toMatchObject({ bytes: 512 * MiB, preferredBytes: 54 * MiB, isLowered: false });
  });

  test('costs an idle cluster no commands', async () => {
    const { clock, cluster } = await start({ S1: large, S2: large, S3: small });
    const { index } = cluster.replica('S1').status();
    await clock.advance(20_000);
    expect(cluster.replica('S1').status().index).toBe(index);
  });
});

describe('a member that is too small for the store', () => {
  test.each([
    ['learner', true],
    ['voter', false],
  ])('warns as a %s, and takes neither writes nor history from the others', async (_, isLearner) => {
    const { clock, node, add, fill, rewrite, warnings } = await start({ S1: large, S2: small }, ['S1']);
    await fill('S1', 20, 100_000);
    await add('S2', isLearner);
    await rewrite('S1', 20, 100_000);
    await clock.advance(settleMs);
    expect(node('S2').machine.state.store).toMatchObject({ revision: 41, compacted: -1 });
    expect(warnings).toEqual([
      expect.stringMatching(/^S2 heap-too-small: the store holds 2 MiB.*limited to 50 MiB.*--max-old-space-size/),
    ]);
  });
});

describe('a store that fills up', () => {
  test('warns at three quarters of the quota, also of a writer that is faster than the timer', async () => {
    const { fill, put, warnings } = await start({ S1: small });
    await fill('S1', 7, 100_000);
    await put('S1', 'a', 100_000);
    expect(warnings).toEqual([]);
    await put('S1', 'b', 1);
    expect(warnings).toEqual([expect.stringMatching(/^S1 quota-near: .*delete keys.*--max-old-space-size/)]);
  });

  test('repeats its warning once an hour, and advises a larger explicit quota', async () => {
    const { clock, fill, warnings } = await start({ S1: { ...large, quotaBytes: MiB } });
    await fill('S1', 9, 100_000);
    await clock.advance(90 * 60_000);
    expect(warnings).toEqual(Array(2).fill(expect.stringMatching(/^S1 quota-near: .*raise quotaBytes$/)));
  });

  test('does not warn of history that it compacts by itself', async () => {
    const { rewrite, warnings } = await start({ S1: small });
    await rewrite('S1', 50, 200_000);
    expect(warnings).toEqual([]);
  });

  test.each([
    ['warns if the heap may outgrow the container', 256, [expect.stringMatching(/--max-old-space-size=96\b/)]],
    ['does not warn if the heap fits the container', 96, []],
  ])('%s', async (_, heapMiB, expected) => {
    const { fill, warnings } = await start({ S1: { heapBytes: heapMiB * MiB, memoryBytes: 256 * MiB } });
    await fill('S1', 10, MiB);
    expect(warnings).toEqual([]);
    await fill('S1', 21, 1_000_000);
    expect(warnings.filter((warning) => warning.startsWith('S1 container-too-small'))).toEqual(expected);
  });
});

describe('an explicit option', () => {
  test('`quotaBytes` holds in a small heap, with one warning', async () => {
    const { node, put, warnings } = await start({ S1: { ...small, quotaBytes: 8 * MiB } });
    await put('S1', 'k', MiB);
    expect(node('S1').machine.bytes).toBeGreaterThan(MiB);
    expect(warnings).toEqual([expect.stringMatching(/^S1 heap-too-small: quotaBytes is 8 MiB, but the heap of/)]);
  });

  test('`keepRevisions: Infinity` holds in a small heap, with warnings, until writes are refused', async () => {
    const { clock, node, rewrite, warnings } = await start({ S1: { ...small, keepRevisions: Infinity } });
    await expect(rewrite('S1', 20, 100_000)).rejects.toThrow('the heap of the server S1');
    await clock.advance(settleMs);
    expect(node('S1').machine.state.store.compacted).toBe(-1);
    expect(warnings).toEqual([
      expect.stringContaining('automatic compaction is off'),
      expect.stringContaining('quota-near'),
    ]);
  });
});

describe('the history', () => {
  test('is compacted in time for a writer that is faster than the timer', async () => {
    const { node, rewrite } = await start({ S1: small });
    await rewrite('S1', 50, 100_000);
    expect(node('S1').machine.state.store.revision).toBe(51);
  });

  test('is compacted by a follower whose quota it crowds, whoever writes', async () => {
    const { clock, cluster, add, node, put, rewrite } = await start({ S1: large, S2: small }, ['S1']);
    await add('S2', false);
    await rewrite('S2', 50, 100_000);
    await rewrite('S1', 50, 100_000);
    await clock.advance(settleMs);
    expect(cluster.replica('S2').status().leader).toBe('S1');
    expect(node('S1').machine.bytes).toBeLessThan(MiB);
    await put('S2', 'k', 100_000);
  });

  test('is not compacted by a learner', async () => {
    const { clock, add, node, rewrite } = await start({ S1: large, S2: small }, ['S1']);
    await add('S2', true);
    await rewrite('S2', 9, 100_000);
    await clock.advance(settleMs);
    expect(node('S2').machine.state.store.compacted).toBe(-1);
  });

  test('is not cut to `keepRevisions` by a follower', async () => {
    const { clock, add, node, rewrite } = await start({ S1: large, S2: { ...large, keepRevisions: 2 } }, ['S1']);
    await add('S2', false);
    await rewrite('S2', 9, 1);
    await clock.advance(settleMs);
    expect(node('S2').machine.state.store.compacted).toBe(-1);
  });

  /** How many rewrites of 1 MiB the history of a store in a heap of 128 MiB holds, beside so many keys of 1 MiB. */
  function rewritesBeside(keys: number): number {
    const value = 'x'.repeat(MiB - 1_000);
    const machine = machineAfter(Array.from({ length: keys }, (_, i) => commands.put(`k${i}`, value)));
    const quota = quotaOf({ heapBytes: 128 * MiB });
    for (let rewrites = 0; ; rewrites++) {
      machine.apply(commands.put('k0', value), { index: keys + rewrites + 1 });
      if (dueCompaction(machine, quota, 100_000) !== undefined) return rewrites;
    }
  }

  test('takes at most a quarter of a lowered quota', () => {
    expect(rewritesBeside(1)).toBe(10);
  });

  test('keeps an eighth of the room in a store that is more than half full', () => {
    expect(rewritesBeside(24)).toBe(2);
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
    const quota = quotaOf({ quotaBytes: MiB });
    machine.apply(commands.compact(dueCompaction(machine, quota, 1_000)!), { index: 200 });
    expect(dueCompaction(machine, quota, 1_000)).toBeUndefined();
    expect(machine.state.store.log.length).toBeGreaterThan(1);
  });

  test('gets no share of the room that leases take', () => {
    const grants = Array.from({ length: 70 }, (_, i) => commands.grant(BigInt(i + 1)));
    const machine = machineAfter([...grants, ...Array.from({ length: 25 }, () => commands.put('k', ''))]);
    expect(dueCompaction(machine, quotaOf({ quotaBytes: 100 * overheadBytes }), 1_000)).toBeDefined();
  });
});

describe('the heap report of release 0.5.0', () => {
  const plain = { type: 'advertise', server: 'S2', url: 'http://h:1' } as const;

  test.each([
    [{ question: Number.MAX_SAFE_INTEGER, level: 0 }, plain],
    [
      { question: 7, level: 4 },
      { ...plain, poll: { question: 7, level: 4 } },
    ],
  ])('is ignored after the poll %j', ({ question, level }, expected) => {
    const writer = new ByteWriter().raw(commandCodec.encode(plain)).number(question).number(level);
    writer
      .number(4_096 * MiB)
      .boolean(true)
      .text('S3')
      .number(128 * MiB);
    expect(commandCodec.decode(writer.finish())).toStrictEqual(expected);
  });
});
