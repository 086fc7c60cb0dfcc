// These tests check how each client and command handles the answers that a proxy gives by itself. They are here, because
// only this package may import all the clients.
import { once } from 'node:events';
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, describe, expect, test } from '@jest/globals';
import { connect, type CallOptions, type SynodClient } from '@synod/client';
import { freeAddresses } from '@synod/cluster';
import { until } from '@synod/kernel/testing';
import { openKv, type FullKv } from '@synod/kv';
import { Bank, cleanup, RegisterTestCluster, serveBank } from '@synod/transport/testing';
import { temporaryDirectory } from '../../../packages/kernel/test/temporary-directory.js';
import { exitCodes } from '../src/exit-codes.js';
import { runMain } from './run-main.js';
import { SmallProxy } from './small-proxy.js';

const opened = cleanup(afterEach);
const logger = { debug() {}, info() {}, warn() {}, error() {} };
const denials = [401, 403];
const passingFaults = [200, 302, 400, 404, 413, 429, 500, 502, 503, 504];
const allStatuses = [...passingFaults, ...denials];
const batchPath = '/synod.kv.v1.BatchService/Batch';
const putPath = '/etcdserverpb.KV/Put';
const loginPath = '/etcdserverpb.Auth/Authenticate';
/** Too large for a batch, so that it is a request of its own. */
const largeValue = 'x'.repeat(1_000_001);

function newFolder(): string {
  const folder = temporaryDirectory();
  return folder;
}

async function startStore() {
  const [address] = (await freeAddresses(1)) as [string];
  const store = opened(await openKv({ dataDirectory: newFolder(), client: address, logger }));
  const proxy = opened(await SmallProxy.before(address));
  const client = async (options: { endpoints?: string[]; user?: string; password?: string } = {}) =>
    opened(await openKv({ endpoints: proxy.address, logger, timeoutMs: 30_000, ...options }));
  return { address, store, proxy, client };
}

/** Ends the proxy's fault once it has given this many answers. */
async function recoverAfter(proxy: SmallProxy, answers: number): Promise<void> {
  await until(() => proxy.answered.length >= answers, `the proxy has answered ${answers} requests`);
  proxy.fault = undefined;
}

describe('a key-value client that has been served', () => {
  test('keeps its watch, its observer and its place in an election through 404s, also on new connections', async () => {
    const { store, proxy, client } = await startStore();
    const kv = await client();
    const resignation = new AbortController();
    const first = store.elect('boss', () => once(resignation.signal, 'abort'), { value: 'first' });
    await until(() => store.holder('boss'));
    const second = kv.elect('boss', () => 'elected');
    const observer = kv.observe('boss');
    expect((await observer.next()).value).toMatchObject({ value: 'first' });
    const watch = kv.watch('key');
    const event = watch.next();
    await kv.put('key', 'before');
    await event;

    proxy.fault = { status: 404 };
    proxy.dropConnections();
    // The client replaces a connection that fails, at the latest when that is three seconds old.
    const connections = proxy.connections;
    await until(() => proxy.connections > connections + 1, 'the client has replaced its connection');
    await recoverAfter(proxy, proxy.answered.length + 5);

    await store.put('key', 'after');
    expect((await watch.next()).value).toMatchObject({ entry: { value: 'after' } });
    resignation.abort();
    await first;
    expect(await second).toBe('elected');
    const later = await observer.next();
    expect(later.done).toBeFalsy();
    expect(later).not.toMatchObject({ value: { value: 'first' } });
  });

  test.each(passingFaults)('repeats a read, and keeps an unsent write for a batch, after HTTP %i', async (status) => {
    const { store, proxy, client } = await startStore();
    const kv = await client();
    await store.put('key', 'value');
    await kv.get('key');
    proxy.fault = { status };
    proxy.dropConnections();
    const calls = Promise.all([kv.get('key'), kv.put('other', '')]);
    await recoverAfter(proxy, 6);
    expect((await calls)[0]).toMatchObject({ value: 'value' });
    expect(await store.get('other')).toMatchObject({ version: 1 });
    expect(new Set([...proxy.answered, ...proxy.passed])).toEqual(new Set([batchPath]));
  });

  test.each(denials)('fails a write that it has not sent definitely after HTTP %i', async (status) => {
    const { proxy, client } = await startStore();
    const kv = await client();
    await kv.get('key');
    proxy.fault = { status };
    await expect(kv.put('key', '')).rejects.toMatchObject({ code: 'refused', definite: true });
    expect(proxy.answered).toEqual([batchPath]);
  });

  test('logs in again if its login gets 404', async () => {
    const { proxy, client } = await startStore();
    const kv = await client({ user: 'ann', password: 'secret' });
    await kv.get('key');
    proxy.fault = { status: 404 };
    proxy.dropConnections();
    const read = kv.get('key');
    await until(() => proxy.answered.includes(loginPath), 'a new connection has tried to log in');
    proxy.passed.length = 0;
    proxy.fault = undefined;
    await read;
    expect(proxy.passed).toContain(loginPath);
  });

  test('repeats a backup that gets 404', async () => {
    const { proxy, client } = await startStore();
    const kv = await client();
    await kv.put('key', 'value');
    proxy.fault = { status: 404, paths: /Snapshot/ };
    const file = join(newFolder(), 'backup');
    await Promise.all([kv.backup(file), recoverAfter(proxy, 2)]);
    expect(statSync(file).size).toBeGreaterThan(0);
  });
});

