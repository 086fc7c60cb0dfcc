import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { connect } from '@synod/client';
import { until } from '@synod/kernel/testing';
import { temporaryCluster, type TemporaryCluster } from '@synod/lab/internal/cluster';
import { runMain } from '../../../test/run-main.js';
import { exitCodes } from '../../exit-codes.js';

let bank: TemporaryCluster;
beforeAll(async () => {
  bank = await temporaryCluster(3, { initial: 10_000 });
}, 60_000);
afterAll(() => bank.close());

const synod = (...args: string[]) => runMain(...args, '--config', join(bank.directory, 'cluster.yaml'));
const json = async (...args: string[]): Promise<unknown> => JSON.parse((await synod(...args, '--json')).stdout);

async function deposit(to: string, amount: bigint): Promise<void> {
  await bank.local.ledger.transfer({ from: 'S1', to, amount }, { durability: 'committed' });
}

async function openWith100(id: string): Promise<void> {
  await bank.local.ledger.openAccount({ id, home: 'S1' });
  await deposit(id, 100n);
}

/** Runs the command that a note suggests after `label`, split into words by a real shell. */
function follow(note: string, label: string): ReturnType<typeof runMain> {
  const [, line] = new RegExp(`${label}: +synod (.*)`).exec(note)!;
  const words = execFileSync('sh', ['-c', `printf '%s\\n' ${line}`], { encoding: 'utf8' });
  return runMain(...words.trimEnd().split('\n'));
}

describe('a mistyped transfer', () => {
  test.each([
    ['shop', 'typo'],
    ["Jo's shop", '-$1 "x"'],
  ])('of %s is listed and withdrawn by the commands that it prints, and the next is paid', async (account, id) => {
    await openWith100(account);
    const typo = await synod('transfer', account, 'S2', '5000', '--id', id, '--memo', 'oops');
    expect(typo).toMatchObject({ code: exitCodes.done, stdout: expect.stringContaining('pending') });
    await synod('transfer', account, 'S2', '50', '--id', 'meant');
    expect((await follow(typo.stderr, 'to list the queue')).stdout).toMatch(/S2 +5000 +oops\n +meant +S2 +50\n$/);

    const withdrawn = { code: exitCodes.done, stdout: expect.stringContaining('will never be paid: withdrawn') };
    expect(await follow(typo.stderr, 'to take it back')).toMatchObject(withdrawn);
    expect(await follow(typo.stderr, 'to take it back')).toMatchObject(withdrawn);
    expect(await json('account', 'pending', account)).toEqual({ account, transfers: [] });
    expect(await bank.local.ledger.balance(account)).toMatchObject({ spendable: 50n });
  });

  test('cannot be withdrawn once it is paid, nor under a wrong id', async () => {
    await openWith100('late');
    await synod('transfer', 'late', 'S2', '150', '--id', 'typo');
    await deposit('late', 50n);
    expect(await synod('account', 'withdraw', 'late', 'typo')).toEqual({
      code: exitCodes.refused,
      stdout: '',
      stderr: expect.stringContaining('was already paid'),
    });
    expect(await synod('account', 'withdraw', 'late', 'other')).toMatchObject({ code: exitCodes.usage });
  });
});

test('a queue of several pages is listed whole (large)', async () => {
  await openWith100('long');
  const transfers = Array.from({ length: 2001 }, (_, i) => ({ id: `t${i}`, from: 'long', to: 'S2', amount: 500n }));
  await bank.local.ledger.transferBatch(transfers);
  expect(await json('account', 'pending', 'long')).toMatchObject({ transfers: transfers.map(({ id }) => ({ id })) });
});

test('a transfer in no block says why its receiver has nothing yet, and the repeat that it suggests pays once', async () => {
  await openWith100('cy');
  const { stderr } = await synod('transfer', 'S2', 'cy', '5');
  expect(stderr).toContain('--commit-interval-ms');
  const [, flags] = /repeat the command with (.*)/.exec(stderr)!;
  expect(await synod('transfer', 'S2', 'cy', '5', ...flags!.split(' '))).toMatchObject({ stderr: '' });
  await deposit('cy', 1n);
  expect(await bank.local.ledger.balance('cy')).toMatchObject({ committed: 106n });
  expect(await synod('transfer', 'S2', 'S3', '5', '--json')).toMatchObject({ stderr: '' });
});

