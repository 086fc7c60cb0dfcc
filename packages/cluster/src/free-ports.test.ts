import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { expect, test } from '@jest/globals';
import { freePorts } from './free-ports.js';

test('ports are different, below those of outgoing connections, and can be listened on', async () => {
  const ports = await freePorts(50);
  expect(new Set(ports).size).toBe(50);
  for (const port of ports) expect(port).toBeLessThan(32_768);
  const server = createServer();
  await once(server.listen(ports[0], '127.0.0.1'), 'listening');
  expect((server.address() as AddressInfo).port).toBe(ports[0]);
  await new Promise((resolve) => server.close(resolve));
});

// Without reservations, these calls would share about 16 ports.
(process.platform === 'linux' ? test : test.skip)('two calls never return the same port (needs Linux)', async () => {
  const ports = (await Promise.all([freePorts(600), freePorts(600)])).flat();
  expect(new Set(ports).size).toBe(1200);
});
