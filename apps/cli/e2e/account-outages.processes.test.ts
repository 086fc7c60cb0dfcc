// What a program learns about its accounts while servers are away.
import { join } from 'node:path';
import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';
import { temporaryCluster, type TemporaryCluster } from '@synod/lab/internal/cluster';
import { runMain } from '../test/run-main.js';

jest.setTimeout(120_000);

let bank: TemporaryCluster;
beforeEach(async () => {
  bank = await temporaryCluster(3, { initial: 100 });
});
afterEach(() => bank.close());

const synod = (...args: string[]) => runMain(...args, '--config', join(bank.directory, 'cluster.yaml'));
const json = async (...args: string[]): Promise<unknown> => JSON.parse((await synod(...args, '--json')).stdout);

test('an outcome has the code of its reason, and a pending transfer that of its present reason', async () => {
  const { ledger } = bank.local;
  const pay = (id: string, amount: bigint, options = {}) =>
    ledger.transfer({ id, from: 'S1', to: 'S2', amount }, options);
  const reject = { short: 'reject' };
  expect(await pay('paid', 1n)).not.toHaveProperty('reasonCode');
  const gather = bank.local.servers;
  expect(await pay('a', 200n, { ...reject, gather })).toMatchObject({ reasonCode: 'insufficient_funds' });
  expect(await json('transfer', 'S1', 'S2', '200', '--id', 'a', '--require-commit')).toMatchObject({
    error: { code: 'refused', reasonCode: 'insufficient_funds' },
  });

  await bank.local.crash('S3');
  expect(await pay('b', 200n, reject)).toMatchObject({ status: 'rejected', reasonCode: 'incomplete_round' });
  expect(await pay('c', 200n)).toMatchObject({ status: 'pending', reasonCode: 'incomplete_round' });
  expect(await pay('d', 1n, reject)).toMatchObject({ status: 'rejected', reasonCode: 'behind_pending' });
  expect(await json('account', 'withdraw', 'S1', 'c')).toMatchObject({ reasonCode: 'withdrawn' });

  await bank.local.crash('S2');
  expect(await pay('e', 1n, { durability: 'committed' })).toMatchObject({ status: 'local', reasonCode: 'no_quorum' });
  expect(await json('transfer', 'S1', 'S2', '200', '--id', 'f')).toMatchObject({ reasonCode: 'no_quorum' });
  expect(await pay('g', 1n)).toMatchObject({ status: 'pending', reasonCode: 'behind_pending' });
  expect((await synod('account', 'lookup', 'S1', 'f')).stdout).toContain('still pending (no majority)');

  await Promise.all([bank.local.restart('S2'), bank.local.restart('S3')]);
  await bank.local.untilLinked('S1');
  expect(await pay('f', 200n)).toMatchObject({ reason: 'still pending', reasonCode: 'insufficient_funds' });
  expect((await synod('account', 'pending', 'S1')).stderr).toBe(
    'f is pending: insufficient funds; the others wait behind it\n',
  );
  expect(await ledger.lookup('S1', 'b')).toMatchObject({ reasonCode: 'incomplete_round' });
});

test('a committed balance is read while the home is down, and without a majority only on request', async () => {
  const { ledger } = bank.local;
  await ledger.openAccount({ id: 'zoë', home: 'S1' });
  await ledger.transfer({ from: 'S1', to: 'zoë', amount: 30n }, { durability: 'committed' });
  await ledger.transfer({ from: 'zoë', to: 'S2', amount: 5n });
  await bank.local.crash('S1');
  expect(await json('account', 'balance', 'zoë'.normalize('NFD'), '--committed')).toMatchObject({ committed: 30 });
  expect((await synod('account', 'balance', 'zoë', '--timeout', '0.5')).stderr).toContain('--committed');
  await expect(ledger.committedBalance('nobody')).rejects.toMatchObject({ code: 'unknown_account' });

  await bank.local.crash('S3');
  await expect(ledger.committedBalance('zoë')).rejects.toMatchObject({ code: 'no_quorum', definite: true });
  expect(await ledger.committedBalance('zoë', { requireMajority: false })).toBe(30n);
});

test('a followed statement outlasts its home and its own time limit, and ends with its signal', async () => {
  const { ledger } = bank.local;
  const pay = (id: string) => ledger.transfer({ id, from: 'S2', to: 'S1', amount: 1n }, { durability: 'committed' });
  const stop = new AbortController();
  let warned = () => {};
  const options = { follow: true, signal: stop.signal, timeoutMs: 1000, onWarning: () => warned() };
  const stream = ledger.statement('S1', options);
  await pay('first');
  expect(await stream.next()).toMatchObject({ value: { number: 1, id: 'first' } });

  await bank.local.crash('S1');
  const second = stream.next();
  await new Promise<void>((resolve) => (warned = resolve));
  await pay('second');
  await bank.local.restart('S1');
  expect(await second).toMatchObject({ value: { number: 2, id: 'second' } });

  const end = stream.next();
  stop.abort();
  expect(await end).toEqual({ done: true, value: undefined });

  const following = ['account', 'statement', 'S1', '--follow', '--after', '2', '--limit', '1'];
  const [printed] = await Promise.all([json(...following), pay('third')]);
  expect(printed).toMatchObject({ number: 3, id: 'third', balance: 103 });
  expect((await synod(...following)).stdout).toMatch(/Z {2}3 {2}third {2}\+1 from S2 {2}balance 103\n$/);
  expect((await synod(...following, '--csv')).stdout).toMatch(/local_time\r\n3,3,"third",.*\r\n$/);
});
