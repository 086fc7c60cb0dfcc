import { expect, test } from '@jest/globals';
import { freeAddresses } from '@synod/cluster';
import { TestCa } from '@synod/rpc/testing';
import { temporaryDirectory } from '../../kernel/test/temporary-directory.js';
import { openKv } from '../src/index.js';

const logger = { debug() {}, info() {}, warn() {}, error() {} };

test('a watch that must reconnect with an expired client certificate ends with `refused`, and names the certificate', async () => {
  const ca = new TestCa();
  const [address, client] = await freeAddresses(2);
  const server = { cluster: 'kv', id: 'S1', servers: [{ id: 'S1', address: address! }] };
  const options = { ...server, dataDirectory: temporaryDirectory(), client, tls: ca.server('S1'), logger };
  let certificate = ca.client('app');
  await using first = await openKv(options);
  await first.put('key', 'before');
  await using remote = await openKv({ endpoints: client!, tls: () => certificate, logger });
  const watch = remote.watch('key', { initial: true });
  await watch.next();

  // The function stands in for the passing of time.
  certificate = ca.client('app', { notBefore: Date.UTC(2020, 0), notAfter: Date.UTC(2021, 0) });
  const ended = watch.next().catch((error: unknown) => error);
  await first.close();
  await using second = await openKv(options);
  await second.put('key', 'after');
  expect(await ended).toMatchObject({ code: 'refused', message: expect.stringMatching(/certificate.*expired/) });
});