test('one account answers to both Unicode forms of its name in every command', async () => {
  const composed = 'caf\u00e9';
  const decomposed = 'cafe\u0301';
  expect(await synod('account', 'open', decomposed, '--home', 'S2')).toMatchObject({ code: exitCodes.done });
  expect(await synod('account', 'open', composed, '--home', 'S3')).toMatchObject({ code: exitCodes.refused });
  await synod('transfer', 'S2', composed, '9', '--require-commit');
  expect(await json('transfer', composed, 'S1', '99', '--id', 'x')).toMatchObject({ status: 'pending' });
  expect(await json('account', 'balance', composed)).toMatchObject({ account: decomposed, committed: 9, pending: 1 });
  expect(await json('account', 'statement', composed)).toMatchObject({ movements: [{ amount: 9 }] });
  expect(await json('account', 'lookup', composed, 'x')).toMatchObject({ transfer: { from: decomposed } });
  expect(await json('account', 'pending', composed)).toMatchObject({ transfers: [{ id: 'x' }] });
  expect(await json('account', 'withdraw', composed, 'x')).toMatchObject({ status: 'rejected' });
});

test.each([
  ['NFD', 'NFC'],
  ['NFC', 'NFD'],
])('transfers of an account that was opened in %s keep their order if the first writes %s', async (opened, other) => {
  const name = `Jos\u00e9 ${opened}`;
  await openWith100(name.normalize(opened));
  const client = connect(bank.local.addresses[0]!.address);
  try {
    const pay = (form: string) => ({ from: name.normalize(form), to: 'S2', amount: 60n });
    const results = await client.ledger.transferBatch([pay(other), pay(opened)], { short: 'reject' });
    expect(results).toMatchObject([{ status: 'local' }, { status: 'rejected' }]);
  } finally {
    client.close();
  }
});

describe('--require-commit', () => {
  const pay = (from: string, amount: string, ...flags: string[]) =>
    synod('transfer', from, 'S2', amount, '--require-commit', ...flags);

  test('succeeds with a block, and refuses a short transfer without queueing it', async () => {
    await openWith100('buyer');
    expect(await pay('buyer', '60')).toMatchObject({ code: 0, stdout: expect.stringContaining('in a block') });
    expect(await pay('buyer', '60')).toEqual({
      code: exitCodes.refused,
      stdout: '',
      stderr: expect.stringContaining('insufficient funds'),
    });
    expect(await bank.local.ledger.balance('buyer')).toMatchObject({ committed: 40n, pending: 0 });
  });

  test('calls the outcome unknown if an earlier request has queued the id', async () => {
    await openWith100('eager');
    await synod('transfer', 'eager', 'S2', '500', '--id', 'order');
    expect(await pay('eager', '500', '--id', 'order')).toMatchObject({
      code: exitCodes.unknown,
      stderr: expect.stringContaining('synod account withdraw eager order'),
    });
  });

  test.each([
    ['--short', 'queue', exitCodes.usage],
    ['--durability', 'local', exitCodes.usage],
    ['--short', 'reject', exitCodes.done],
  ])('with %s %s exits with %i', async (flag, value, code) => {
    expect(await pay('S1', '1', flag, value)).toMatchObject({ code });
  });

  test('calls the outcome unknown without a majority, and a repeat then pays once (large)', async () => {
    await openWith100('alone');
    await Promise.all([bank.local.crash('S2'), bank.local.crash('S3')]);
    const unknown = await pay('alone', '10', '--id', 'order', '--timeout', '3');
    await Promise.all([bank.local.restart('S2'), bank.local.restart('S3')]);
    expect(unknown).toEqual({
      code: exitCodes.unknown,
      stdout: '',
      stderr: expect.stringMatching(/is executed, but .* repeat it with --id order/),
    });
    expect(await pay('alone', '10', '--id', 'order')).toMatchObject({ code: exitCodes.done });
    expect(await bank.local.ledger.balance('alone')).toMatchObject({ committed: 90n });
  }, 60_000);
});

test('clients that were given one server, and only opened or listed accounts, go on without it (large)', async () => {
  const { address } = bank.local.addresses[2]!;
  const opener = connect(address);
  const lister = connect(address);
  try {
    await opener.ledger.openAccount({ id: 'first', home: 'S1' });
    await lister.ledger.accounts().next();
    await until(() => opener.servers.length === 3 && lister.servers.length === 3);
    await bank.local.crash('S3');
    expect(await opener.ledger.openAccount({ id: 'second', home: 'S1' })).toEqual({ id: 'second', home: 'S1' });
    expect(await lister.ledger.accounts().next()).toMatchObject({ value: { account: 'S1' } });
  } finally {
    opener.close();
    lister.close();
  }
}, 60_000);
