// A call of Lock or Campaign that returns an error must not leave a key that gets the lock later.
import { describe, expect, jest, test } from '@jest/globals';
import { Metadata, type MethodDefinition } from '@grpc/grpc-js';
import { SynodError } from '@synod/kernel';
import { startCluster } from '../../test/cluster.js';
import { begin } from '../../test/port-call.js';
import { needsLeader } from '../client/remote/grpc-transport.js';
import { pb } from '../protocol/protocol.js';
import { MemoryPort } from '../testing/memory-channel.js';

/** Longer than any request waits for a majority. */
const outageMs = 9_000;
const won = [{ header: expect.anything() }];
const mayStillWin = [expect.stringContaining('its key may still win')];

describe.each<[string, unknown]>([
  ['Lock', pb.LockService.lock],
  ['Campaign', pb.ElectionService.campaign],
])('%s', (_, method) => {
  /** The lock is held, and `contend` asks for it at the follower `b`. */
  async function setUp() {
    const all = await startCluster();
    const { clock, cluster, a, b } = all;
    await a.put('l/holder', '');
    await a.node.call('leaseGrant', { ID: 7n, TTL: 600n }, {});
    const port = new MemoryPort(b.node);
    await clock.advance(200);
    const request = { name: Buffer.from('l'), lease: 7n };
    return {
      ...all,
      port,
      contend: (at = port, metadata = needsLeader) =>
        begin(at, method as MethodDefinition<object, object>, request, metadata),
      isQueued: async () => (await clock.advanceUntil(a.get('l/7'))) !== undefined,
      heal: async () => {
        cluster.heal();
        await clock.advance(2_000);
      },
    };
  }

  test('waits through the loss of the majority and a compaction, and then wins', async () => {
    const { clock, cluster, a, b, contend, heal } = await setUp();
    const { replies } = contend();
    await clock.advance(200);
    cluster.partition([b.id]);
    await clock.advance(2_000);
    await clock.advanceUntil(a.delete('l/holder'));
    const revision = BigInt(await clock.advanceUntil(a.put('other', '')));
    await clock.advanceUntil(a.node.call('compact', { revision, physical: false }, {}));
    expect(replies).toEqual([]);
    await heal();
    expect(replies).toMatchObject(won);
  });

  test('waits for a put that is in flight when the majority is lost', async () => {
    const { clock, cluster, a, b, contend, heal } = await setUp();
    await a.delete('l/holder');
    cluster.partition([b.id]);
    const { replies } = contend();
    await clock.advance(outageMs);
    expect(replies).toEqual([]);
    await heal();
    expect(replies).toMatchObject(won);
  });

  test('repeats a read of the queue that has timed out', async () => {
    const { clock, a, b, contend } = await setUp();
    const { replies } = contend();
    await clock.advance(200);
    jest.spyOn(b.node.replica, 'sync').mockRejectedValueOnce(new SynodError('deadline', 'no answer'));
    await a.delete('l/holder');
    await clock.advance(1_000);
    expect(replies).toMatchObject(won);
  });

  test('repeats a put whose result was lost', async () => {
    const { clock, a, b, contend } = await setUp();
    await a.delete('l/holder');
    const { replica } = b.node;
    const submit = replica.submit.bind(replica);
    jest.spyOn(replica, 'submit').mockImplementationOnce(async (...given) => {
      await submit(...given);
      throw new SynodError('unavailable', 'it came in a snapshot', { definite: false });
    });
    const { replies } = contend();
    await clock.advance(1_000);
    expect(replies).toMatchObject(won);
  });

  test('fails without a key at a server that has no majority', async () => {
    const { clock, cluster, b, port, contend, heal, isQueued } = await setUp();
    cluster.partition([b.id]);
    await clock.advance(2_000);
    const { replies } = contend(port, new Metadata());
    await clock.advance(outageMs);
    expect(replies).toEqual(['etcdserver: no leader']);
    await heal();
    expect(await isQueued()).toBe(false);
  });

  test.each([0, 200])('withdraws its key if it is cancelled in an outage that begins after %i ms', async (ms) => {
    const { clock, cluster, b, contend, heal, isQueued } = await setUp();
    if (ms === 0) cluster.partition([b.id]);
    const { cancel } = contend();
    await clock.advance(200);
    cluster.partition([b.id]);
    cancel();
    await clock.advance(outageMs);
    await heal();
    expect(await isQueued()).toBe(false);
  });

  test('withdraws its key before it says that the server has stopped', async () => {
    const { clock, port, contend, isQueued } = await setUp();
    const { replies } = contend();
    await clock.advance(200);
    port.services.close();
    await clock.advance(200);
    expect(replies).toEqual(['etcdserver: server stopped']);
    const late = contend();
    await clock.advance(200);
    expect(late.replies).toEqual(['etcdserver: server stopped']);
    expect(await isQueued()).toBe(false);
  });

  test('says so if a stop cannot withdraw its key, and a late withdrawal spares the repeated call', async () => {
    const { clock, cluster, a, b, port, contend, heal } = await setUp();
    const first = contend();
    await clock.advance(200);
    cluster.partition([b.id]);
    port.services.close();
    await clock.advance(900);
    expect(first.replies).toEqual(mayStillWin);
    const repeated = contend(new MemoryPort(a.node));
    await heal();
    await clock.advanceUntil(a.delete('l/holder'));
    await clock.advance(200);
    expect(repeated.replies).toMatchObject(won);
  });

  test('leaves the key of a repeated call alone when its own put lands late', async () => {
    const { clock, cluster, a, b, contend, heal, isQueued } = await setUp();
    cluster.partition([b.id]);
    const first = contend();
    await clock.advance(50);
    first.cancel();
    const repeated = contend(new MemoryPort(a.node));
    await clock.advance(200);
    await heal();
    expect([repeated.replies, await isQueued()]).toEqual([[], true]);
  });
});
