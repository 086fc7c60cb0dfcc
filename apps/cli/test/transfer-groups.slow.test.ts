// `transferGroup` of `@synod/client` is tested here, because that package may not import the real servers.
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { runInNewContext } from 'node:vm';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { connect, toJson, type LedgerClient, type SynodClient, type TransferRequest } from '@synod/client';
import { freeAddresses, loadCluster } from '@synod/cluster';
import { until } from '@synod/kernel/testing';
import { startPaxosServer, type PaxosServer } from '@synod/paxos-server';
import { TestCa } from '@synod/server/testing';
import { ServerConnection } from '@synod/transport/client';
import { exitCodes } from '../src/exit-codes.js';
import { runMain } from './run-main.js';

const committed = { durability: 'committed' } as const;
/** Each server's data directory is `<root>/<cluster>/<id>`. */
let root: string;
const servers: PaxosServer[] = [];
const connections: { close(): void }[] = [];
let client: SynodClient;
let ledger: LedgerClient;
let senders = 0;

beforeAll(async () => {
  root = mkdtempSync(join(tmpdir(), 'synod-groups-'));
  const accounts = [
    { id: 'treasury', home: 'S3', initial: 10_000 },
    { id: 'ann', home: 'S1', initial: 100 },
    { id: 'shop', home: 'S2', initial: 0 },
    { id: 'fees', home: 'S3', initial: 0 },
  ];
  const addresses = await startBank('bank', ['S1', 'S2', 'S3'], { ledger: { accounts } });
  client = keep(connect({ servers: addresses, timeoutMs: 60_000 }));
  ledger = client.ledger;
  for (const id of ['S1', 'S2', 'S3']) {
    const isLinked = async () => (await ledger.status(id)).status.connected.length === 2;
    await until(isLinked, `${id} is linked to its peers`);
  }
}, 60_000);
afterAll(async () => {
  for (const connection of connections) connection.close();
  await Promise.all(servers.map((server) => server.stop()));
  rmSync(root, { recursive: true });
});

function keep<T extends { close(): void }>(connection: T): T {
  connections.push(connection);
  return connection;
}

/** Starts servers in this process from `<root>/<name>.yaml`, and returns their addresses. */
async function startBank(name: string, ids: readonly string[], sections: object): Promise<string[]> {
  const addresses = await freeAddresses(ids.length);
  const members = ids.map((id, i) => ({ id, address: addresses[i] }));
  const file = join(root, `${name}.yaml`);
  writeFileSync(file, JSON.stringify({ cluster: name, servers: members, ...sections }));
  const cluster = await loadCluster(file);
  for (const id of ids) {
    servers.push(await startPaxosServer({ cluster, id, dataDirectory: join(root, name, id), logLevel: 'debug' }));
  }
  return addresses;
}

/** Opens an account at S1, and gives it 100. */
async function newSender(id = `sender-${++senders}`): Promise<string> {
  await ledger.openAccount({ id, home: 'S1' });
  await ledger.transfer({ from: 'treasury', to: id, amount: 100n }, committed);
  await until(async () => (await spendable(id)) === 100n, `S1 has credited ${id}`);
  return id;
}

async function spendable(account: string): Promise<bigint> {
  return (await ledger.balance(account)).spendable;
}

/** A payment and its fee of 1. */
function order(from: string, amount = 40n) {
  const payment = { id: 'order', from, to: 'shop', amount };
  const fee = { id: 'order/fee', from, to: 'fees', amount: 1n };
  return [payment, fee] as const;
}

function cents(from: string, length: number): TransferRequest[] {
  return Array.from({ length }, (_, i) => ({ id: `cent-${i}`, from, to: 'shop', amount: 1n }));
}

/** The account's movements after its deposit. */
async function paymentsOf(account: string) {
  const movements = [];
  for await (const movement of ledger.statement(account, { after: 1 })) movements.push(movement);
  return movements;
}

const failure = (code: string, text: string) => ({ code, definite: true, message: expect.stringContaining(text) });

test("the manual's sample pays the shop and the fee", async () => {
  const page = readFileSync(new URL('../../../docs/concepts/ledger.md', import.meta.url), 'utf8');
  const [, sample] = /^## Groups of transfers\n.*?^```js\n(.*?)^```/ms.exec(page)!;
  await runInNewContext(`(async () => { ${sample} })()`, { client });
  expect(await ledger.lookup('ann', 'order-7')).toMatchObject({ to: 'shop', amount: 40n, status: 'local' });
  expect(await ledger.lookup('ann', 'order-7/fee')).toMatchObject({ to: 'fees', amount: 1n, status: 'local' });
  expect(await spendable('ann')).toBe(59n);
});

