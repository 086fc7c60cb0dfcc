// The calls of each service behind a proxy that answers with `REFUSED_STREAM`, although a server may have run them.
import { once } from 'node:events';
import { constants, createServer } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { afterEach, expect, test } from '@jest/globals';
import type { TransferCommand } from '@synod/ledger';
import { cleanup } from '@synod/rpc/internal/testing/cleanup';
import { ServerConnection } from './server-connection.js';

type Case = [name: string, call: (server: ServerConnection) => Promise<unknown>];

const opened = cleanup(afterEach);
const command: TransferCommand = {
  type: 'transfer',
  transfer: { id: 't-1', from: 'S1', to: 'S2', amount: 1n },
  short: 'queue',
  durability: 'local',
  gather: undefined,
};

async function refuse(call: Case[1]) {
  let copies = 0;
  const proxy = createServer().on('stream', (stream) => {
    copies++;
    stream.on('error', () => {}).close(constants.NGHTTP2_REFUSED_STREAM);
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  opened({ close: () => void proxy.close() });
  const server = opened(new ServerConnection(`127.0.0.1:${(proxy.address() as AddressInfo).port}`));
  const error = await call(server).catch((failure: unknown) => failure);
  return { error, copies };
}

test.each<Case>([
  ['the deletion of a register', ({ registers }) => registers.delete('key')],
  ['the drop of a token', ({ tokens }) => tokens.drop('token')],
  ['the removal of a replica', ({ replica }) => replica.removeServer('S1')],
  ["an attempt at an account's queue", ({ ledger }) => ledger.attemptQueue('S1')],
])('%s is sent once, and has an unknown outcome', async (_, call) => {
  expect(await refuse(call)).toMatchObject({ error: { code: 'unavailable', definite: false }, copies: 1 });
});

test.each<Case>([
  ['a transfer', ({ ledger }) => ledger.transfer(command)],
  ['a batch of transfers', ({ ledger }) => ledger.transferBatch([command])],
  ['a withdrawal', ({ ledger }) => ledger.withdraw('S1', 't-1')],
  ['the opening of an account', ({ ledger }) => ledger.openAccounts([{ id: 'new', home: 'S1' }])],
])('%s has an id, so it is sent again', async (_, call) => {
  expect(await refuse(call)).toMatchObject({ error: { code: 'unavailable', definite: false }, copies: 3 });
});
