import assert from 'node:assert/strict';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test } from '@jest/globals';
import { commands, randomCommand, seeded } from '../../test/commands.js';
import { keysOf } from '../protocol/requests.js';
import { pb } from '../protocol/protocol.js';
import type { Command } from '../store/commands.js';
import { KvNode } from './kv-node.js';
import { WatchStream } from './watch-stream.js';

const { put, compact } = commands;
const large = 'x'.repeat(600_000);

function newNode(heapBytes?: number): KvNode {
  return new KvNode({ cluster: 'c', id: 'S1', quotaBytes: Infinity, keepRevisions: Infinity, heapBytes });
}

/** A node without a replica, and a client that takes its responses only when the test says so. */
function setUp(node = newNode()) {
  const sent: pb.WatchResponse[] = [];
  const unread: (() => void)[] = [];
  const stream = new WatchStream(node, {
    send: (response, taken) => {
      sent.push(response);
      unread.push(taken);
    },
  });
  let index = 0;
  return {
    node,
    stream,
    sent,
    /** Applies the commands as one block. */
    commit: async (...block: Command[]) => {
      for (const command of block)
        node.apply(command, { index: ++index, last: command === block.at(-1), height: 0, origin: '', time: 0 });
      await nextTurn();
    },
    watch: (prefix: string, fields: Partial<pb.WatchCreateRequest> = {}) =>
      stream.create(pb.WatchCreateRequest.create({ ...keysOf(prefix, true), ...fields })),
    readOnce: () => unread.shift()!(),
    read: async () => {
      while (unread.length > 0) {
        for (const taken of unread.splice(0)) taken();
        await nextTurn();
      }
    },
    events: (id = 0n) =>
      sent
        .filter(({ watchId }) => watchId === id)
        .flatMap(({ events }) =>
          events.map(({ type, kv }) => `${type ? 'delete' : 'put'} ${String(kv!.key)} ${kv!.modRevision}`),
        ),
  };
}

test('a watcher that keeps up gets every change once and in order, whatever is compacted meanwhile', async () => {
  for (let seed = 1; seed <= 10; seed++) {
    const [{ node, commit, watch, read, sent, events }, random] = [setUp(), seeded(seed)];
    const uncompacted = setUp();
    watch('');
    watch('b');
    for (let number = 0; number < 200; number += 5) {
      const block = Array.from({ length: 4 }, (_, i) => randomCommand(random, number + i));
      await commit(...block, compact(node.machine.state.store.revision + 2));
      await uncompacted.commit(
        ...block.map((command) => (command.type === 'compact' ? compact(-1) : command)),
        compact(-1),
      );
      await read();
    }
    const all = uncompacted.node.machine.state.store.log.map(
      (c) => `${c.version ? 'put' : 'delete'} ${Buffer.from(c.key, 'latin1').toString()} ${c.mod}`,
    );
    assert.deepEqual(events(0n), all);
    assert.deepEqual(
      events(1n),
      all.filter((event) => event.includes(' b')),
    );
    assert.ok(all.length > 50 && !sent.some(({ canceled }) => canceled));
  }
});

test('a watcher from the compacted revision gets all of its deletes, and one from before is cancelled', async () => {
  const { commit, watch, sent, events } = setUp();
  await commit(put('a', '1'), put('b', '1'), commands.delete('', true), compact(4));
  watch('', { startRevision: 4n });
  watch('', { startRevision: 3n });
  expect([events(0n), events(1n)]).toEqual([['delete a 4', 'delete b 4'], []]);
  expect(sent.at(-1)).toMatchObject({ watchId: 1n, canceled: true, compactRevision: 4n });
});

test('a slow watcher holds little memory, catches up, and only then gets its progress reply', async () => {
  const { commit, watch, read, sent, events, stream } = setUp();
  watch('');
  for (let i = 0; i < 6; i++) await commit(put('a', large));
  stream.requestProgress();
  expect(events()).toEqual(['put a 2', 'put a 3']);
  expect(sent.some(({ watchId }) => watchId === -1n)).toBe(false);
  await read();
  expect(events()).toEqual([2, 3, 4, 5, 6, 7].map((revision) => `put a ${revision}`));
  expect(sent.map(({ watchId, header }) => `${watchId}@${header!.revision}`).slice(-3)).toEqual(['0@6', '0@7', '-1@7']);
});

