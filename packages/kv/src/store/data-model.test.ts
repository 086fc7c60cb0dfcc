// The rules of etcd's data model, one at a time.
import { describe, expect, test } from '@jest/globals';
import { commands, TestMachine } from '../../test/commands.js';
import { keysOf, rangeOf, txnOf } from '../protocol/requests.js';
import type { Condition, Transaction } from '../index.js';
import { isRead, pb } from '../protocol/protocol.js';
import { commandCodec, type Command } from './commands.js';
import { validateTxn } from './validate.js';

const { put, txn, compact, grant, renew, revoke } = commands;

function machineAfter(...history: Command[]) {
  const machine = new TestMachine();
  for (const command of history) machine.run(command);
  return machine;
}

const changesOf = ({ state }: TestMachine) => state.store.log.map(({ key, mod }) => `${key} ${mod}`);
const nested = (transaction: Transaction): pb.RequestOp => ({
  request: { $case: 'requestTxn', value: txnOf(transaction) },
});

/** A transaction whose first branch ends with another one. */
function withNested(outer: Transaction, inner: Transaction) {
  const request = txnOf(outer);
  request.success.push(nested(inner));
  return { type: 'txn', request, quotaBytes: Infinity } as const;
}

describe('revisions', () => {
  test('each command that changes keys takes the next one, however many it changes', () => {
    const then = ['b', 'c'].map((key) => ({ put: key, value: '' }));
    const machine = machineAfter(put('a', ''), txn({ then }), commands.delete('none'), commands.delete('', true));
    expect(changesOf(machine)).toEqual(['a 2', 'b 3', 'c 3', 'a 4', 'b 4', 'c 4']);
  });

  test('a key keeps its create revision and counts its versions until it is deleted', () => {
    const machine = machineAfter(put('a', '1'), put('a', '2'));
    expect(machine.state.store.get('a')).toMatchObject({ create: 2, mod: 3, version: 2 });
    for (const command of [commands.delete('a'), put('a', '3')]) machine.run(command);
    expect(machine.state.store.get('a')).toMatchObject({ create: 5, mod: 5, version: 1 });
  });

  test('a past one has its keys, and one that is compacted or still to come is refused', () => {
    const machine = machineAfter(put('a', '1'), put('b', '1'), put('b', '2'), commands.delete('a'), compact(3));
    expect([2, 3, 6].map((at) => machine.contents(at))).toEqual(['compacted', ['a=1', 'b=1'], 'futureRevision']);
  });

  test('a compaction goes neither back nor beyond the current one', () => {
    const machine = machineAfter(put('a', '1'), put('a', '2'), compact(3));
    expect([machine.run(compact(2)), machine.run(compact(4))]).toEqual(['compacted', 'futureRevision']);
  });
});

describe('a range', () => {
  test('of one key or one prefix ends where that does', () => {
    const machine = machineAfter(...['a', 'ab', 'b', 'ba', 'c'].map((key) => put(key, '')));
    for (const command of [commands.delete('a'), commands.delete('b', true)]) machine.run(command);
    expect(machine.contents()).toEqual(['ab=', 'c=']);
  });

  test('is filtered and sorted before its limit applies', () => {
    const machine = machineAfter(...['d', 'c', 'b', 'a'].map((key) => put(key, '')));
    const { ASCEND, DESCEND } = pb.RangeRequest_SortOrder;
    const first = (fields: Partial<pb.RangeRequest>) => {
      const request = { sortTarget: pb.RangeRequest_SortTarget.CREATE, limit: 1n, ...fields };
      return String((machine.range(rangeOf(keysOf('', true), request)) as pb.RangeResponse).kvs[0]!.key);
    };
    expect([first({ sortOrder: ASCEND }), first({ sortOrder: DESCEND, maxCreateRevision: 3n })]).toEqual(['d', 'c']);
  });
});

