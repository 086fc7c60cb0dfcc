// The streams of `@synod/client` are tested here, because that package may not import the real servers.
import { AsyncLocalStorage } from 'node:async_hooks';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { connect, type SynodClient } from '@synod/client';
import { checkCluster, freeAddresses } from '@synod/cluster';
import { startPaxosServer, type PaxosServer } from '@synod/paxos-server';
import { ServerConnection } from '@synod/transport/client';
import { RegisterServers } from './register-servers.js';

let folder: string;
let server: PaxosServer;
let registerServers: RegisterServers;
let bank: SynodClient;
let registers: SynodClient;
let connection: ServerConnection;

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'synod-streams-'));
  const [address = ''] = await freeAddresses(1);
  const accounts = ['ann', 'bob'].map((id) => ({ id, home: 'S1' }));
  const cluster = checkCluster({ cluster: 'bank', servers: [{ id: 'S1', address }], ledger: { accounts } }, 'test');
  server = await startPaxosServer({ cluster, id: 'S1', dataDirectory: folder });
  bank = connect({ servers: [address], timeoutMs: 60_000 });
  connection = new ServerConnection(address);
  await bank.ledger.transfer({ from: 'ann', to: 'bob', amount: 1n }, { durability: 'committed' });
  await bank.ledger.transfer({ from: 'ann', to: 'bob', amount: 150n });
  registerServers = await RegisterServers.start({ tokens: ['101'] });
  registers = connect({ servers: [registerServers.addressOf('S2')], timeoutMs: 60_000 });
  await registers.register('pair').write('value');
}, 60_000);

afterAll(async () => {
  for (const client of [bank, registers, connection]) client.close();
  await Promise.all([server.stop(), registerServers.close()]);
  rmSync(folder, { recursive: true });
});

test.each<[string, () => AsyncGenerator<unknown>]>([
  ['accounts', () => bank.ledger.accounts()],
  ['blocks', () => bank.ledger.blocks('S1')],
  ['pending', () => bank.ledger.pending('ann')],
  ['statement', () => bank.ledger.statement('ann')],
  ['a statement that follows', () => bank.ledger.statement('ann', { follow: true })],
  ["a ledger's watchStatus", () => bank.ledger.watchStatus('S1')],
  ['watchEvents', () => bank.watchEvents('S1', undefined, 1)],
  ['cells', () => registers.registers.cells('S2')],
  ["a register's watch", () => registers.register('pair').watch()],
  ['the pages of a backup', () => connection.admin.backup()],
])("`throw` ends the iterator of %s, and rethrows the caller's error", async (_, open) => {
  const disconnect = new Error('the browser has left');
  const stream = open();
  expect(await stream.next()).toMatchObject({ done: false });
  await expect(stream.throw(disconnect)).rejects.toBe(disconnect);
  expect(await stream.next()).toEqual({ done: true, value: undefined });
});

test('the callbacks of concurrent statements run in the context of their own request', async () => {
  const currentUser = new AsyncLocalStorage<string>();
  async function usersSeenByCallbacks(): Promise<unknown[]> {
    const seen: unknown[] = [];
    const note = () => void seen.push(currentUser.getStore());
    const options = { since: new Date(0), onOpeningBalance: note, onSummary: note };
    for await (const movement of bank.ledger.statement('ann', options)) expect(movement).toBeDefined();
    return seen;
  }
  const users = ['ann', 'bob', 'cid'];
  const seen = await Promise.all(users.map((user) => currentUser.run(user, usersSeenByCallbacks)));
  expect(seen).toEqual(users.map((user) => [user, user]));
});
