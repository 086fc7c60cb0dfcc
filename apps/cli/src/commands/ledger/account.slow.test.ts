import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { connect, SynodError } from '@synod/client';
import { temporaryCluster, type TemporaryCluster } from '@synod/lab/internal/cluster';
import { runMain } from '../../../test/run-main.js';
import { exitCodes } from '../../exit-codes.js';
import { csvRow } from './account-answers.js';
import { Zone } from './iso-date.js';

let bank: TemporaryCluster;
let config: string;
beforeAll(async () => {
  bank = await temporaryCluster(3, { initial: 100 });
  config = join(bank.directory, 'cluster.yaml');
}, 60_000);
afterAll(() => bank.close());

const synod = (...args: string[]) => runMain(...args, '--config', config);
const json = async (...args: string[]): Promise<unknown> => JSON.parse((await synod(...args, '--json')).stdout);

test('of two servers that open one name at once with different homes, one succeeds', async () => {
  const { ledger } = bank.local;
  const results = await Promise.allSettled(
    ['S1', 'S2'].map((server) => ledger.openAccount({ id: 'race', home: server }, { server })),
  );
  expect(results.filter(({ status }) => status === 'rejected')).toMatchObject([
    { reason: { code: 'exists', definite: true } },
  ]);
});

test('an account is opened, paid, looked up and stated from the shell, with its memo escaped', async () => {
  expect(await json('account', 'open', 'cy', '--home', 'S2')).toEqual({ accounts: [{ id: 'cy', home: 'S2' }] });
  expect(await synod('account', 'open', 'cy', '--home', 'S2')).toMatchObject({ code: exitCodes.done });
  expect(await synod('account', 'open', 'cy', '--home', 'S3')).toMatchObject({ code: exitCodes.refused });
  const memo = '=1+1\u001b[2J\n';
  const paid = await synod('transfer', 'S2', 'cy', '45', '--id', 'gift', '--memo', memo, '--durability', 'committed');
  expect(paid.stdout).toBe('gift  S2 → cy: 45 "=1+1\\u001b[2J\\n"  local, in a block\n');
  expect(await json('account', 'lookup', 'S2', 'gift')).toMatchObject({
    transfer: { to: 'cy', memo, committed: true },
  });
  expect(await json('account', 'lookup', 'S2', 'other')).toEqual({ transfer: null });
  expect(await json('account', 'balance', 'cy')).toMatchObject({ home: 'S2', spendable: 45 });
  expect(await json('account', 'statement', 'S2')).toMatchObject({ movements: [{ amount: -45, balance: 55, memo }] });
  expect((await synod('account', 'statement', 'cy')).stdout).toContain('=1+1\\u001b[2J\\u000a\n');
  expect((await synod('account', 'statement', 'cy', '--csv')).stdout).toMatch(
    /,"gift","S2",45,45,"'=1\+1.*",[\dT:.-]+Z,[\d-]+ [\d:]+\r\n$/,
  );
  expect((await synod('account', 'list')).stdout).toMatch(/^ {2}cy +S2 +45$/m);
});

test('a statement of a period has its movements with their times, between two balances', async () => {
  await synod('account', 'open', 'may', '--home', 'S2');
  await synod('transfer', 'S3', 'may', '4', '--id', 'paid', '--durability', 'committed');
  const { movements } = (await json('account', 'statement', 'may')) as { movements: [{ time: number }] };
  const time = new Date(movements[0].time).toISOString();
  const later = new Date(movements[0].time + 1).toISOString();
  expect(await synod('account', 'statement', 'may', '--since', time, '--until', later, '--require-majority')).toEqual({
    code: exitCodes.done,
    stdout: expect.stringMatching(`^opening balance: 0\\n.*\\n +${time} .* paid .*\\nclosing balance: 4\\n$`),
    stderr: expect.stringMatching(`^warning: the statement of may is not final: .* dated ${later} or later.*\\n$`),
  });
  const empty = (balance: number) => ({
    movements: [],
    openingBalance: balance,
    closingBalance: balance,
    warnings: [],
  });
  expect(await json('account', 'statement', 'may', '--until', time)).toMatchObject(empty(0));
  expect(await json('account', 'statement', 'may', '--since', later)).toMatchObject(empty(4));
  expect(await json('account', 'balance', 'may', '--require-majority')).toMatchObject({ committed: 4 });
  expect(await json('account', 'lookup', 'S3', 'paid', '--require-majority')).toMatchObject({
    transfer: { to: 'may' },
  });
});