describe('a covered group', () => {
  test('gets one outcome, `lookup` finds each part, and a repeat commits all parts in one block', async () => {
    const from = await newSender();
    const group = order(from);
    const outcome = await ledger.transferGroup(group);
    expect(outcome).toMatchObject({ id: 'order', status: 'local', reason: '', committed: false });
    for (const [i, part] of group.entries()) {
      const expected = { ...part, status: 'local', sequence: outcome.sequence + i, committed: false };
      expect(await ledger.lookup(from, part.id)).toMatchObject(expected);
    }
    const repeat = await ledger.transferGroup(group, committed);
    expect(repeat).toMatchObject({ id: 'order', status: 'local', sequence: outcome.sequence, committed: true });
    expect(await paymentsOf(from)).toMatchObject([
      { id: 'order', height: repeat.height, balance: 60n },
      { id: 'order/fee', height: repeat.height, balance: 59n },
    ]);
  });

  test.each([1, 100])('may have %i parts', async (length) => {
    const from = await newSender();
    expect(await ledger.transferGroup(cents(from, length), committed)).toMatchObject({ committed: true });
    expect(await ledger.committedBalance(from)).toBe(BigInt(100 - length));
  });

  test('without any ids gets new ones at each call', async () => {
    const from = await newSender();
    const group = order(from).map(({ to, amount }) => ({ from, to, amount }));
    const first = await ledger.transferGroup(group);
    const second = await ledger.transferGroup(group, committed);
    const ids = (await paymentsOf(from)).map(({ id }) => id);
    expect(ids).toEqual([first.id, expect.any(String), second.id, expect.any(String)]);
    expect(new Set(ids).size).toBe(4);
  });

  test('keeps the memo of a later part, and a repeat must have it too', async () => {
    const from = await newSender();
    const [payment, fee] = order(from);
    await ledger.transferGroup([payment, { ...fee, memo: 'Gebühr' }], committed);
    expect((await paymentsOf(from)).map(({ memo }) => memo)).toEqual([undefined, 'Gebühr']);
    await expect(ledger.transferGroup([payment, fee])).rejects.toMatchObject(failure('id_conflict', 'order'));
  });

  test.each([
    { opened: 'NFC', written: 'NFD' },
    { opened: 'NFD', written: 'NFC' },
  ])('finds accounts that were opened in $opened and are written in $written', async ({ opened, written }) => {
    const sender = await newSender(`zoë-${opened}`.normalize(opened));
    const receiver = `café-${opened}`.normalize(opened);
    await ledger.openAccount({ id: receiver, home: 'S2' });
    const [payment, fee] = order(sender.normalize(written));
    const outcome = await ledger.transferGroup([payment, { ...fee, to: receiver.normalize(written) }], committed);
    expect(await ledger.lookup(sender, fee.id)).toMatchObject({ from: sender, to: receiver, committed: true });
    const [exactPayment, exactFee] = order(sender);
    expect(await ledger.transferGroup([exactPayment, { ...exactFee, to: receiver }])).toEqual(outcome);
  });

  test('counts as one transfer for each part in the metrics', async () => {
    const from = await newSender();
    const before = await client.performance('S1');
    await ledger.transferGroup(cents(from, 3));
    const { requests } = await client.performance('S1', { recent: 3 });
    expect(requests.count - before.requests.count).toBe(3);
    expect(requests.recent).toMatchObject(cents(from, 3).map(({ id }) => ({ id })));
  });
});

describe('a group whose payment is covered, but not its fee,', () => {
  test('is paid whole if a round brings the money', async () => {
    const from = await newSender();
    await ledger.transfer({ from: 'treasury', to: from, amount: 1n });
    const outcome = await ledger.transferGroup(order(from, 100n), { ...committed, gather: ['S1', 'S3'] });
    expect(outcome).toMatchObject({ id: 'order', status: 'consensus', reason: '', committed: true });
    expect(await ledger.committedBalance(from)).toBe(0n);
  });

  test('is otherwise rejected whole, which uses up all its ids', async () => {
    const from = await newSender();
    const group = order(from, 100n);
    const rejected = { status: 'rejected', reasonCode: 'insufficient_funds', sequence: 0, committed: false };
    expect(await ledger.transferGroup(group, { gather: ['S1', 'S2', 'S3'] })).toMatchObject(rejected);
    await ledger.transfer({ from: 'treasury', to: from, amount: 1n }, committed);
    expect(await ledger.transferGroup(group)).toMatchObject(rejected);
    for (const part of group) {
      expect(await ledger.lookup(from, part.id)).toMatchObject(rejected);
      expect(await ledger.transfer(part)).toMatchObject(rejected);
    }
    expect(await ledger.committedBalance(from)).toBe(101n);
  });
});

test('a group behind a pending transfer is rejected with `behind_pending`', async () => {
  const from = await newSender();
  await ledger.transfer({ id: 'house', from, to: 'shop', amount: 500n });
  expect(await ledger.transferGroup(order(from))).toMatchObject({ status: 'rejected', reasonCode: 'behind_pending' });
  await ledger.withdraw(from, 'house');
  expect(await spendable(from)).toBe(100n);
});

