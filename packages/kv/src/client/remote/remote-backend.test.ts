import { Server, ServerCredentials, type handleUnaryCall, type UntypedServiceImplementation } from '@grpc/grpc-js';
import { afterEach, expect, test } from '@jest/globals';
import { TestClock } from '@synod/kernel/testing';
import { gate } from '../../../test/cluster.js';
import { pb } from '../../protocol/protocol.js';
import { PortBackend } from './port-backend.js';
import { keysOf, rangeOf } from '../../protocol/requests.js';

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

function connect(clock: TestClock, ...endpoints: string[]): PortBackend {
  const backend = new PortBackend({ endpoints }, clock);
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
