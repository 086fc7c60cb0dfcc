import { readFileSync } from 'node:fs';
import { Server } from 'node:net';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';
import { freeAddresses } from '@synod/cluster';
import { until } from '@synod/kernel/testing';
import { temporaryDirectory } from '../../kernel/test/temporary-directory.js';
import { openKv, type KvInstance } from '../src/index.js';

let root: string;
let dataDirectory: string;
const opened: KvInstance[] = [];
beforeEach(() => {
  root = temporaryDirectory();
  dataDirectory = join(root, '0');
});
afterEach(async () => {
  jest.restoreAllMocks();
  await Promise.all(opened.splice(0).map((kv) => kv.close()));
});

function keep(kv: KvInstance): KvInstance {
  opened.push(kv);
  return kv;
}

test('a store that runs alone opens no port, locks its directory, cannot leave, and keeps its keys', async () => {
  const listen = jest.spyOn(Server.prototype, 'listen');
  const first = keep(await openKv({ dataDirectory }));
  const modRevision = await first.put('k', 'v');
  await expect(openKv({ dataDirectory })).rejects.toThrow(/locked|in use/);
  await expect(first.leave()).rejects.toMatchObject({ code: 'invalid_argument' });
  expect(listen).not.toHaveBeenCalled();
  const second = keep(await openKv({ dataDirectory, client: '127.0.0.1:0' }));
  expect(await second.get('k')).toMatchObject({ value: 'v', modRevision });
  expect(listen).toHaveBeenCalledTimes(1);
});

test('a restart opens LevelDB only once, because each open checks all its tables', async () => {
  const logOf = (name: string) => readFileSync(join(dataDirectory, 'store', name), 'utf8');
  await (await openKv({ dataDirectory })).close();
  const firstLog = logOf('LOG');
  keep(await openKv({ dataDirectory }));
  // LevelDB renames its log at each open.
  expect(logOf('LOG.old')).toBe(firstLog);
});

test('stores in memory share nothing, and have locks and a quota', async () => {
  const [a, b] = [keep(await openKv({ memory: true })), keep(await openKv({ memory: true, quotaBytes: 10_000 }))];
  await a.lock('job', ({ guard }) => a.transaction({ if: [guard], then: [{ put: 'k', value: 'v' }] }));
  expect([(await a.get('k'))?.value, await b.get('k')]).toEqual(['v', undefined]);
  await b.put('a', 'x'.repeat(6_000));
  await expect(b.put('b', 'x'.repeat(6_000))).rejects.toMatchObject({ code: 'resource_exhausted' });
  await a.close();
  await expect(a.leave()).rejects.toMatchObject({ code: 'cancelled' });
});

test('a store in memory reports to its logger, and refuses one that lacks a level', async () => {
  const log = jest.fn();
  const kv = keep(await openKv({ memory: true, logger: { debug: log, info: log, warn: log, error: log } }));
  expect(kv.replica.status()).toMatchObject({ leader: 'memory', members: [{ address: 'memory.invalid:1' }] });
  expect(log).toHaveBeenCalledWith(expect.any(String), expect.objectContaining({ server: 'memory' }));
  await expect(openKv({ memory: true, logger: {} as never })).rejects.toMatchObject({
    code: 'config',
    message: 'logger: must have the functions debug, info, warn, error, got {}',
  });
});

test('a key in memory expires by real time (large)', async () => {
  const kv = keep(await openKv({ memory: true }));
  const fromRevision = (await kv.put('k', 'v', { ttl: 2 })) + 1;
  const events = kv.watch('k', { fromRevision })[Symbol.asyncIterator]();
  expect((await events.next()).value).toMatchObject({ type: 'delete' });
});

test.each([
  [{ memory: true }, 'dataDirectory: cannot be combined with `memory`'],
  [{ cluster: 'app', discover: undefined }, 'servers'],
  [{ address: '127.0.0.1:1', discover: ['127.0.0.1:1'] }, 'cluster: is missing'],
  [{ cluster: 'app', address: '127.0.0.1:1', discover: '127.0.0.1:1,7002' }, 'discover: "7002" in'],
  [{ cluster: '(alone)' }, 'cluster: must not be'],
])('a directory with %j does not run alone', async (options, text) => {
  await expect(openKv({ ...(options as object), dataDirectory })).rejects.toThrow(text);
});

test('a store that began alone grows into a cluster with its history, which outlives it (large)', async () => {
  const discover = await freeAddresses(3);
  const place = (i: number) => ({ cluster: 'app', address: discover[i]!, discover, dataDirectory: join(root, `${i}`) });
  let first = keep(await openKv({ dataDirectory, snapshotEvery: 2 }));
  const revision = await first.put('k', 'old');
  await first.close();

  // A start that is refused does not rename the store.
  await expect(openKv({ ...place(0), voters: 0 })).rejects.toThrow('voters');
  await expect(openKv({ ...place(0), id: 'other' })).rejects.toThrow('not "other"');
  first = keep(await openKv({ dataDirectory }));
  await first.put('k', 'new');
  await first.close();

  await (await openKv(place(0))).close();
  await expect(openKv({ dataDirectory })).rejects.toThrow('of the cluster "app", and cannot be opened alone');
  await expect(openKv({ ...place(0), cluster: 'other' })).rejects.toThrow('not "other": open it with `--cluster=app`');

  const [second, third] = [keep(await openKv(place(1))), keep(await openKv(place(2)))];
  first = keep(await openKv(place(0)));
  const voters = () => second.replica.status().members.filter(({ role }) => role === 'voter');
  await until(() => voters().length === 3, 'all vote');
  expect(new Set(voters().map(({ address }) => address))).toEqual(new Set(discover));
  expect(await third.put('next', '')).toBe(revision + 2);
  await first.register('first', '', { ttl: 600 });
  await first.leave();
  expect((await second.get('k', { revision }))?.value).toBe('old');
  expect(await second.get('first')).toBeUndefined();
  expect(voters()).toHaveLength(2);
});
