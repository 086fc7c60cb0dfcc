import {
  chmodSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  unlinkSync,
  writeFileSync,
} from 'node:fs';
import { connect } from 'node:net';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals';
import { freeAddresses } from '@synod/cluster';
import { until } from '@synod/kernel/testing';
import { GrpcHost } from '@synod/rpc/server';
import { TestCa } from '@synod/rpc/testing';
import { DataDirectoryError } from '@synod/server/embed';
import { SharedDirectory } from '@synod/server/internal/shared-directory';
import { temporaryDirectory } from '../../../kernel/test/temporary-directory.js';
import { Channel } from '../client/remote/channel.js';
import { RemoteBackend } from '../client/remote/remote-backend.js';
import { GrpcTransport } from '../client/remote/grpc-transport.js';
import { KvNode } from '../node/kv-node.js';
import { FramePort } from './frames/frame-port.js';
import { openKv, type FullKv, type KvInstance } from '../index.js';

let root: string;
let dataDirectory: string;
const opened: FullKv[] = [];
beforeEach(() => {
  root = temporaryDirectory();
  dataDirectory = join(root, 'data');
});
afterEach(async () => {
  jest.restoreAllMocks();
  await Promise.all(opened.splice(0).map((kv) => kv.close()));
});

async function open(options: object = {}): Promise<FullKv> {
  const kv = await openKv({ dataDirectory, shared: true, ...options });
  opened.push(kv);
  return kv;
}

test("the log names the owner's process and its host", async () => {
  const kv = await open();
  await kv.close();
  const log = readFileSync(join(dataDirectory, 'server.log'), 'utf8');
  expect(log).toContain(`the process ${process.pid} on ${hostname()} runs the store`);
});

test('a worker uses gRPC only while the owner has no socket for frames', async () => {
  const owner = await open();
  unlinkSync(join(dataDirectory, 'shared', 'frames'));
  const overGrpc = jest.spyOn(GrpcTransport.prototype, 'open');
  const worker = await open();
  await worker.put('k', 'first');
  expect(overGrpc).toHaveBeenCalled();

  const retryNow = jest.spyOn(RemoteBackend.prototype, 'retryNow');
  const overFrames = jest.spyOn(FramePort.prototype, 'accept');
  await owner.close();
  await until(() => retryNow.mock.calls.length > 0);
  const later = await open();
  overGrpc.mockClear();
  await later.put('k', 'second');
  expect([overFrames.mock.calls.length > 0, overGrpc.mock.calls]).toEqual([true, []]);
  expect(await worker.get('k')).toMatchObject({ value: 'second', version: 2 });
});

test('a write whose connection breaks after it was sent goes to neither socket again', async () => {
  const accept = jest.spyOn(FramePort.prototype, 'accept');
  const kv = await open();
  await kv.increment('n');
  const call = Reflect.get(KvNode.prototype, 'call') as (...args: unknown[]) => unknown;
  jest.spyOn(KvNode.prototype, 'call').mockImplementationOnce(function (this: KvNode, ...args: unknown[]) {
    unlinkSync(join(dataDirectory, 'shared', 'frames'));
    for (const [socket] of accept.mock.calls) socket.destroy();
    return call.apply(this, args);
  } as never);
  await expect(kv.increment('n')).rejects.toMatchObject({ code: 'unavailable', definite: false });
  expect(await kv.increment('n')).toBe(3);
});

test('an owner that cannot load gRPC warns and resigns, and takes the store again only once it can', async () => {
  const listen = jest.spyOn(GrpcHost, 'listen').mockRejectedValue(new Error('Cannot find module'));
  const warnings: string[] = [];
  jest.spyOn(process, 'emitWarning').mockImplementation((warning) => void warnings.push(String(warning)));
  const kv = await open();
  await kv.put('k', 'kept');
  // Under Jest, only a client makes the owner load gRPC.
  connect(join(dataDirectory, 'shared', 'socket'))
    .on('error', () => {})
    .end('PRI');
  await until(() => warnings.some((each) => each.includes('cannot take over')), 'a later attempt has failed too');
  expect(warnings[0]).toMatch(/gives up the store in .*Cannot find module.*restart this process/);
  expect(await SharedDirectory.hasOwner(dataDirectory)).toBe(false);
  listen.mockRestore();
  expect(await kv.get('k')).toMatchObject({ value: 'kept' });
}, 60_000);

