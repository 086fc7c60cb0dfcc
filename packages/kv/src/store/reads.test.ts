import { expect, test } from '@jest/globals';
import { commands, seeded, TestMachine, txn, write } from '../../test/commands.js';
import { keysOf, rangeOf } from '../protocol/requests.js';
import { pb } from '../protocol/protocol.js';

const { RangeRequest_SortOrder: Order, RangeRequest_SortTarget: Target } = pb;
const byValue = (sortOrder: pb.RangeRequest_SortOrder, fields: Partial<pb.RangeRequest> = {}): pb.RangeRequest => {
  return { ...rangeOf(keysOf('', true)), sortOrder, sortTarget: Target.VALUE, ...fields };
};
const read = (value: pb.RangeRequest): pb.RequestOp => ({ request: { $case: 'requestRange', value } });

function filled(): TestMachine {
  const [machine, random] = [new TestMachine(), seeded(1)];
  for (let i = 0; i < 50; i++) machine.run(commands.put(`k${i}`, `v${Math.floor(random() * 10)}`));
  return machine;
}

test('ranges that sort by value return the same in a transaction as alone, with ties and with its own puts', () => {
  const machine = filled();
  const ranges = () => [byValue(Order.ASCEND), byValue(Order.DESCEND), byValue(Order.ASCEND, { revision: 20n })];
  const result = machine.txn(txn([write('k7', 'v5'), write('new', 'v3'), ...ranges().map(read)])) as pb.TxnResponse;
  const together = result.responses.slice(2).map(({ response }) => response!.value);
  expect(together).toEqual(ranges().map((range) => machine.range(range)));
});

test('a transaction does not compare the values again for each range that sorts by them', () => {
  const machine = filled();
  let reads = 0;
  for (const change of machine.state.store.log) {
    const { value } = change;
    Object.defineProperty(change, 'value', {
      get: () => {
        reads++;
        return value;
      },
    });
  }
  machine.txn(txn(Array.from({ length: 100 }, () => read(byValue(Order.ASCEND, { limit: 1n })))));
  expect(reads).toBeLessThan(2_000);
});
