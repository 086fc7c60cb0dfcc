import {
  Server,
  ServerCredentials,
  type handleBidiStreamingCall,
  type handleUnaryCall,
  type UntypedServiceImplementation,
} from '@grpc/grpc-js';
import { afterEach, expect, test } from '@jest/globals';
import { TestClock } from '@synod/kernel/testing';
import { gate, startCluster } from '../../test/cluster.js';
import { pb } from '../protocol.js';
import { EtcdServices } from '../server/etcd-services.js';
import { RemoteBackend } from './remote-backend.js';
import { keysOf, rangeOf } from './requests.js';

const cleanups: (() => unknown)[] = [];
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
});

async function serve(...[definition, implementation]: Parameters<Server['addService']>): Promise<string> {
  const [server, port] = [new Server(), gate<number>()];
  server.addService(definition, implementation);
  server.bindAsync('127.0.0.1:0', ServerCredentials.createInsecure(), (_, bound) => port.open(bound));
  cleanups.push(() => server.forceShutdown());
  return `127.0.0.1:${await port}`;
}

function connect(clock: TestClock, ...endpoints: string[]): RemoteBackend {
  const backend = new RemoteBackend({ endpoints }, clock);
  cleanups.push(() => backend.close());
  return backend;
}

test('a slow read stays with a server that answers others, and leaves it when it falls silent', async () => {
  const arrived = gate();
  const answering = (count: bigint): UntypedServiceImplementation => ({
    range: (({ request }, respond) => {
      if (count === 1n && request.key.toString() === 'slow') arrived.open();
      else respond(null, pb.RangeResponse.create({ count }));
    }) satisfies handleUnaryCall<pb.RangeRequest, pb.RangeResponse>,
  });
  const clock = new TestClock();
  const backend = connect(clock, await serve(pb.KVService, answering(1n)), await serve(pb.KVService, answering(2n)));
  const serverOf = async (key: string) =>
    (await backend.call('range', rangeOf(keysOf(key)), { timeoutMs: Infinity })).count;
  const slow = serverOf('slow');
  await arrived;
  for (let second = 0; second < 4; second++) {
    expect(await serverOf('quick')).toBe(1n);
    await clock.advance(1_000);
  }
  await clock.advance(1_000);
  expect(await slow).toBe(2n);
});

test.each(['return', 'signal'])('a watch that ends by its %s does not reset its stream', async (way) => {
  const { clock, a } = await startCluster();
  const startRevision = BigInt(await a.put('k', ''));
  const etcd = new EtcdServices(a.node, 'http');
  cleanups.push(() => etcd.close());
  const { definition, implementation } = etcd.services.find(({ name }) => name.endsWith('Watch'))!;
  const endedByServer = gate<boolean>();
  const watch: handleBidiStreamingCall<unknown, unknown> = (call) => {
    call.once('cancelled', () => endedByServer.open(call.writableEnded));
    (implementation.watch as typeof watch)(call);
  };
  const [backend, controller] = [connect(clock, await serve(definition, { watch })), new AbortController()];
  const events = backend.watch(pb.WatchCreateRequest.create({ ...keysOf('k'), startRevision }), controller.signal);
  await events.next();
  const last = way === 'return' ? events.return(undefined) : events.next();
  if (way === 'signal') controller.abort();
  expect([(await last).done, await endedByServer]).toEqual([true, true]);
});
