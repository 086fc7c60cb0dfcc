import { afterEach, expect, test } from '@jest/globals';
import { openKv } from '@synod/kv';
import { Servers } from './servers.js';

let servers: Servers;
afterEach(() => servers.close());

test('SIGTERM stops a server with the exit code 0, and it has its keys at the next start', async () => {
  servers = await Servers.make(1);
  const server = await servers.start('S1');
  const kv = servers.keep(await openKv({ endpoints: servers.endpoints, timeoutMs: 60_000 }));
  await kv.put('k', 'v');
  expect((await server.kill('SIGTERM')).code).toBe(0);
  await servers.start('S1');
  expect((await kv.get('k'))?.value).toBe('v');
});

test.each([
  [['--id', 'S9'], 'has no server "S9"'],
  [['--discover', '127.0.0.1:1'], 'cannot be used with'],
  [['--client', '2379'], 'must be host:port'],
  [['--quota-bytes', '1GB'], 'Expected a whole number'],
  [['--client-certificate', 'optional'], 'must go with tls'],
])('the flags %j end the server with one line and the exit code 2', async (flags, text) => {
  servers = await Servers.make(1);
  const server = servers.spawn('S1', '--client', servers.endpointOf('S1'), ...flags);
  expect((await server.exit).code).toBe(2);
  expect(server.stderr.trimEnd().split('\n')).toEqual([expect.stringContaining(text)]);
});
