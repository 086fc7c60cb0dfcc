import { expect, test } from '@jest/globals';
import { readDump } from './read-dump.js';

const paid = { id: '1-1', from: 'S1', to: 'S2', amount: 60, seq: 1 };
const block = { seq: 1, ballot: [1, 'S2'], hash: 'b1', previous: 'genesis', txs: [paid] };
const server = { blocks: [block], local: [], balances: { S1: 40, S2: 160 } };
const sound = {
  initial: { S1: 100, S2: 100 },
  servers: { S1: server, S2: null },
  acked: [paid],
  rejected: [],
  unknown: [],
  submitted: [paid],
};

function withServer(fields: object): object {
  return { ...sound, servers: { S1: { ...server, ...fields } } };
}

function withBlock(fields: object): object {
  return withServer({ blocks: [{ ...block, ...fields }] });
}

function withTransfer(fields: object): object {
  return { ...sound, acked: [{ ...paid, ...fields }] };
}

test('amounts are read as bigints from numbers and strings, and only a balance may be negative', () => {
  const dump = withServer({ balances: { S1: -1, S2: '-18446744073709551615' } });
  const read = readDump(JSON.stringify({ ...dump, initial: { S1: 0, S2: '18446744073709551615' } }));
  expect(read.initial).toEqual({ S1: 0n, S2: 2n ** 64n - 1n });
  expect(read.servers['S1']?.balances).toEqual({ S1: -1n, S2: 1n - 2n ** 64n });
});

test('optional fields are kept, unknown ones are dropped, and a lost disk stays null', () => {
  const opening = { seq: null, memo: 'rent', opensAt: 'S1', owner: 'S2' };
  const read = readDump(JSON.stringify({ ...withTransfer({ ...opening, note: 1 }), note: 1 }));
  expect(read.acked).toEqual([{ ...paid, ...opening, amount: 60n }]);
  expect(read).not.toHaveProperty('note');
  expect(read.homes).toEqual({});
  expect(read.servers['S2']).toBeNull();
});

test('a server named __proto__ is ignored', () => {
  const text = JSON.stringify(sound).replace('"servers":{', '"servers":{"__proto__":null,');
  expect(Object.getPrototypeOf(readDump(text).servers)).toBe(Object.prototype);
});

test.each<[string, unknown]>([
  ['top level: is a list, not an object', []],
  ['homes: is null, not an object', { ...sound, homes: null }],
  ['rejected: is an object, not a list', { ...sound, rejected: {} }],
  ['rejected.1: is a number, not a string', { ...sound, rejected: ['1-2', 3] }],
  ['initial.a\\u000ab: is not a whole number', { ...sound, initial: { 'a\nb': 1.5 } }],
  ['acked.0.seq: is missing', withTransfer({ seq: undefined })],
  ['acked.0.seq: is a string, not a number', withTransfer({ seq: '1' })],
  ['acked.0.seq: is not an integer', withTransfer({ seq: 1.5 })],
  ['acked.0.seq: is not between -(2^53-1) and 2^53-1', withTransfer({ seq: 2 ** 53 })],
  ['acked.0.memo: is null, not a string', withTransfer({ memo: null })],
  ['acked.0.amount: is not a whole number from 0 up', withTransfer({ amount: -1 })],
  ['acked.0.amount: is not a whole number from 0 up', withTransfer({ amount: '-0' })],
  ['acked.0.amount: is not a whole number', withTransfer({ amount: '1'.repeat(21) })],
  ['acked.0.amount: has too many digits for a JSON number, and must be a string', withTransfer({ amount: 2 ** 53 })],
  ['servers.S1.missing.1: is less than 1', withServer({ missing: [1, 0] })],
  ['servers.S1.blocks.0.ballot: is not a list of two items', withBlock({ ballot: [1, 'S1', 2] })],
  ['servers.S1.blocks.0.change.disk: is missing', withBlock({ change: { server: 'S1' } })],
])('a dump is refused with "%s" (%#)', (problem, dump) => {
  const message = `${problem}; expected a ledger dump, as written by --dump`;
  expect(() => readDump(JSON.stringify(dump))).toThrow(expect.objectContaining({ code: 'invalid_argument', message }));
});
