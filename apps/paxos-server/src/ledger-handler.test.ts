import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';
import { until } from '@synod/kernel/testing';
import { freeAddresses } from '@synod/server/testing';
import { GrpcHost } from '@synod/transport/server';
import { LedgerHandler } from './ledger-handler.js';
import { Workspace } from '../test/workspace.js';

let workspace: Workspace;
let admin: string;
beforeEach(async () => {
  workspace = await Workspace.make(1);
  admin = (await freeAddresses(1))[0]!;
  const servers = workspace.cluster.servers.map((server) => ({ ...server, admin }));
  const setServing = jest.spyOn(GrpcHost.prototype, 'setServing');
  await workspace.start('S1', { cluster: { ...workspace.cluster, servers } });
  // Until then the server polls its own status, which the tests would count.
  await until(() => setServing.mock.calls.some(([isServing]) => isServing), 'the server is ready');
});
afterEach(async () => {
  jest.restoreAllMocks();
  await workspace.close();
});

test('whether the server is ready is asked without a look at any balance', async () => {
  const asked = jest.spyOn(LedgerHandler.prototype, 'invoke');
  await fetch(`http://${admin}/health`);
  expect(asked.mock.calls.map(([command]) => command)).toEqual([{ type: 'status' }]);
});

test('a report asks for the balances of its own accounts only', async () => {
  const asked = jest.spyOn(LedgerHandler.prototype, 'invoke');
  const { own } = await workspace.ledger('S1').status();
  expect(own).toMatchObject([{ account: 'S1' }]);
  expect(asked.mock.calls.map(([command]) => command)).toEqual([{ type: 'status' }, { type: 'own' }]);
});