test('a payment that no block holds stands above the closing balance, and its period becomes final with a later block', async () => {
  await synod('account', 'open', 'june', '--home', 'S2');
  await synod('transfer', 'S3', 'june', '9', '--durability', 'committed');
  await synod('account', 'balance', 'june', '--require-majority');
  await synod('transfer', 'june', 'S3', '2', '--id', 'rent');
  const { movements } = (await json('account', 'statement', 'june')) as { movements: [{ time: number }] };
  const period = ['account', 'statement', 'june', '--until', new Date(movements[0].time + 1).toISOString()];
  expect(await json(...period)).toMatchObject({
    final: false,
    closingBalance: 9,
    uncommitted: { amount: 2, transfers: [{ id: 'rent', to: 'S3', amount: 2 }] },
    warnings: [{ code: 'SYNOD_STATEMENT_NOT_FINAL' }, { code: 'SYNOD_STATEMENT_UNCOMMITTED' }],
  });
  expect((await synod(...period)).stdout).toMatch(
    /\n\npaid, but in no block yet.*: 2\n.*\n +rent +S3 +2\n\nclosing balance: 9\n$/,
  );
  expect((await synod(...period, '--csv')).stdout).not.toContain('rent');

  await synod('transfer', 'june', 'S3', '2', '--id', 'rent', '--durability', 'committed');
  await synod('transfer', 'june', 'S3', '1', '--id', 'later');
  expect(await json(...period)).toMatchObject({
    final: true,
    closingBalance: 9,
    uncommitted: { amount: 1 },
    warnings: [],
  });
  expect((await synod(...period)).stdout).toMatch(
    /^opening balance: 0\n[^]* later +S3 +1\n\nfinal: this period will not change\nclosing balance: 9\n$/,
  );
});

test('a statement that `--limit` cuts short is not final, and an empty period is pointed out', async () => {
  await synod('account', 'open', 'july', '--home', 'S2');
  for (const id of ['a', 'b', 'c']) await synod('transfer', 'S3', 'july', '1', '--id', id, '--durability', 'committed');
  const { movements } = (await json('account', 'statement', 'july')) as { movements: { time: number }[] };
  const period = ['account', 'statement', 'july', '--until', new Date(movements[2]!.time).toISOString()];
  const cutShort = { final: false, warnings: [{ code: 'SYNOD_STATEMENT_CUT_SHORT' }] };
  expect(await json(...period, '--limit', '1')).toMatchObject(cutShort);
  expect(await json(...period, '--limit', '2')).toMatchObject({ final: true, warnings: [] });
  const sameDay = await synod('account', 'statement', 'july', '--since', '2020-05-01', '--until', '2020-05-01');
  expect(sameDay).toMatchObject({ code: exitCodes.done, stderr: expect.stringContaining('the period is empty') });
});

test('`--zone` applies to the bounds and to the times, except for the released column of the CSV', async () => {
  await synod('account', 'open', 'august', '--home', 'S2');
  await synod('transfer', 'S3', 'august', '1', '--id', 'd', '--durability', 'committed');
  const { movements } = (await json('account', 'statement', 'august')) as { movements: [{ time: number }] };
  const { time } = movements[0];
  const inIndia = new Date(time + 5.5 * 3_600_000).toISOString().replace('Z', '');
  const inZone = ['account', 'statement', 'august', '--since', inIndia, '--zone', 'Asia/Kolkata'];
  expect((await synod(...inZone)).stdout).toContain(`${inIndia}+05:30`);
  const times = `${new Date(time).toISOString()},${inIndia.replace('T', ' ').slice(0, 19)}\r\n`;
  expect((await synod(...inZone, '--csv')).stdout).toMatch(/,memo,time,local_time\r\n/);
  expect((await synod(...inZone, '--csv')).stdout).toContain(times);
  expect(await json('account', 'statement', 'august', '--since', inIndia)).toMatchObject({ movements: [] });
});

test.each([new Date('no date'), Number.NaN, Infinity, '2026-05-01', null])('the bound %p is refused', async (since) => {
  const stream = bank.local.ledger.statement('S1', { since: since as number });
  await expect(stream.next()).rejects.toMatchObject({ code: 'invalid_argument' });
});

test.each([
  [['account', 'statement', 'S1', '--since', '2026-06', '--until', '2026-05'], exitCodes.usage, 'must not be after'],
  [['account', 'statement', 'S1', '--zone', 'Europe/Berlim'], exitCodes.usage, 'the name of a time zone'],
  [['transfer', 'S1', 'nobody', '1'], exitCodes.refused, 'there is no account "nobody"'],
  [['account', 'statement', 'nobody'], exitCodes.refused, "there is no account 'nobody'"],
  [['account', 'open', 'a/b', '--home', 'S1'], exitCodes.usage, 'is not a name for an account'],
  [['account', 'open', 'dee', '--home', 'S9'], exitCodes.refused, 'there is no server "S9"'],
  [['transfer', 'S1', 'S2', '1', '--memo', 'x'.repeat(257)], exitCodes.usage, 'longer than 256 bytes'],
])('bad request %# gets one clear error', async (args, code, message) => {
  expect(await synod(...args)).toEqual({ code, stdout: '', stderr: expect.stringContaining(message) });
});

