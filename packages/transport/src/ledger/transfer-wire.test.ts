import { expect, test } from '@jest/globals';
import type { TransferCommand } from '@synod/ledger';
import { ledgerSession } from './ledger-session-frames.js';
import { readTransferRequest, writeTransferRequest } from './transfer-wire.js';

const payment = { id: 'order', from: 'ann', to: 'shop', amount: 40n };
const fee = { id: 'order/fee', from: 'ann', to: 'fees', amount: 1n, memo: 'fee' };
const group: TransferCommand = {
  type: 'transfer',
  transfer: payment,
  others: [fee],
  short: 'reject',
  durability: 'committed',
  gather: undefined,
};
const request = writeTransferRequest(group);

test('a group crosses a session whole, beside a single transfer', () => {
  const single = { ...group, others: undefined };
  const sent = [group, single].map((command, i) => ({ number: i + 1, request: writeTransferRequest(command) }));
  const { items } = ledgerSession.requestDeserialize(ledgerSession.requestSerialize({ items: sent }));
  expect(items.map((item) => readTransferRequest(item.request!))).toEqual([group, single]);
});

test('a server that ignores the field `group` finds no transfer to execute', () => {
  expect(() => readTransferRequest({ ...request, group: undefined })).toThrow('transfer.id is empty');
});

test('a group without a policy is rejected if it is short, unlike a single transfer', () => {
  expect(readTransferRequest({ ...request, shortPolicy: 0 }).short).toBe('reject');
});

test.each([
  ['more than one sender', { group: { transfers: [payment, { ...fee, from: 'bob' }] } }],
  ['more than one sender', { group: { transfers: [{ ...payment, from: 'bob' }] } }],
  ['1 to 100 transfers', { group: { transfers: [] } }],
  ['only the sender', { transfer: payment }],
  ['transfers[1]: transfer.amount is not in', { group: { transfers: [payment, { ...fee, amount: 0n }] } }],
])('a malformed group is refused: %s', (problem, change) => {
  expect(() => readTransferRequest({ ...request, ...change })).toThrow(problem);
});