test('a slow watcher that a compaction passes is cancelled, and an idle one is not', async () => {
  const { commit, watch, read, sent, events } = setUp();
  watch('a');
  watch('b');
  for (let i = 0; i < 6; i++) await commit(put('a', large));
  await commit(compact(6), put('b', '1'));
  await read();
  expect([events(0n), events(1n)]).toEqual([['put a 2', 'put a 3'], ['put b 8']]);
  expect(sent.filter(({ canceled }) => canceled)).toMatchObject([{ watchId: 0n, compactRevision: 6n }]);
});

test('a large revision is one response, or fragments if the watcher can join them', async () => {
  const { commit, watch, read, sent } = setUp();
  await commit(put('a', large), put('b', large), put('c', large), commands.delete('', true));
  watch('', { startRevision: 5n, prevKv: true });
  watch('', { startRevision: 5n, prevKv: true, fragment: true });
  await read();
  const shapes = sent
    .filter(({ created }) => !created)
    .map(({ watchId, events, fragment }) => [watchId, events.length, fragment]);
  expect(shapes).toEqual([
    [0n, 3, false],
    [1n, 1, true],
    [1n, 1, true],
    [1n, 1, false],
  ]);
});

test.each([
  ['continues with what the snapshot holds', 3, ['put a 2', 'put a 3', 'put a 4'], false],
  ['is cancelled if the snapshot lacks a revision', 4, ['put a 2'], true],
])('when its server installs a snapshot, a watcher %s', async (_, compacted, expected, isCancelled) => {
  const [behind, ahead] = [setUp(), setUp()];
  behind.watch('');
  await behind.commit(put('a', '1'));
  await ahead.commit(put('a', '1'), put('a', '2'), put('a', '3'), compact(compacted));
  await behind.node.restore(ahead.node.snapshot());
  expect([behind.events(), behind.sent.at(-1)!.canceled]).toEqual([expected, isCancelled]);
});

test('periodic progress goes only to idle watchers that asked, and never to one that starts later', async () => {
  const { commit, watch, sent, stream } = setUp();
  watch('a', { progressNotify: true });
  watch('b', { progressNotify: true });
  watch('b');
  watch('b', { progressNotify: true, startRevision: 9n });
  await commit(put('a', '1'));
  sent.length = 0;
  stream.reportProgress();
  expect(sent).toMatchObject([{ watchId: 1n, header: { revision: 2n }, events: [] }]);
});

test('a new watcher gets only later changes, and only those of its keys', async () => {
  const { commit, watch, events } = setUp();
  await commit(put('a', '1'));
  watch('a');
  watch('a', { startRevision: 4n });
  await commit(put('a', '2'), put('b', '2'), put('a', '3'));
  expect([events(0n), events(1n)]).toEqual([['put a 3', 'put a 5'], ['put a 5']]);
});

test('a watcher that is behind gets no periodic progress, which would make it skip changes', async () => {
  const { commit, watch, sent, stream, node } = setUp();
  const other = put('other', '');
  for (let index = 1; index <= 100_001; index++) node.machine.apply(other, { index });
  await commit(put('a', '1'));
  watch('a', { startRevision: 1n, progressNotify: true });
  stream.reportProgress();
  expect(sent).toMatchObject([{ created: true }]);
  await nextTurn();
  expect(sent.at(-1)).toMatchObject({ events: [{ kv: { modRevision: BigInt(node.index.revision) } }] });
});

test('the watchers of all streams share a bound, which long keys cannot use up and a cancellation frees', () => {
  const { node } = setUp();
  const [watchers, sent] = [{ bytes: 0 }, [] as pb.WatchResponse[]];
  const open = () =>
    new WatchStream(node, {
      watchers,
      send: (response, taken) => {
        sent.push(response);
        taken();
      },
    });
  const [first, second] = [open(), open()];
  const refusalOf = (stream: WatchStream, key: string) => {
    stream.create(pb.WatchCreateRequest.create(keysOf(key)));
    return sent.pop()!.cancelReason;
  };
  let count = 0;
  while (count < 100 && !refusalOf(first, large)) count++;
  expect(count).toBe(27);
  expect(refusalOf(second, large)).toBe('etcdserver: too many requests');
  first.cancel(0n);
  expect(refusalOf(second, large)).toBe('');
  for (count = 0; count < 200_000 && !refusalOf(second, `key/${count}`);) count++;
  expect(count).toBeGreaterThan(60_000);
  expect(count).toBeLessThan(110_000);
  for (const stream of [first, second]) stream.close();
  expect(watchers.bytes).toBe(0);
});

