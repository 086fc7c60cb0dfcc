import { join } from 'node:path';
import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';
import { freeAddresses } from '@synod/cluster';
import { tryWrongArguments, type TriedClient } from '@synod/kernel/testing';
import { temporaryDirectory } from '../../kernel/test/temporary-directory.js';
import { triedReplica } from './call-table.js';
import { startReplica, type NewServer, type Replica } from '../src/index.js';

const emitWarning = jest.spyOn(process, 'emitWarning').mockReturnValue();
let root: string;
let learner: NewServer;
let running: Replica<unknown, unknown>;
beforeEach(async () => {
  root = temporaryDirectory();
  const [address] = await freeAddresses(1);
  learner = { id: 'S2', address: address!, learner: true };
  running = await start('running');
  await running.sync();
  emitWarning.mockClear();
});
afterEach(() => running.stop());

async function start(name: string): Promise<Replica<unknown, unknown>> {
  const [address] = await freeAddresses(1);
  return startReplica<unknown, unknown>({
    cluster: 'mistakes',
    id: 'S1',
    servers: [{ id: 'S1', address: address! }],
    dataDirectory: join(root, name),
    apply: () => 1,
    snapshot: () => Buffer.of(1),
    restore: () => {},
  });
}

test('an ignored option or field of a call gets a warning', async () => {
  await running.submit(1, { id: 'a', ID: 'a' } as object);
  await running.addServer({ ...learner, timeoutMs: 1 } as NewServer);
  expect(emitWarning.mock.calls.map(([message]) => message)).toEqual([
    'submit: unknown option "ID" is ignored; the nearest known option is "id"',
    'addServer: unknown field "timeoutMs" is ignored; it belongs in the options of the call',
  ]);
});

test('a wrong argument fails only its own call, on a replica that has just started', async () => {
  const open = async (unique: string): Promise<TriedClient> => {
    const replica = await start(unique);
    return { ...triedReplica(replica, learner, unique), release: () => replica.stop() };
  };
  expect(await tryWrongArguments(open, { seed: 1, valuesPerField: 1 })).toEqual([]);
}, 120_000);

test('a wrong argument fails only its own call, on a replica that leads', async () => {
  const open = (unique: string): TriedClient => triedReplica(running, learner, unique);
  expect(await tryWrongArguments(open, { seed: 2, valuesPerField: 16 })).toEqual([]);
}, 120_000);
