import { afterEach, expect, test } from '@jest/globals';
import { until } from '@synod/kernel/testing';
import { AdminConnection, NodeConnection } from '@synod/rpc/client';
import { freeAddresses } from '@synod/server/testing';
import { temporaryDirectory } from '../../../kernel/test/temporary-directory.js';
import { startCluster } from '../../test/cluster.js';
import { keysOf, putOf, rangeOf } from '../protocol/requests.js';
import { Importer } from '../migration/import.js';
import type { EmbeddedOptions } from '../protocol/options.js';
import { pb } from '../protocol/protocol.js';
import { startNode } from './start-node.js';

const cleanups: (() => unknown)[] = [];
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
});

const newServers = async (count: number) =>
  (await freeAddresses(count)).map((address, i) => ({ id: `S${i + 1}`, address }));

async function start(options: Pick<EmbeddedOptions, 'servers' | 'id' | 'replacement'>) {
  const dataDirectory = temporaryDirectory();
  const { node, stop, clientAddress } = await startNode({
    cluster: 'test',
    dataDirectory,
    client: '127.0.0.1:0',
    ...options,
  });
  cleanups.push(stop);
  // The gateway answers it with gRPC's health check.
  const isHealthy = async () => (await fetch(`http://${clientAddress}/health`)).ok;
  const watch = () =>
    fetch(`http://${clientAddress}/v3/watch`, {
      method: 'POST',
      headers: { 'grpc-metadata-hasleader': 'true' },
      body: '{"create_request":{"key":"aw=="}}',
    });
  return { node, stop, isHealthy, watch };
}

test('a server is not healthy during an import (large)', async () => {
  const { a: source } = await startCluster();
  await source.put('k', 'v');
  const { node, isHealthy } = await start({ servers: await newServers(1), id: 'S1' });
  await until(isHealthy);
  await until(() => node.call('import', pb.ImportRequest.create({ id: 1n }), {}), 'it begins', { ignoreErrors: true });
  await until(async () => !(await isHealthy()));
  await new Importer(source.node, node, () => {}).run();
  await until(isHealthy);
});

test('a replacement is healthy only once it is accepted, and never misses a key (large)', async () => {
  const servers = await newServers(3);
  const [first, , lost] = await Promise.all(servers.map(({ id }) => start({ servers, id })));
  await first!.node.call('put', putOf('k', 'v', undefined), {});
  await lost!.stop();
  const { node, isHealthy, watch } = await start({ servers, id: 'S3', replacement: true });
  const read = node.call('range', rangeOf(keysOf('k'), { serializable: true }), { timeoutMs: 60_000 });
  expect(await (await watch()).text()).toContain('has not caught up');
  expect(await isHealthy()).toBe(false);
  const { address } = servers[2]!;
  const [own, admin] = [new NodeConnection(address), new AdminConnection(servers[0]!.address)];
  cleanups.push(() => [own, admin].forEach((each) => each.close()));
  await admin.replace({ server: 'S3', disk: (await own.describe()).disk, address });
  expect(await read).toMatchObject({ count: 1n });
  await until(isHealthy);
});

test('a removed server sends its watchers to another one (large)', async () => {
  const servers = await newServers(3);
  const [first, , last] = await Promise.all(servers.map(({ id }) => start({ servers, id })));
  await until(last!.isHealthy);
  const response = await last!.watch();
  await first!.node.replica.removeServer('S3');
  expect(await response.text()).toContain('etcdserver: server stopped');
});