describe.each([
  ['that has been served', true],
  ['that is new', false],
])('a key-value client %s', (_, hasBeenServed) => {
  test('sends a write once, and reports an unknown outcome, whichever status replaces its response', async () => {
    const { store, proxy, client } = await startStore();
    for (const status of allStatuses) {
      const kv = await client();
      if (hasBeenServed) await kv.get('key');
      proxy.fault = { status, paths: /Put/, isAfterServer: true };
      const message = expect.stringContaining(`HTTP status code ${status}`);
      await expect(kv.put(`key/${status}`, largeValue)).rejects.toMatchObject({ definite: false, message });
      expect((await store.get(`key/${status}`))?.version).toBe(1);
    }
  });
});

describe('a new key-value client', () => {
  test('names a port that answers 404 as the wrong one, and sends no write there', async () => {
    const { proxy, client } = await startStore();
    proxy.fault = { status: 404 };
    const kv = await client();
    const wrongPort = { code: 'refused', definite: true, message: expect.stringContaining('not the client port') };
    await expect(kv.get('key')).rejects.toMatchObject(wrongPort);
    await expect(kv.put('key', '')).rejects.toMatchObject(wrongPort);
    await expect(kv.watch('key').next()).rejects.toMatchObject(wrongPort);
    await expect(kv.backup(join(newFolder(), 'backup'))).rejects.toMatchObject(wrongPort);
    expect(proxy.answered).not.toContain(putPath);
  });

  test.each([403, 404, 502])('writes at its second endpoint if the first answers HTTP %i', async (status) => {
    const { address, store, proxy, client } = await startStore();
    proxy.fault = { status };
    const kv = await client({ endpoints: [proxy.address, address] });
    await kv.put('key', '');
    expect(await store.get('key')).toMatchObject({ version: 1 });
  });

  test.each([403, 404])("uses etcd's methods if a proxy answers all others with HTTP %i", async (status) => {
    const { proxy, client } = await startStore();
    proxy.fault = { status, paths: /^\/synod\./ };
    const kv = await client();
    await kv.put('key', 'value');
    expect(await kv.get('key')).toMatchObject({ value: 'value' });
  });
});

describe('a client of the ledger', () => {
  const payment = { from: 'S1', to: 'S2', amount: 1n };

  async function startBank() {
    const bank = new Bank({ homes: { S1: 'S1', S2: 'S1' } });
    const host = await serveBank(bank);
    opened({ close: () => host.close(1) });
    const proxy = opened(await SmallProxy.before(host.address));
    const { ledger } = opened(connect(proxy.address));
    await ledger.balance('S1');
    return { proxy, ledger };
  }

  test.each(passingFaults)('repeats a read and a transfer after HTTP %i', async (status) => {
    const { proxy, ledger } = await startBank();
    proxy.fault = { status };
    await Promise.all([ledger.balance('S1'), recoverAfter(proxy, 2)]);
    proxy.fault = { status };
    await Promise.all([ledger.transfer(payment), recoverAfter(proxy, 4)]);
    expect(await ledger.balance('S1')).toMatchObject({ spendable: 99n });
  });

  test.each(allStatuses)('reports an unknown outcome if HTTP %i replaces the response to a change', async (status) => {
    const { proxy, ledger } = await startBank();
    proxy.fault = { status, paths: /OpenAccount/, isAfterServer: true };
    const opening = ledger.openAccount({ id: 'new', home: 'S1' }, { timeoutMs: 300 });
    await expect(opening).rejects.toMatchObject({ definite: false });
  });
});

