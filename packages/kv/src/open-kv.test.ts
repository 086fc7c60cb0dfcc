import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { expect, jest, test } from '@jest/globals';
import { freeAddresses } from '@synod/cluster';
import { temporaryDirectory } from '../../kernel/test/temporary-directory.js';
import { openKv, type EmbeddedOptions, type RemoteOptions } from './index.js';

/** The same members, none of which a spread copies. */
const inherited = <T extends object>(members: T): T => Object.create(members) as T;

test('inherited options count when the store is opened and in its calls, and `tls: false` means no TLS', async () => {
  const dataDirectory = temporaryDirectory();
  const servers = [{ id: 'S1', address: (await freeAddresses(1))[0]! }];
  const place: EmbeddedOptions = { cluster: 'c', servers, id: 'S1', dataDirectory, client: '127.0.0.1:0' };
  const embedded = await openKv(inherited({ ...place, tls: false as const }));
  const port: RemoteOptions = { endpoints: embedded.clientAddress! };
  const remote = await openKv(inherited({ ...port, tls: false as const }));
  try {
    await remote.put('a', '1');
    const unequal = Object.assign(inherited({ op: '!=' as const }), { key: 'a', value: '2' });
    expect((await remote.transaction({ if: [unequal] })).succeeded).toBe(true);
    const aborted = inherited({ signal: AbortSignal.abort(), ttl: 5 });
    const calls = [remote.get('a', inherited({ signal: aborted.signal })), remote.put('b', '1', aborted)];
    const results = await Promise.allSettled([...calls, remote.lease(aborted), remote.elect('e', () => {}, aborted)]);
    expect(results).toMatchObject(Array(4).fill({ reason: { code: 'cancelled' } }));
  } finally {
    await remote.close();
    await embedded.close();
  }
});

test('a test can replace a method of its store', async () => {
  await using kv = await openKv({ memory: true });
  // The type checker must take this assignment.
  kv.register = () => Promise.reject(new Error('the store is down'));
  await expect(kv.register('k', '')).rejects.toThrow('the store is down');
});

test('a misspelt option is reported under openKv, with the nearest of its own', async () => {
  const dataDirectory = temporaryDirectory();
  const warn = jest.spyOn(process, 'emitWarning').mockReturnValue();
  try {
    await (await openKv({ dataDirectory, quotaByte: 1 } as never)).close();
    const message = 'openKv: unknown option "quotaByte" is ignored; the nearest known option is "quotaBytes"';
    expect(warn.mock.calls.map(([text]) => text)).toEqual([message]);
  } finally {
    warn.mockRestore();
  }
});

test('a `discover` from a variable that is not set is named in the error', async () => {
  const options = { dataDirectory: 'unused', shared: true, cluster: 'c', address: '127.0.0.1:1', discover: undefined };
  await expect(openKv(options as never)).rejects.toThrow(/^discover: is undefined/);
  await expect(openKv({ ...options, address: undefined } as never)).rejects.toThrow(/^discover: is undefined/);
});

test.each([
  [{ dataDir: 'unused' }, 'dataDir', 'dataDirectory'],
  [{ endpoint: '127.0.0.1:1' }, 'endpoint', 'endpoints'],
  [{ dataDirectory: 'unused', cluster: 'c', address: '127.0.0.1:1', discovery: 'host:1' }, 'discovery', 'discover'],
])('the error for %j names the misspelt option', async (options, typo, meant) => {
  const warn = jest.spyOn(process, 'emitWarning').mockReturnValue();
  const hint = `; the option "${typo}" is unknown, and the nearest known option is "${meant}"`;
  const opened = openKv(options as never).finally(() => warn.mockRestore());
  await expect(opened).rejects.toMatchObject({ code: 'config', message: expect.stringContaining(hint) });
});

test('an error does not blame a setting of the program itself', async () => {
  await expect(openKv({ greeting: 'hello' } as never)).rejects.toThrow(/to embed the store$/);
});

test('a port in use gives one error, and prints nothing', async () => {
  const taken = createServer().listen(0, '127.0.0.1');
  await once(taken, 'listening');
  const client = `127.0.0.1:${(taken.address() as AddressInfo).port}`;
  const dataDirectory = temporaryDirectory();
  const print = jest.spyOn(console, 'error').mockReturnValue();
  try {
    await expect(openKv({ dataDirectory, client })).rejects.toThrow(`address ${client} is already in use`);
    expect(print).not.toHaveBeenCalled();
  } finally {
    print.mockRestore();
    taken.close();
  }
});
