import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { expect, test } from '@jest/globals';
import { simulateStateMachine } from '@synod/replica/testing';
import { commands, randomCommand, seeded, TestMachine } from '../../test/commands.js';
import { keysOf, rangeOf, txnOf } from '../protocol/requests.js';
import { pb, spanOf } from '../protocol/protocol.js';
import { commandCodec } from './commands.js';
import { KvMachine } from './kv-machine.js';
import { overheadBytes } from './revisions.js';

const { put, txn, compact, grant, renew, revoke } = commands;
const everyKey = keysOf('', true);

function stateOf({ state: { store, leases, clientUrls }, bytes }: KvMachine) {
  const { revision, compacted, liveBytes, scanned } = store;
  store.forEach(spanOf(everyKey), revision - 1, () => {});
  const scanCost = store.scanned - scanned;
  return { revision, compacted, bytes, liveBytes, scanCost, changes: store.capture(), leases, clientUrls };
}

test('a past revision reads as it did when it was current, until it is compacted', () => {
  for (let seed = 1; seed <= 20; seed++) {
    const [machine, random] = [new TestMachine(), seeded(seed)];
    const seen = new Map([[1, machine.contents()]]);
    for (let number = 0; number < 150; number++) {
      machine.run(randomCommand(random, number));
      const { revision, compacted } = machine.state.store;
      assert.ok(seen.has(revision) || seen.has(revision - 1), 'a command takes at most one revision');
      if (!seen.has(revision)) seen.set(revision, machine.contents());
      for (const [past, contents] of seen)
        assert.deepEqual(machine.contents(past), past < compacted ? 'compacted' : contents);
    }
    expect(machine.state.store.compacted).toBeGreaterThan(1);
    expect(machine.contents(machine.state.store.revision + 1)).toBe('futureRevision');
  }
});

test('servers agree, and snapshots restore the whole state, under crashes and partitions (large)', async () => {
  const options = { machine: () => new KvMachine(), command: randomCommand, state: stateOf, codec: commandCodec };
  expect((await simulateStateMachine({ ...options, seeds: 3 })).restores).toBeGreaterThan(0);
});

test('a snapshot holds the state of its first moment, in however many frames and chunks', async () => {
  const machine = new TestMachine();
  for (let i = 0; i < 12; i++) machine.run(put(`k${i % 5}`, String(i).repeat(100_000)));
  machine.run(compact(4));
  const [expected, snapshot] = [structuredClone(stateOf(machine)), machine.snapshot()];
  for (const command of [commands.delete('k', true), grant(1n), compact(14)]) machine.run(command);
  const bytes = await buffer(snapshot);
  const chunks = Array.from({ length: Math.ceil(bytes.length / 70_001) }, (_, i) =>
    bytes.subarray(i * 70_001, (i + 1) * 70_001),
  );
  const restored = new KvMachine();
  await restored.restore(Readable.from(chunks));
  expect(JSON.stringify(stateOf(restored), (_, value: unknown) => (typeof value === 'bigint' ? 0 : value))).toBe(
    JSON.stringify(expected, (_, value: unknown) => (typeof value === 'bigint' ? 0 : value)),
  );
  await expect(restored.restore(Readable.from(chunks.slice(0, -1)))).rejects.toThrow('not a snapshot');
  const firstFrame = bytes.subarray(0, 4 + bytes.readUInt32BE());
  await expect(restored.restore(Readable.from([firstFrame]))).rejects.toThrow('not a snapshot');
  await expect(restored.restore(Readable.from([Buffer.from('{"words":1}')]))).rejects.toThrow('not a snapshot');
  expect(restored.state.store.revision).toBe(13);
});

test('an expiry that names an earlier renewal leaves the lease alone', () => {
  const machine = new TestMachine();
  for (const command of [grant(7n), put('a', '1', 7n), renew(7n)]) machine.run(command);
  machine.run({ type: 'expire', id: 7n, renewal: 1 });
  expect(machine.contents()).toEqual(['a=1']);
  machine.run({ type: 'expire', id: 7n, renewal: 3 });
  expect(machine.contents()).toEqual([]);
  for (const command of [grant(7n), put('a', '2', 7n)]) machine.run(command);
  machine.run({ type: 'expire', id: 7n, renewal: 3 });
  expect(machine.contents()).toEqual(['a=2']);
});