describe('a transaction', () => {
  test.each<[Condition[], boolean]>([
    [[{ key: 'a', value: '2' }], true],
    [[{ key: 'a', value: '1' }], false],
    [[{ key: 'a', op: '!=', value: '2' }], false],
    [[{ key: 'a', op: '>', version: 2 }], false],
    [[{ key: 'a', op: '<', version: 2 }], false],
    [[{ key: 'a', createRevision: 2 }], true],
    [[{ key: 'a', modRevision: 2 }], false],
    [[{ key: '', prefix: true, version: 1 }], false],
    [[{ key: 'none', version: 0 }], true],
    [[{ key: 'none', createRevision: 2 }], false],
    [[{ key: 'none', value: '' }], false],
    [['a', 'b'].map((key) => ({ key, version: 1 })), false],
  ])('takes the branch that its conditions decide: %j is %s', (conditions, succeeded) => {
    const machine = machineAfter(put('a', '1'), put('a', '2'), put('b', '1'));
    const command = txn({ if: conditions, then: [{ put: 'z', value: true }], else: [{ put: 'z', value: false }] });
    expect(machine.run(command)).toMatchObject({ succeeded });
    expect(machine.contents().at(-1)).toBe(`z=${succeeded}`);
  });

  test('changes nothing if a nested step or a read is refused', () => {
    const machine = machineAfter(put('a', '1'), put('a', '2'), compact(3));
    const outer = { then: [{ put: 'b', value: '' }] };
    const reading = txnOf(outer);
    reading.success.push({ request: { $case: 'requestRange', value: rangeOf(keysOf('a'), { revision: 2n }) } });
    expect([
      machine.run(withNested(outer, { then: [{ put: 'c', value: '', lease: 9n }] })),
      machine.run({ type: 'txn', request: reading, quotaBytes: Infinity }),
      machine.contents(),
    ]).toEqual(['leaseNotFound', 'compacted', ['a=2']]);
  });

  test('may not write a key twice in any branch, or have more than 128 operations at any depth', () => {
    const write = { put: 'a', value: '' };
    const reads = Array.from({ length: 65 }, () => ({ get: 'a' }));
    expect(() => validateTxn(txnOf({ then: [write, write] }))).toThrow('duplicate key');
    expect(() => validateTxn(txnOf({ else: [write, { delete: 'a' }] }))).toThrow('duplicate key');
    expect(() => validateTxn(withNested({ then: [write] }, { else: [write] }).request)).toThrow('duplicate key');
    expect(() => validateTxn(withNested({ then: reads }, { then: reads }).request)).toThrow('too many operations');
  });

  test('is a read only if no branch writes, at any depth', () => {
    const writes = [{ delete: 'a' }];
    const requests = [
      txnOf({ then: [{ get: 'a' }] }),
      txnOf({ else: writes }),
      withNested({}, { then: writes }).request,
    ];
    expect(requests.map((request) => isRead('txn', request))).toEqual([true, false, false]);
  });
});

describe('a lease', () => {
  test('is not granted a second time, which would lose its keys', () => {
    const machine = machineAfter(grant(1n), put('a', '', 1n));
    expect(machine.run(grant(1n))).toBe('leaseExists');
  });

  test('is not ended by the expiry of an earlier lease with its id', () => {
    const machine = machineAfter(grant(1n));
    const { renewal } = machine.state.leases.get(1n)!;
    for (const command of [revoke(1n), grant(1n), { type: 'expire', id: 1n, renewal } as const]) machine.run(command);
    expect([...machine.state.leases.keys()]).toEqual([1n]);
  });

  test('that has ended is not renewed', () => {
    expect(machineAfter(grant(1n), revoke(1n)).run(renew(1n))).toMatchObject({ TTL: 0n });
  });
});

test('a snapshot keeps the revisions, the history, and each lease with its keys and its last renewal', async () => {
  const machine = machineAfter(grant(-7n), put('a', '1', -7n), put('b', '1'), put('b', '2'), compact(3), renew(-7n));
  const restored = new TestMachine();
  await restored.restore(machine.snapshot());
  expect([2, 3, 0].map((at) => restored.contents(at))).toEqual(['compacted', ['a=1', 'b=1'], ['a=1', 'b=2']]);
  restored.run({ type: 'expire', id: -7n, renewal: 6 });
  expect([restored.contents(), restored.state.store.revision]).toEqual([['b=2'], 5]);
});

test.each<[string, Command]>([
  ['a put', put('a', '1', -7n, 1_000)],
  ['a transaction', txn({}, 1_000)],
  ['an expiry', { type: 'expire', id: -7n, renewal: 5 }],
])('the log keeps all that decides the outcome of %s', (_, command) => {
  expect(commandCodec.decode(commandCodec.encode(command))).toEqual(command);
});