test.each(allStatuses)(
  'writes of registers and tokens wait unsent while their sessions get HTTP %i',
  async (status) => {
    const owners = { writer: 'S1', replicas: ['S1'] };
    const registers = [{ key: 'key', ...owners }];
    const tokens = { nodes: ['S1'], tokens: [{ id: 'token', ...owners, initial: undefined }] };
    const cluster = opened(await RegisterTestCluster.serve({ nodes: ['S1'], registers, tokens }));
    const proxy = opened(await SmallProxy.before(cluster.node('S1').address));
    const client = opened(connect(proxy.address));
    proxy.fault = { status, paths: /Session/, isAfterServer: true };
    const written = client.register('key').write('value');
    const dropped = client.token('token').drop();
    const [write, drop] = await Promise.all([written, dropped, recoverAfter(proxy, 4)]);
    expect([write, drop]).toEqual([{ tag: [1, 'S1'] }, { tag: [1, 'S1'] }]);
  },
);

test('the error of each client names a 404, although its last attempt has got no answer', async () => {
  const { address } = await startStore();
  const registers = [{ key: 'key', writer: 'S1', replicas: ['S1'] }];
  const cluster = opened(await RegisterTestCluster.serve({ nodes: ['S1'], registers }));
  const bank = await serveBank(new Bank({ homes: { S1: 'S1', S2: 'S1' } }));
  opened({ close: () => bank.close(1) });
  const limit = { timeoutMs: 1_500 };

  /** Makes a call through a proxy that has served the client, then answers 404 three times, and then falls silent. */
  async function errorOf<Client extends { close(): unknown }>(
    target: string,
    open: (proxy: string) => Promise<Client>,
    call: (client: Client) => Promise<unknown>,
  ): Promise<string> {
    const proxy = opened(await SmallProxy.before(target));
    const client = opened(await open(proxy.address));
    proxy.fault = { status: 404 };
    proxy.mostAnswers = 3;
    proxy.dropConnections();
    return String(await call(client).catch((error: unknown) => error));
  }
  const ofKv = (call: (kv: FullKv) => Promise<unknown>) => {
    const open = async (endpoints: string) => {
      const kv = await openKv({ endpoints, logger });
      await kv.get('key');
      return kv;
    };
    return errorOf(address, open, call);
  };
  const ofClient = (target: string, call: (client: SynodClient, limit?: CallOptions) => Promise<unknown>) => {
    const open = async (proxy: string) => {
      const client = connect(proxy);
      await call(client);
      return client;
    };
    return errorOf(target, open, (client) => call(client, limit));
  };

  const errors = await Promise.all([
    ofKv((kv) => kv.get('key', limit)),
    ofKv((kv) => kv.lock('lock', () => {}, limit)),
    ofKv((kv) => kv.backup(join(newFolder(), 'backup'), limit)),
    ofClient(bank.address, ({ ledger }, options) => ledger.balance('S1', options)),
    ofClient(cluster.node('S1').address, (client, options) => client.registers.layout(undefined, options)),
  ]);
  expect(errors).toEqual(errors.map(() => expect.stringContaining('HTTP status code 404')));
});

describe('a command exits with an unknown outcome if a proxy replaces the response', () => {
  test.each([403, 404, 502])('to a put by HTTP %i', async (status) => {
    const { store, proxy } = await startStore();
    proxy.fault = { status, paths: /Put/, isAfterServer: true };
    const { code } = await runMain('kv', 'put', 'key', largeValue, '--connect', proxy.address);
    expect(code).toBe(exitCodes.unknown);
    expect((await store.get('key'))?.version).toBe(1);
  });

  test('to the first step of an import by HTTP 404', async () => {
    const source = await startStore();
    await source.store.put('key', 'value');
    const { proxy } = await startStore();
    proxy.fault = { status: 404, isAfterServer: true };
    const { code, stderr } = await runMain('kv', 'import', '--from', source.address, '--connect', proxy.address);
    expect({ code, stderr }).toEqual({ code: exitCodes.unknown, stderr: expect.stringContaining('404') });
  });
});
