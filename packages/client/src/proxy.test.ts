import { once } from 'node:events';
import { createServer } from 'node:http';
import { connect, type AddressInfo } from 'node:net';
import { afterEach, expect, jest, test } from '@jest/globals';
import { testClusters } from '../test/test-cluster.js';

const testCluster = testClusters(afterEach);
const proxy = createServer();
afterEach(() => {
  jest.restoreAllMocks();
  proxy.removeAllListeners('connect').close();
});

test.each([
  { variable: 'http_proxy', tunnels: false },
  { variable: 'https_proxy', tunnels: false },
  { variable: 'grpc_proxy', tunnels: false },
  { variable: 'http_proxy', useProxy: true, tunnels: true },
  { variable: 'http_proxy', asked: '1', tunnels: true },
  { variable: 'http_proxy', asked: '1', useProxy: false, tunnels: false },
])('a proxy is used only on request: %j', async ({ variable, asked, useProxy, tunnels }) => {
  const { client } = await testCluster();
  let connections = 0;
  proxy.on('connect', (request, socket) => {
    connections++;
    const onward = connect(Number(request.url!.split(':')[1]), '127.0.0.1');
    socket.write('HTTP/1.1 200 OK\r\n\r\n');
    socket.on('error', () => onward.destroy()).pipe(onward);
    onward.on('error', () => socket.destroy()).pipe(socket);
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  jest.replaceProperty(process, 'env', { [variable]: url, SYNOD_USE_PROXY: asked });
  await client({ useProxy }).register('one/a').write('x');
  expect(connections > 0).toBe(tunnels);
});
