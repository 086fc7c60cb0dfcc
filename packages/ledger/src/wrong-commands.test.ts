import { expect, test } from '@jest/globals';
import { LoneHome, transfer } from '../test/lone-home.js';
import type { LedgerCommand } from './protocol.js';

const good = { type: 'transfer', transfer: transfer('a', '3 to S2'), short: 'queue', durability: 'local' };
const paying = (fields: object) => ({ ...good, transfer: { ...good.transfer, ...fields } });

test.each<[string, unknown]>([
  ['command', null],
  ['type', { type: 'pay' }],
  ['transfer', { type: 'transfer' }],
  ['amount', paying({ amount: 3 })],
  ['amount', paying({ amount: '3' })],
  ['id', paying({ id: 7 })],
  ['from', paying({ from: undefined })],
  ['memo', paying({ memo: Buffer.from('rent') })],
  ['short', { ...good, short: 'Reject' }],
  ['durability', { ...good, durability: true }],
  ['gather', { ...good, gather: 'S2' }],
  ['account', { type: 'attempt-queue' }],
  ['id', { type: 'withdraw', account: 'S1' }],
  ['after', { type: 'pending', account: 'S1', after: 'first' }],
  ['waitMs', { type: 'balance', account: 'S1', requireMajority: true, waitMs: Number.NaN }],
  ['accounts', { type: 'balance-map', accounts: 'S1' }],
  ['accounts', { type: 'open', accounts: ['alice'] }],
  ['id', { type: 'lookup', account: 'S1', id: null }],
  ['after', { type: 'statement', account: 'S1', limit: 5 }],
  ['after', { type: 'log', after: {} }],
  ['from', { type: 'blocks', from: 1.5, limit: 1 }],
  ['address', { type: 'replace', change: { server: 'S2', disk: '0'.repeat(16) } }],
])('a wrong %s is refused, stores nothing, and leaves the server serving (%#)', (field, command) => {
  const home = new LoneHome();
  expect(home.ask(command as LedgerCommand)).toEqual([expect.stringMatching(`^1: invalid_argument: ${field}: must`)]);
  home.transfer('a', '3 to S2');
  expect(home.spendable()).toBe(97n);
});

test.each<[string, unknown]>([
  ['without its options', { type: 'transfer', transfer: good.transfer }],
  ['with null for what is optional', { ...paying({ memo: null }), gather: null }],
  ['with String objects', paying({ id: new String('a'), to: new String('S2') })],
  ['with a field of another command', { ...good, account: 5 }],
])('a transfer %s is executed once', (_, command) => {
  const home = new LoneHome();
  home.ask(command as LedgerCommand);
  expect(home.spendable()).toBe(97n);
  home.transfer('a', '3 to S2');
  expect(home.spendable()).toBe(97n);
});