test('a progress request gets no response while any watcher of the stream would resume before its start', async () => {
  const { commit, watch, sent, stream } = setUp();
  const progress = () => {
    stream.requestProgress();
    return sent.splice(0).flatMap(({ watchId, header }) => (watchId === -1n ? [header!.revision] : []));
  };
  watch('a');
  watch('b', { startRevision: 4n });
  watch('c', { startRevision: 100n });
  expect(progress()).toEqual([]);
  stream.cancel(2n);
  await commit(put('other', '1'));
  expect(progress()).toEqual([]);
  await commit(put('other', '2'));
  expect(progress()).toEqual([3n]);
});

test('a progress request that has waited for a slow watcher is dropped if a later watcher is ahead', async () => {
  const { commit, watch, read, sent, stream } = setUp();
  watch('a');
  for (let i = 0; i < 4; i++) await commit(put('a', large));
  stream.requestProgress();
  watch('b', { startRevision: 100n });
  await read();
  expect(sent.filter(({ watchId }) => watchId === -1n)).toEqual([]);
});

test('streams that read nothing share a part of a small heap, and leave it to the others when they close', async () => {
  const node = newNode(16 << 20);
  const [first, ...others] = Array.from({ length: 10 }, () => setUp(node));
  await first!.commit(...Array.from({ length: 4_000 }, (_, i) => put(`k${i}`, '')));
  for (const { watch } of [first!, ...others]) watch('k', { startRevision: 1n });
  expect(first!.events().length).toBeGreaterThan(2_000);
  for (const { sent } of others) expect(sent).toMatchObject([{ created: true }]);
  others[0]!.readOnce();
  await nextTurn();
  expect(others[0]!.sent).toHaveLength(2);
  expect(others[0]!.events().length).toBeLessThan(50);
  await others[0]!.read();
  expect(others[0]!.events()).toHaveLength(4_000);
  for (const { stream } of [first!, ...others]) stream.close();
  await first!.read();
  expect(node.unreadEvents.bytes).toBe(0);
});

test('several idle watchers of a stream get their progress reports while a small heap is pressed', async () => {
  const node = newNode(16 << 20);
  const stalled = setUp(node);
  const reader = setUp(node);
  await stalled.commit(...Array.from({ length: 4_000 }, (_, i) => put(`k${i}`, '')));
  stalled.watch('k', { startRevision: 1n });
  for (const prefix of ['a', 'b', 'c']) reader.watch(prefix, { progressNotify: true });
  await reader.read();
  reader.stream.reportProgress();
  expect(reader.sent.filter(({ created }) => !created).map(({ watchId }) => watchId)).toEqual([0n, 1n, 2n]);
});

test('a revision with very many changes gives each event with its previous value', async () => {
  const { commit, watch, sent, events } = setUp();
  await commit(...Array.from({ length: 5_000 }, (_, i) => put(`k${i}`, `v${i}`)));
  watch('k', { prevKv: true });
  await commit(commands.delete('k', true));
  expect([events().length, events()[0]]).toEqual([5_000, 'delete k0 5002']);
  expect(String(sent.at(-1)!.events.at(-1)!.prevKv!.value)).toBe('v999');
});

test('a port takes fewer watchers in a small heap', () => {
  const reasons: string[] = [];
  const send = ({ cancelReason }: pb.WatchResponse): void => void reasons.push(cancelReason);
  const stream = new WatchStream(newNode(1 << 20), { watchers: { bytes: 0 }, send });
  for (let count = 0; count < 200; count++) stream.create(pb.WatchCreateRequest.create(keysOf('k')));
  expect([reasons[100], reasons[199]]).toEqual(['', 'etcdserver: too many requests']);
});