test.each(['=1', '+1', '-1', '@a', '\t=1', '\r=1', ' =1', '007', '1-1'])('the text %j stays text in CSV', (text) => {
  const row = csvRow(
    { number: 1, height: 1, id: text, other: text, amount: -1n, balance: 0n, memo: text },
    new Zone('UTC'),
  );
  expect(row).toMatch(/^1,1,"'[^"]+","'[^"]+",-1,0,"'[^"]+",,\r\n$/);
});

test('accounts and statements come in pages, and a new client finds any home (large)', async () => {
  const client = connect(bank.local.addresses[2]!.address);
  try {
    const many = Array.from({ length: 1100 }, (_, i) => ({ id: `c${i}`, home: 'S1' }));
    expect(await bank.local.ledger.openAccounts(many)).toEqual(many);
    const listed = [];
    for await (const { account } of bank.local.ledger.accounts()) listed.push(account);
    expect(listed.slice(-1100)).toEqual(many.map(({ id }) => id));
    const [known, unknown] = await Promise.allSettled([client.ledger.balance('c1099'), client.ledger.balance('c1100')]);
    expect([known, unknown]).toMatchObject([{ value: { home: 'S1' } }, { reason: { code: 'unknown_account' } }]);
  } finally {
    client.close();
  }
});

test('a restored ledger has the opened accounts, and a transaction file can use them and open more (large)', async () => {
  await synod('account', 'open', 'eve', '--home', 'S3');
  await synod('transfer', 'S1', 'eve', '7', '--memo', 'in no block yet');
  const [backup, data, file, dump] = ['bank.backup', 'restored', 'sets.csv', 'dump.json'].map((name) =>
    join(bank.directory, name),
  );
  expect(await runMain('backup', '--connect', bank.local.addresses[0]!.address, '--out', backup!)).toMatchObject({
    code: 0,
  });
  for (const id of bank.local.servers) {
    expect(await runMain('restore', backup!, '--config', config, '--id', id, '--data', join(data!, id))).toMatchObject({
      code: 0,
    });
  }
  await writeFile(join(data!, 'cluster.yaml'), await readFile(config));
  await writeFile(
    file!,
    '1,"(eve, S1, 2)","[S1, S2, S3]"\nOpenAccount fay S1\n2,"(eve, fay, 5); (fay, S2, 1)","[S1, S2, S3]"\n',
  );
  const run = await runMain('run', file!, '--data', data!, '--dump', dump!, '--json');
  expect(JSON.parse(run.stdout)).toMatchObject({
    sets: [{ own: { eve: 5 } }, { status: { '2-1': 'local', '2-2': 'consensus' }, own: { eve: 0, fay: 4 } }],
  });
  expect(await runMain('check', '--ledger', dump!)).toMatchObject({ code: 0 });
  // A hash covers the time of its block, so the restore has kept that.
  const blocks = [];
  for await (const block of bank.local.ledger.blocks('S1', { limit: 1 })) blocks.push(block);
  expect(blocks).toMatchObject([{ time: expect.any(Number) }]);
  expect(await readFile(dump!, 'utf8')).toContain(blocks[0]!.hash);
}, 120_000);

test('without a majority a covered transfer with a memo succeeds, and no account is called unknown (large)', async () => {
  const { local } = bank;
  await Promise.all([local.crash('S2'), local.crash('S3')]);
  expect(await json('transfer', 'S1', 'S2', '1', '--memo', 'alone')).toMatchObject({ status: 'local' });
  const noQuorum = (definite: boolean) => ({ reason: { name: SynodError.name, code: 'no_quorum', definite } });
  const results = await Promise.allSettled([
    local.ledger.balance('nobody'),
    local.ledger.openAccount({ id: 'late', home: 'S1' }, { timeoutMs: 3000 }),
  ]);
  expect(results).toMatchObject([noQuorum(true), noQuorum(false)]);
}, 60_000);

test('without a majority a statement warns within its time limit, and reads that require one fail (large)', async () => {
  const { local } = bank;
  await Promise.all(['S2', 'S3'].filter((id) => local.isRunning(id)).map((id) => local.crash(id)));
  const read = (...args: string[]) =>
    runMain('account', ...args, '--timeout', '1.5', '--connect', local.addresses[0]!.address);
  expect(await read('statement', 'S1', '--csv')).toEqual({
    code: exitCodes.done,
    stdout: expect.stringContaining('memo,time,local_time\r\n'),
    stderr: expect.stringMatching(/^warning: the statement of S1 may be incomplete/),
  });
  for (const args of [
    ['statement', 'S1'],
    ['balance', 'S1'],
    ['lookup', 'S1', 'any'],
  ]) {
    const { stdout } = await read(...args, '--require-majority', '--json');
    expect(JSON.parse(stdout)).toMatchObject({ error: { code: 'no_quorum', definite: true } });
  }
}, 60_000);
