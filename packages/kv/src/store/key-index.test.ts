import assert from 'node:assert/strict';
import { expect, test } from '@jest/globals';
import { commands, seeded, TestMachine } from '../../test/commands.js';
import { NaiveStore, randomRequests } from '../../test/naive-store.js';
import { newestOf } from '../client/locks/queue.js';
import { keysOf, rangeOf } from '../protocol/requests.js';
import { pb, spanOf } from '../protocol/protocol.js';
import { responseBytes } from '../server/sizes.js';
import { rangeInSlices } from './reads.js';
import { Revisions } from './revisions.js';

/** Sweeps, snapshots and reads in slices all lag behind the writes. */
function compareWithNaive(seed: number, steps: number): void {
  const [machine, naive, random] = [new TestMachine(), new NaiveStore(), seeded(seed)];
  const { randomWrite, randomRange } = randomRequests(random, 150);
  const { store } = machine.state;
  const index = Revisions.indexOf(store);
  const later: (() => void)[] = [];
  index.width = 4;
  index.defer = (task) => later.push(task);
  for (let step = 0; step < steps; step++) {
    const command = randomWrite(store);
    machine.run(command);
    naive.run(command);
    assert.deepEqual([store.revision, store.bytes], [naive.revision, naive.bytes]);
    for (let i = 0; i < 4; i++) {
      const [request, before] = [randomRange(store), store.scanned];
      const [response, scanned] = naive.range(request);
      assert.deepEqual([machine.range(request), store.scanned - before], [response, scanned]);
      let count = 0n;
      store.forEach(spanOf(request), Number(request.revision) || store.revision, () => count++);
      assert.deepEqual([count, store.scanned - before], [response.count, 2 * scanned]);
      const slices = rangeInSlices(store, request, 1);
      let slice = slices.next();
      later.push(() => {
        while (!slice.done) slice = slices.next();
        assert.deepEqual(slice.value, response);
      });
    }
    const older = naive.at(store.compacted).filter(({ mod }) => mod < store.compacted);
    const [view, captured] = [Revisions.view(store), older.concat(store.log)];
    const begun = older.slice(step % 7).map(() => view[Symbol.iterator]().next().value as unknown);
    later.push(() => assert.deepEqual([...begun, ...view], captured));
    if (random() < 0.1) for (const task of later.splice(0)) task();
  }
  for (const task of later) task();
  expect(index.size).toBe(new Set(naive.changes.map(({ key }) => key)).size);
}

test('ranges, views, scanned keys and sizes are those of a naive store', () => compareWithNaive(1, 100));

test('the store agrees with a naive one on many seeds (large)', () => {
  for (let seed = 2; seed < 7; seed++) compareWithNaive(seed, 300);
});

function queueOf(length: number) {
  const [machine, random] = [new TestMachine(), seeded(1)];
  const keys = Array.from({ length }, () => `q/${random()}`);
  for (const key of keys) machine.run(commands.put(key, ''));
  return { machine, keys };
}

test('a page, a count and the queries of a lock are measured and answered from a few leaves', () => {
  const { machine, keys } = queueOf(5_000);
  const index = Revisions.indexOf(machine.state.store);
  const visitedBy = (request: pb.RangeRequest) => {
    const before = index.visited;
    responseBytes(machine.state, 'range', request);
    machine.range(request);
    return index.visited - before;
  };
  for (const key of keys.slice(0, 500)) machine.run(commands.put(key, 'new'));
  machine.run(commands.put('q/0.5', ''));
  for (const fields of [{ limit: 10n }, { limit: 10n, revision: 5_001n }, { countOnly: true }]) {
    expect(visitedBy(rangeOf(keysOf('q/', true), fields))).toBeLessThan(1_000);
  }
  expect(visitedBy(newestOf('q', {}))).toBeLessThan(1_000);
  for (const [place, key] of keys.slice(0, 50).entries()) {
    machine.run(commands.delete(key));
    assert.ok(visitedBy(newestOf('q', { maxCreateRevision: BigInt(place + 2) })) < 1_000);
  }
});

test('a sorted range with a limit finds its keys among thousands', () => {
  const { machine, keys } = queueOf(5_000);
  const request = newestOf('q', { sortTarget: pb.RangeRequest_SortTarget.MOD, limit: 20n });
  const { kvs, more } = machine.range(request) as pb.RangeResponse;
  expect([kvs.map(({ key }) => String(key)), more]).toEqual([keys.slice(-20).reverse(), true]);
});
