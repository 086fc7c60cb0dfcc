import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { request, type IncomingMessage } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { defineJob, openKv, runOnce, type FullKv, type KvInstance } from '../src/index.js';

const dayMs = 86_400_000;
/** The first rounds up to a header of nine digits, and the third to seconds that no longer fit 31 bits of milliseconds. */
const timeouts = [
  1e8 - 0.25,
  24 * dayMs,
  2 ** 31 - 1,
  2 ** 31,
  30 * dayMs,
  2 ** 32,
  1e15,
  Number.MAX_SAFE_INTEGER,
  1e308,
  Infinity,
];

let root: string;
let server: KvInstance;
const stores = new Map<string, FullKv>();
beforeAll(async () => {
  root = mkdtempSync(join(tmpdir(), 'synod-kv-'));
  const timeoutMs = 30 * dayMs;
  server = await openKv({ dataDirectory: join(root, 'embedded'), client: '127.0.0.1:0', timeoutMs });
  stores.set('embedded', server);
  stores.set('remote', await openKv({ endpoints: server.clientAddress!, timeoutMs }));
  stores.set('shared', await openKv({ dataDirectory: join(root, 'shared'), shared: true, timeoutMs }));
});
afterAll(async () => {
  for (const kv of [...stores.values()].toReversed()) await kv.close();
  rmSync(root, { recursive: true });
});

describe.each(['embedded', 'remote', 'shared'])('a client that is %s', (kind) => {
  test.each(timeouts)('is answered with a timeout of %d ms', async (timeoutMs) => {
    const kv = stores.get(kind)!;
    const name = `${kind}-${timeoutMs}`;
    const options = { timeoutMs };
    await kv.put(name, 'value', { ...options, ttl: 600 });
    expect((await kv.get(name, options))?.value).toBe('value');
    await (await kv.lease(options)).revoke();
    const waiting = await kv.lock(name, () => ({ result: kv.lock(name, () => 'second', options) }), options);
    expect(await waiting.result).toBe('second');
    expect((await runOnce(kv, name, () => {}, options)).ran).toBe(true);
    await kv.backup(join(root, name), options);
  });

  test('runs a job whose limit and timeout are 30 days', async () => {
    const job = defineJob(stores.get(kind)!, kind, () => {}, { limitMs: 30 * dayMs });
    expect((await job.run('run', { timeoutMs: 30 * dayMs })).ran).toBe(true);
  });
});

test.each(timeouts)('the calls of a replica are answered with a timeout of %d ms', async (timeoutMs) => {
  await server.replica.sync({ timeoutMs });
  await server.replica.takeSnapshot({ timeoutMs });
});

test('a request to the JSON gateway is answered with a timeout of 1,000 hours', async () => {
  const sent = request(`http://${server.clientAddress}/v3/kv/put`, { method: 'POST', agent: false });
  sent.setHeader('grpc-timeout', '1000H');
  sent.end(JSON.stringify({ key: 'aw==', value: 'dg==' }));
  const [response] = (await once(sent, 'response')) as [IncomingMessage];
  response.resume();
  expect(response.statusCode).toBe(200);
});
