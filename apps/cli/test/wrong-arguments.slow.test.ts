// The property of `@synod/client` is tested here, because only this package may import both real servers.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, jest, test } from '@jest/globals';
import { connect, type SynodClient } from '@synod/client';
import { freeAddresses, readCluster } from '@synod/cluster';
import { tryWrongArguments, type TriedClient } from '@synod/kernel/testing';
import { startPaxosServer } from '@synod/paxos-server';
import { startRegisterServer } from '@synod/register-server';
import { triedBank, triedRegisters } from './call-table.js';

const emitWarning = jest.spyOn(process, 'emitWarning').mockReturnValue();
const payment = { from: 'ann', to: 'ben', amount: 1n };
const running: { stop(): Promise<void> }[] = [];
let root: string;
let clients: Record<'bank' | 'registers', SynodClient>;

beforeAll(async () => {
  root = mkdtempSync(join(tmpdir(), 'synod-client-'));
  const [first, second] = await freeAddresses(2);
  clients = { bank: await startBank(first!), registers: await startRegisters(second!) };
}, 60_000);
afterAll(async () => {
  for (const client of Object.values(clients)) client.close();
  for (const server of running) await server.stop();
  rmSync(root, { recursive: true });
});

async function startBank(address: string): Promise<SynodClient> {
  const accounts = ['ann', 'ben'].map((id) => ({ id, home: 'S1', initial: 1e9 }));
  const config = JSON.stringify({ cluster: 'bank', servers: [{ id: 'S1', address }], ledger: { accounts } });
  const cluster = readCluster(config, { file: 'bank' });
  running.push(await startPaxosServer({ cluster, id: 'S1', dataDirectory: join(root, 'bank') }));
  const client = connect(address);
  await client.ledger.transfer({ ...payment, id: 'paid' }, { durability: 'committed' });
  return client;
}

async function startRegisters(address: string): Promise<SynodClient> {
  const owners = { writer: 'S1', replicas: ['S1'] };
  const config = {
    id: 'registers',
    servers: [{ id: 'S1', address, admin: undefined }],
    registers: [{ key: 'any/*', ...owners }],
    tokens: ['written', 'spare'].map((id) => ({ id, ...owners, initial: undefined })),
  };
  running.push(await startRegisterServer({ config, id: 'S1', dataDirectory: join(root, 'registers') }));
  const client = connect(address);
  await client.token('written').write({ name: 'n', domain: { low: 1n, mid: 2n, high: 3n } });
  return client;
}

test('an ignored field gets one warning, which says where it belongs', async () => {
  const { ledger } = clients.bank;
  const transfer = { ...payment, short: 'reject' };
  const account = { id: 'cy', home: 'S1', initial: 5n };
  emitWarning.mockClear();
  await ledger.transfer(transfer);
  await ledger.transferBatch([transfer]);
  await ledger.openAccount(account);
  expect(emitWarning.mock.calls.map(([message]) => message)).toEqual([
    'transfer: unknown field "short" is ignored; it belongs in the options of the call',
    'openAccount: unknown field "initial" is ignored; the known fields are id, home',
  ]);
});

test('a whole number is the same id as its digits, and a wrong item of a batch fails alone', async () => {
  const { ledger } = clients.bank;
  const transfers = [17, '17', 17n, 2 ** 53, {}].map((id) => ({ ...payment, id: id as string }));
  const [paid, ...others] = await ledger.transferBatch(transfers);
  const refused = { code: 'invalid_argument', definite: true };
  expect(paid).toMatchObject({ id: '17', status: 'local' });
  expect(others).toMatchObject([paid!, paid!, refused, refused]);
  expect(await ledger.lookup('ann', 17 as never)).toMatchObject({ id: '17' });
});

test('the odd values that release 0.6.0 takes still work', async () => {
  const id = { toString: () => 'from-a-database' } as string;
  const options: object = { timeoutMs: '5000', signal: null, gather: null };
  const outcome = await clients.bank.ledger.transfer({ ...payment, id, memo: 'rent' }, options);
  expect(outcome).toMatchObject({ id: 'from-a-database', status: 'local' });
});

describe.each([
  { size: 'a sample', valuesPerField: 1 },
  { size: 'many values (large)', valuesPerField: 4 },
])('a wrong argument fails only its own call, with $size', ({ valuesPerField }) => {
  test.each([
    ['bank', 'new', 1],
    ['bank', 'connected', 2],
    ['registers', 'new', 3],
    ['registers', 'connected', 4],
  ] as const)(
    'of the %s, on a %s client, with seed %i',
    async (system, age, seed) => {
      const tried = system === 'bank' ? triedBank : triedRegisters;
      const open = (unique: string): TriedClient => {
        const name = `${seed}-${valuesPerField}-${unique}`;
        if (age === 'connected') return tried(clients[system], name);
        const client = connect(clients[system].servers.map(({ address }) => address));
        return { ...tried(client, name), release: () => client.close() };
      };
      expect(await tryWrongArguments(open, { seed, valuesPerField })).toEqual([]);
    },
    300_000,
  );
});
