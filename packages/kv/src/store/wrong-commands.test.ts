// A replica encodes a command before it logs it, and answers an error of the codec with `invalid_argument`.
import { expect, test } from '@jest/globals';
import { commandCodec, type Command } from './commands.js';

const key = Buffer.from('color');
const put = (fields: object) => ({ type: 'put', quotaBytes: 1, request: { key, value: key, lease: 0n, ...fields } });
const emptyTxn = { compare: [], success: [], failure: [] };
const txn = (fields: object) => ({ type: 'txn', quotaBytes: 1, request: { ...emptyTxn, ...fields } });
const nested = { request: { $case: 'requestTxn', value: { ...emptyTxn, success: [{}] } } };

test.each<[string, unknown]>([
  ['a key of text', put({ key: 'color' })],
  ['a value of text', put({ value: 'blue' })],
  ['a value that is a number', put({ value: 5 })],
  ['an empty operation', txn({ failure: [{}] })],
  ['an empty operation in a nested transaction', txn({ success: [nested] })],
  ['a comparison of an unknown kind', txn({ compare: [{ key, targetUnion: { $case: 'size', value: 1n } }] })],
  ['a URL that is no text', { type: 'advertise', server: 'S1', url: [] }],
])('a command with %s is refused', (_, command) => {
  expect(() => commandCodec.encode(command as Command)).toThrow(expect.objectContaining({ code: 'invalid_argument' }));
});

test('a value that is an array of bytes is encoded as those bytes', () => {
  const encoded = commandCodec.encode(put({ value: [1, 2] }) as Command);
  expect(commandCodec.decode(encoded)).toMatchObject({ request: { value: Buffer.from([1, 2]) } });
});