describe('a definite error moves no money and uses up no id:', () => {
  const withFee = (change: object) => (from: string) => {
    const [payment, fee] = order(from);
    return [payment, { ...fee, ...change }];
  };

  test.each<[string, string, string, (from: string) => readonly TransferRequest[]]>([
    ['invalid_argument', 'no transfers', '1 to 100', () => []],
    ['invalid_argument', '101 transfers', '1 to 100', (from) => [...order(from), ...cents(from, 99)]],
    ['invalid_argument', 'two senders', 'one account', withFee({ from: 'shop' })],
    ['invalid_argument', 'a repeated id', 'twice', withFee({ id: 'order' })],
    ['invalid_argument', 'an empty id', 'empty', withFee({ id: '' })],
    ['invalid_argument', 'ids on only some parts', 'all or to none', withFee({ id: undefined })],
    ['invalid_argument', 'an amount of 0', 'amount', withFee({ amount: 0n })],
    ['invalid_argument', 'a long memo', 'memo', withFee({ memo: 'm'.repeat(257) })],
    ['invalid_argument', 'a sum above all money', "the group's sum", withFee({ amount: 10_100n })],
    ['unknown_account', 'an unknown sender', 'nobody', () => order('nobody')],
    ['unknown_account', 'an unknown receiver in a later part', 'nobody', withFee({ to: 'nobody' })],
  ])('%s for %s', async (code, _, text, groupOf) => {
    const from = await newSender();
    await expect(ledger.transferGroup(groupOf(from))).rejects.toMatchObject(failure(code, text));
    expect(await spendable(from)).toBe(100n);
    expect(await ledger.transferGroup(order(from))).toMatchObject({ status: 'local' });
  });

  test('id_conflict for used ids, unless they repeat the whole group in order', async () => {
    const from = await newSender();
    const [payment, fee] = order(from);
    const tip = { ...fee, id: 'tip' };
    await ledger.transferGroup([payment, fee]);
    for (const group of [[payment], [fee, payment], [tip, fee], [payment, fee, tip]]) {
      await expect(ledger.transferGroup(group)).rejects.toMatchObject(failure('id_conflict', 'this very group'));
    }
    expect(await spendable(from)).toBe(59n);
    expect(await ledger.transferGroup([tip])).toMatchObject({ status: 'local' });
  });
});

test("no answer, statement, command or log shows a part's mark", async () => {
  const from = await newSender();
  const group = order(from, 77n);
  const feeId = group[1].id;
  const shown: unknown[] = [];
  async function synod(...args: string[]): Promise<void> {
    for (const format of [[], ['--json']]) {
      const ran = await runMain('account', ...args, ...format, '--config', join(root, 'bank.yaml'));
      expect(ran).toMatchObject({ code: exitCodes.done, stdout: expect.stringContaining(feeId) });
      shown.push(ran);
    }
  }
  for (const durability of ['local', 'committed'] as const) {
    shown.push(await ledger.transferGroup(group, { durability }));
    shown.push(await ledger.transfer(group[1], { durability }));
    shown.push(await ledger.lookup(from, feeId));
    shown.push(await ledger.withdraw(from, feeId));
    shown.push(await ledger.log('S1'));
    shown.push(await paymentsOf(from));
    await synod('lookup', from, feeId);
    await synod('statement', from);
  }
  shown.push(await runMain('account', 'withdraw', from, feeId, '--config', join(root, 'bank.yaml')));
  const log = () => readFileSync(join(root, 'bank', 'S1', 'server.log'), 'utf8');
  await until(() => log().includes(`${from} → fees: 1 local`), 'S1 has logged the fee');
  expect(toJson(shown) + log()).not.toMatch(/part \d+ of|of a group/);
});

test('with access rules, no part of a group debits an account that the caller may not debit', async () => {
  const authority = new TestCa();
  const pems = authority.server('S1');
  for (const name of ['ca', 'cert', 'key'] as const) writeFileSync(join(root, name), pems[name]);
  const [address] = await startBank('guarded', ['S1'], {
    ledger: { accounts: ['ann', 'bob', 'shop', 'fees'].map((id) => ({ id, home: 'S1' })) },
    tls: { ca: 'ca', cert: 'cert', key: 'key' },
    access: { admins: ['ops'], clients: { ann: { debit: ['ann'] } } },
  });
  const tls = authority.client('ann');
  const asAnn = keep(connect({ servers: [address!], tls })).ledger;
  const asAdmin = keep(connect({ servers: [address!], tls: authority.client('ops') })).ledger;
  expect(await asAnn.transferGroup(order('ann'))).toMatchObject({ status: 'local' });

  const denied = failure('permission_denied', 'may not debit account "bob"');
  await expect(asAnn.transferGroup(order('bob'))).rejects.toMatchObject(denied);
  // The client itself refuses two senders, so only a bare connection reaches the server's check.
  const transfer = { id: 'own', from: 'ann', to: 'shop', amount: 1n };
  const others = [{ ...transfer, id: 'foreign', from: 'bob' }];
  const defaults = { type: 'transfer', short: 'reject', durability: 'local', gather: undefined } as const;
  const mixed = keep(new ServerConnection(address!, { tls })).ledger.transfer({ ...defaults, transfer, others });
  await expect(mixed).rejects.toMatchObject(failure('invalid_argument', 'more than one sender'));
  expect((await asAdmin.log('S1')).entries).toMatchObject(order('ann').map((value) => ({ value })));
});
