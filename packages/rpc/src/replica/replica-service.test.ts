import { afterEach, expect, jest, test } from '@jest/globals';
import { SynodError } from '@synod/kernel';
import { GrpcHost } from '../host/grpc-host.js';
import { cleanup } from '../testing/cleanup.js';
import type { ReplicaBackend, ReplicaStatus } from './replica-backend.js';
import { ReplicaConnection } from './replica-connection.js';
import { replicaService } from './replica-service.js';

const opened = cleanup(afterEach);

async function serve() {
  const backend = {
    status: jest.fn<ReplicaBackend['status']>(),
    addServer: jest.fn<ReplicaBackend['addServer']>(),
    removeServer: jest.fn<ReplicaBackend['removeServer']>(),
  };
  const host = opened(await GrpcHost.listen({ address: '127.0.0.1:0', services: [replicaService(backend)] }));
  return { backend, replica: opened(new ReplicaConnection(host.address)) };
}

test('a status arrives unchanged, and an unknown lag differs from no lag', async () => {
  const { backend, replica } = await serve();
  const full: ReplicaStatus = {
    id: 'S1',
    leader: 'S1',
    hasMajority: true,
    members: [
      { id: 'S1', address: 'a:1', role: 'voter', connected: true, lag: 0 },
      { id: 'S2', address: 'b:2', role: 'joining', connected: true, lag: 2 ** 40 },
      { id: 'S3', address: 'c:3', role: 'learner', connected: false, lag: undefined },
    ],
    height: 2 ** 41,
    index: 2 ** 42,
    lag: 3,
    firstHeight: 5,
    snapshot: { height: 4, index: 9, bytes: 2 ** 33 },
  };
  for (const status of [full, { ...full, leader: undefined, hasMajority: false, members: [], snapshot: undefined }]) {
    backend.status.mockReturnValue(status);
    expect(await replica.status()).toStrictEqual(status);
  }
});

test('membership changes reach the backend, with `learner` true, false or absent', async () => {
  const { backend, replica } = await serve();
  const servers = [true, false, undefined].map((learner) => ({ id: 'S4', address: 'd:4', learner }));
  for (const server of servers) await replica.addServer(server);
  await replica.removeServer('S2');
  expect(backend.addServer.mock.calls.flat()).toEqual(servers);
  expect(backend.removeServer.mock.calls).toEqual([['S2']]);
});

test("the backend's errors keep their code, message and `definite`", async () => {
  const { backend, replica } = await serve();
  backend.addServer.mockRejectedValue(new SynodError('no_quorum', 'no majority', { definite: false }));
  backend.removeServer.mockRejectedValue(new SynodError('removed', 'S1 was removed'));
  backend.status.mockImplementation(() => {
    throw new SynodError('not_ready', 'starting');
  });
  const unknown = { code: 'no_quorum', message: 'no majority', definite: false };
  await expect(replica.addServer({ id: 'S4', address: 'd:4' })).rejects.toMatchObject(unknown);
  const removed = { code: 'removed', message: 'S1 was removed', definite: true };
  await expect(replica.removeServer('S2')).rejects.toMatchObject(removed);
  await expect(replica.status()).rejects.toMatchObject({ code: 'not_ready', message: 'starting' });
});

test('empty names and control characters do not reach the backend', async () => {
  const { backend, replica } = await serve();
  await expect(replica.addServer({ id: '', address: 'd:4' })).rejects.toThrow('id is empty');
  await expect(replica.addServer({ id: 'S4', address: '' })).rejects.toThrow('address is empty');
  await expect(replica.removeServer('S\n2')).rejects.toMatchObject({ code: 'invalid_argument' });
  expect([...backend.addServer.mock.calls, ...backend.removeServer.mock.calls]).toEqual([]);
});