describe.each(['frames', 'socket'])('over shared/%s', (socket) => {
  beforeEach(() => {
    // An owner that does not greet is left for the other socket, like one of a release up to 0.9.0.
    if (socket === 'socket')
      jest.spyOn(FramePort.prototype, 'accept').mockImplementation((each) => void each.destroy());
  });

  test('opens that race for a new directory share one store, on a socket that only their user can reach', async () => {
    const all = await Promise.all([open(), open(), open()]);
    await Promise.all(all.map((kv, i) => kv.put(`k${i}`, i)));
    for (const kv of all) expect(await kv.list('k')).toHaveLength(3);
    const modeOf = (path: string) => statSync(join(dataDirectory, path)).mode & 0o777;
    expect([modeOf('shared'), modeOf('shared/socket'), modeOf('shared/frames')]).toEqual([0o700, 0o600, 0o600]);
  });

  test.each([
    ['a short path', 'data'],
    ['a path that is too long for a socket', `${'é ?#%'.repeat(30)}/data`],
  ])('with %s, a lock and a watch outlast the owner', async (_, path) => {
    dataDirectory = join(root, path);
    const owner = await open();
    const other = await open();
    const events = other.watch('k', { fromRevision: 1 });
    await owner.put('k', 'before');
    expect((await events.next()).value).toMatchObject({ entry: { value: 'before' } });
    const write = await other.lock(
      'job',
      async ({ guard }) => {
        await owner.close();
        return other.transaction({ if: [guard], then: [{ put: 'k', value: 'after' }] });
      },
      { ttl: 600 },
    );
    expect(write.succeeded).toBe(true);
    expect((await events.next()).value).toMatchObject({ entry: { value: 'after' } });
    await other.close();
    expect(readdirSync(join(dataDirectory, 'shared'))).toEqual(['LOCK.synod']);
  });

  test('the new owner and the other workers all end their pauses after a takeover', async () => {
    const retryNow = jest.spyOn(RemoteBackend.prototype, 'retryNow');
    const standBy = jest.spyOn(SharedDirectory.prototype, 'onDisconnect');
    const owner = await open();
    await Promise.all([open(), open()]);
    await until(() => standBy.mock.calls.length === 2);
    expect(retryNow).not.toHaveBeenCalled();
    await owner.close();
    await until(() => new Set(retryNow.mock.contexts).size === 2);
  });

  test('no write fails while one owner after another closes (large)', async () => {
    for (let round = 0; round < 10; round++) {
      const owner = await open();
      const writer = await open();
      let isWriting = true;
      let written = 0;
      const writes = Array.from({ length: 8 }, async () => {
        while (isWriting) {
          await writer.put(`k${round}`, '');
          written++;
        }
      });
      await until(() => written > round * 10);
      await owner.close();
      isWriting = false;
      await Promise.all(writes);
      expect((await writer.get(`k${round}`))!.version).toBe(written);
      await writer.close();
    }
  });

  test('a stale socket is removed only by the holder of the lock, and an open folder is made private', async () => {
    const holder = await SharedDirectory.open(dataDirectory);
    const unlock = (await holder.lock())!;
    const socket = join(dataDirectory, 'shared', 'socket');
    writeFileSync(socket, '');
    chmodSync(join(dataDirectory, 'shared'), 0o777);
    const probes = jest.spyOn(SharedDirectory.prototype, 'isServed');
    const opening = open();
    await until(() => probes.mock.calls.length > 1);
    expect([statSync(socket).isFile(), readdirSync(dataDirectory)]).toEqual([true, ['shared']]);
    await unlock();
    expect(await (await opening).put('k', 'v')).toBe(2);
    expect(statSync(join(dataDirectory, 'shared')).mode & 0o777).toBe(0o700);
    await holder.close();
  });

  test.each([
    [true, false],
    [false, true],
    [false, false],
  ])('beside an open with shared: %s, one with %s is refused and names the option', async (first, second) => {
    await open({ shared: first });
    const refused = open({ shared: second });
    await expect(refused).rejects.toThrow(/is locked: .*`shared: true` in all of them/);
    await expect(refused).rejects.toBeInstanceOf(DataDirectoryError);
  });

  test.each([
    [{ quotaBytes: 0 }, 'quotaBytes: must be'],
    [{ cluster: 'app', address: '127.0.0.1:1', discover: 'peers' }, 'discover: '],
    [{ memory: true }, 'cannot be combined with `memory`'],
    [{ memory: true, dataDirectory: undefined }, 'shared: needs a `dataDirectory`'],
    [{ shared: 'true' }, 'shared: must be true or false'],
  ])('%j is refused at once, although another process runs the store', async (options, text) => {
    await open();
    await expect(open(options)).rejects.toMatchObject({ code: 'config', message: expect.stringContaining(text) });
  });

  test('a folder that is a link, or belongs to another user, is refused', async () => {
    mkdirSync(dataDirectory);
    symlinkSync(root, join(dataDirectory, 'shared'));
    await expect(open()).rejects.toThrow('is a link');
    rmSync(join(dataDirectory, 'shared'));
    const otherUser = process.geteuid!() + 1;
    jest.spyOn(process as { geteuid(): number }, 'geteuid').mockReturnValue(otherUser);
    await expect(open()).rejects.toThrow('belongs to the user');
  });

  test('a process that cannot take over warns, and is served once another one does', async () => {
    const logger = { debug() {}, info() {}, warn: jest.fn(), error() {} };
    const [address] = await freeAddresses(1);
    const instance = { cluster: 'app', address, discover: [address], voters: 1 };
    const owner = await open(instance);
    const outdated = await open({ logger });
    await outdated.put('k', 'v');
    await owner.close();
    await until(() => /cannot take over .* cannot be opened alone/.test(JSON.stringify(logger.warn.mock.calls)));
    await open(instance);
    expect((await outdated.get('k'))!.value).toBe('v');
  });

  test('a takeover finds the store although the link that led to it is gone', async () => {
    const owner = await open();
    const link = join(root, 'release');
    symlinkSync(dataDirectory, link);
    const other = await open({ dataDirectory: link });
    await owner.put('k', 'v');
    unlinkSync(link);
    await owner.close();
    expect((await other.get('k'))!.value).toBe('v');
  });

  test('a takeover makes no empty store in place of a deleted one', async () => {
    const logger = { debug() {}, info() {}, warn: jest.fn(), error() {} };
    const owner = await open({ logger });
    const other = await open({ logger });
    rmSync(join(dataDirectory, 'store'), { recursive: true });
    await owner.close();
    await until(() => /cannot take over .* it is gone/.test(JSON.stringify(logger.warn.mock.calls)));
    await expect(other.get('k', { timeoutMs: 200 })).rejects.toMatchObject({ definite: true });
    expect(readdirSync(dataDirectory)).not.toContain('store');
  });

  test('the owner renews its leases without the socket (large)', async () => {
    const sent = jest.spyOn(Channel.prototype, 'call');
    const served = jest.spyOn(KvNode.prototype, 'call');
    await (await open()).lease({ ttl: 6 });
    await until(() => served.mock.calls.some(([method]) => method === 'leaseKeepAlive'));
    expect(new Set(sent.mock.calls.map(([method]) => method))).toEqual(new Set(['leaseGrant']));
  });

  test('with `discover` and TLS each host is one instance, whichever of its processes runs it (large)', async () => {
    const discover = await freeAddresses(3);
    const common = { cluster: 'app', discover, tls: new TestCa().server('app'), access: { admins: ['root'] } };
    const hosts = discover.map((address, i) => ({ ...common, address, dataDirectory: join(root, `host${i}`) }));
    const owners = await Promise.all(hosts.map(open));
    const others = await Promise.all(hosts.map(open));
    for (const [i, owner] of owners.entries()) {
      await owner.put(`k${i}`, '');
      await owner.close();
      expect(await others[i]!.list('k')).toHaveLength(i + 1);
    }
    await others[0]!.close();
    const { replica } = (await open({ ...hosts[0], shared: false })) as KvInstance;
    expect(
      replica
        .status()
        .members.map(({ address }) => address)
        .sort(),
    ).toEqual(discover.toSorted());
  });
});

test('a misspelt option of `close` gets a warning', async () => {
  const warn = jest.spyOn(process, 'emitWarning').mockImplementation(() => {});
  await (await open()).close({ graceMS: 1 } as object);
  expect(warn).toHaveBeenCalledWith(expect.stringMatching(/"graceMS".*"graceMs"/), expect.anything());
});