test('a lease takes the keys that it has at its end, in one revision', () => {
  const machine = new TestMachine();
  for (const command of [grant(1n), ...['c', 'b', 'a'].map((key) => put(key, '1', 1n)), put('b', '2')])
    machine.run(command);
  expect(machine.run(revoke(1n))).toMatchObject({ header: { revision: 6n } });
  expect(machine.contents()).toEqual(['b=2']);
  expect([machine.run(revoke(1n)), machine.run(put('a', '1', 1n))]).toEqual(['leaseNotFound', 'leaseNotFound']);
});

test('a transaction that is refused in its last step changes nothing', () => {
  const machine = new TestMachine();
  const then = [
    { put: 'a', value: '1' },
    { put: 'b', value: '1', lease: 9n },
  ];
  expect(machine.run(txn({ then }))).toBe('leaseNotFound');
  expect([machine.contents(), machine.state.store.revision]).toEqual([[], 1]);
});

test.each([
  ['a stored value', [put('a', 'x'.repeat(900_000))], []],
  ['its own write', [], [{ put: 'a', value: 'x'.repeat(900_000) }]],
])('a transaction that would return %s hundreds of times is refused, and writes nothing', (_, before, writes) => {
  const machine = new TestMachine();
  for (const command of before) machine.run(command);
  const { revision } = machine.state.store;
  const then = (count: number) => [
    { put: 'b', value: '' },
    ...writes,
    ...Array.from({ length: count }, () => ({ get: 'a' })),
  ];
  // Compared here, because a failure would take minutes to print the result.
  const isRefused = machine.run(txn({ then: then(200) })) === 'resultTooLarge';
  expect([isRefused, machine.state.store.revision]).toEqual([true, revision]);
  expect(machine.run(txn({ then: then(3) }))).toHaveProperty('succeeded', true);
});

test.each([
  [
    'counts',
    { success: [{ request: { $case: 'requestRange', value: { ...rangeOf(everyKey, {}), countOnly: true } } }] },
  ],
  ['compares', { compare: [{ ...everyKey, result: pb.Compare_CompareResult.GREATER }] }],
] as const)('a transaction that %s all keys thousands of times is refused early, and writes nothing', (_, nested) => {
  const machine = new TestMachine();
  const keys = 5_000;
  for (let i = 0; i < keys; i++) machine.run(put(`k${i}`, ''));
  const { store } = machine.state;
  const scan = { request: { $case: 'requestTxn', value: pb.TxnRequest.create(nested as never) } } as const;
  const run = (times: number) => {
    const success = [...txnOf({ then: [{ put: 'a', value: '' }] }).success, ...Array<pb.RequestOp>(times).fill(scan)];
    return machine.run({ type: 'txn', request: { compare: [], success, failure: [] }, quotaBytes: Infinity });
  };
  expect([run(20_000), store.revision, store.scanned]).toEqual(['tooManyKeys', 1 + keys, 10_000_000 + keys]);
  expect(run(3)).toHaveProperty('succeeded', true);
});

test('at the quota only what grows the store is refused, and a delete with a compaction frees it', () => {
  const machine = new TestMachine();
  const quota = 2 * (overheadBytes + 2);
  for (const key of ['a', 'b']) expect(machine.run(put(key, '1', 0n, quota))).toHaveProperty('header');
  expect(machine.run(put('c', '1', 0n, quota))).toBe('noSpace');
  expect(machine.run(txn({ then: [{ put: 'c', value: '1' }] }, quota))).toBe('noSpace');
  expect(machine.run(txn({ then: [{ delete: 'a' }], else: [{ put: 'c', value: '1' }] }, quota))).toHaveProperty(
    'succeeded',
  );
  expect(machine.run(put('c', '1', 0n, quota))).toBe('noSpace');
  machine.run(compact(4));
  machine.run(put('c', '1', 0n, quota));
  expect([machine.contents(), machine.bytes]).toEqual([['b=1', 'c=1'], quota]);
});

test('a machine stops if a lease would end a key that is not under it', () => {
  const machine = new TestMachine();
  machine.run(grant(1n));
  machine.run(put('k', 'without a lease'));
  machine.state.leases.get(1n)!.keys.add('k');
  expect(() => machine.run(revoke(1n))).toThrow('a lease ends only the keys that are under it');
});

test('a machine stops if its history is compacted beyond its revision', () => {
  const machine = new TestMachine();
  machine.state.store.compact(5);
  expect(() => machine.run(put('k', ''))).toThrow('no revision is compacted before it exists');
});
