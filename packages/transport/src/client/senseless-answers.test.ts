import { afterEach, expect, test } from '@jest/globals';
import type { UntypedHandleCall } from '@grpc/grpc-js';
import { AdminConnection } from '@synod/rpc/internal/admin/admin-connection';
import { AdminServiceService } from '@synod/rpc/internal/gen/synod/admin/v1/admin_service';
import { LedgerServiceService } from '@synod/rpc/internal/gen/synod/ledger/v1/ledger_service';
import { RegisterServiceService } from '@synod/rpc/internal/gen/synod/register/v1/register_service';
import { TokenServiceService } from '@synod/rpc/internal/gen/synod/token/v1/token_service';
import { GrpcHost } from '@synod/rpc/internal/host/grpc-host';
import { cleanup } from '@synod/rpc/internal/testing/cleanup';
import { LedgerConnection } from '../ledger/ledger-connection.js';
import { RegisterConnection } from '../register/register-connection.js';
import { TokenConnection } from '../token/token-connection.js';

const opened = cleanup(afterEach);

const transfer = { id: 'a', from: 'S1', to: 'S2', amount: 1n };
const order = { type: 'transfer', transfer, short: 'queue', durability: 'local', gather: undefined } as const;
const nobody = { server: 'S1', disk: '00000000000000d1', address: 'host:1' };

const changes: readonly [string, (address: string) => Promise<unknown>][] = [
  ['a transfer', (address) => opened(new LedgerConnection(address)).transfer(order)],
  ['the write of a register', (address) => opened(new RegisterConnection(address)).write('a', Buffer.from('x'))],
  ['the deletion of a register', (address) => opened(new RegisterConnection(address)).delete('a')],
  ['the creation of a token', (address) => opened(new TokenConnection(address)).create('1')],
  ['a replacement', (address) => opened(new AdminConnection(address)).replace(nobody)],
];

/** A server that does everything, and answers each call with an empty message. */
async function serveNothing(): Promise<GrpcHost> {
  const definitions = { LedgerServiceService, RegisterServiceService, TokenServiceService, AdminServiceService };
  const answer: UntypedHandleCall = (_call: unknown, done: (error: null, response: object) => void) => done(null, {});
  const services = Object.entries(definitions).map(([name, definition]) => ({
    name,
    definition: Object.fromEntries(
      Object.entries(definition).map(([method, one]) => [method, { ...one, responseSerialize: () => Buffer.alloc(0) }]),
    ),
    implementation: Object.fromEntries(Object.keys(definition).map((method) => [method, answer])),
  }));
  return opened(await GrpcHost.listen({ address: '127.0.0.1:0', services }));
}

test.each(changes)('%s whose answer makes no sense may have been done', async (_name, change) => {
  const { address } = await serveNothing();
  await expect(change(address)).rejects.toMatchObject({ code: 'internal', definite: false });
});
