import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals';
import { freeAddresses } from '@synod/cluster';
import { tryWrongArguments, type TriedClient } from '@synod/kernel/testing';
import { temporaryDirectory } from '../../kernel/test/temporary-directory.js';
import { triedKv } from './call-table.js';
import { defineJob, listRuns, openKv, runOnce, type FullKv } from '../src/index.js';

const emitWarning = jest.spyOn(process, 'emitWarning').mockReturnValue();
const opened: FullKv[] = [];
let root: string;
beforeEach(() => {
  root = temporaryDirectory();
  emitWarning.mockClear();
});
afterEach(async () => {
  for (const kv of opened.splice(0).reverse()) await kv.close();
});

test('an ignored option gets one warning and has no effect, and a known one gets none', async () => {
  const kv = await openKv({ memory: true });
  opened.push(kv);
  const stray: object = { id: 'order-17' };
  await kv.put('a', 'first', stray);
  await kv.put('a', 'second', stray);
  await kv.put('b', 'brief', { ttl: 60 });
  await kv.revision({ stale: false });
  await kv.transaction({}, { lease: 1n } as object);
  expect((await kv.get('a', { stale: false }))?.value).toBe('second');
  expect(emitWarning.mock.calls.map(([message]) => message)).toEqual([
    expect.stringContaining('put: unknown option "id"'),
    expect.stringContaining('transaction: unknown option "lease"'),
  ]);
});

test('a switch that is no boolean, and options that are no object, get a warning', async () => {
  const kv = await openKv({ dataDirectory: join(root, 'data'), shared: 'yes' as never });
  opened.push(kv);
  await kv.put('a', 'first', 60 as never);
  await kv.delete('b', { prefix: 'false' as never });
  await kv.transaction({ then: [{ get: 'a', prefix: 'no' as never }] });
  expect(emitWarning.mock.calls.map(([message]) => message)).toEqual([
    expect.stringContaining(`openKv: unknown value 'yes' of the option "shared"`),
    expect.stringContaining('put: a number is ignored'),
    expect.stringContaining(`delete: unknown value 'false' of the option "prefix"`),
    expect.stringContaining(`transaction: unknown value 'no' of the option "prefix"`),
  ]);
});

type Connect = () => Promise<FullKv>;

/** Each starts the server that its clients need. */
const forms = {
  embedded: async (): Promise<Connect> => () => openKv({ memory: true }),
  async shared(): Promise<Connect> {
    const connect: Connect = () => openKv({ dataDirectory: join(root, 'data'), shared: true });
    opened.push(await connect());
    return connect;
  },
  async remote(): Promise<Connect> {
    const [client] = await freeAddresses(1);
    opened.push(await openKv({ dataDirectory: join(root, 'data'), client }));
    return () => openKv({ endpoints: client! });
  },
};

describe('a wrong argument fails only its own call', () => {
  test.each([
    ['embedded', 'connected', 1, 'a sample'],
    ['remote', 'new', 2, 'a sample (large)'],
    ['embedded', 'new', 3, 'many values (large)'],
    ['embedded', 'connected', 4, 'many values (large)'],
    ['shared', 'new', 5, 'many values (large)'],
    ['shared', 'connected', 6, 'many values (large)'],
    ['remote', 'new', 7, 'many values (large)'],
    ['remote', 'connected', 8, 'many values (large)'],
  ] as const)(
    '%s, on a %s client, with seed %i and %s',
    async (form, age, seed, size) => {
      const valuesPerField = size.startsWith('a sample') ? 1 : 4;
      const connect = await forms[form]();
      const connected = await connect();
      opened.push(connected);
      await connected.revision();
      const open = async (unique: string): Promise<TriedClient> => {
        const kv = age === 'new' ? await connect() : connected;
        const tried = triedKv(kv, { defineJob, listRuns, runOnce }, 0n, unique, join(root, unique));
        return age === 'new' ? { ...tried, release: () => kv.close() } : tried;
      };
      expect(await tryWrongArguments(open, { seed, valuesPerField })).toEqual([]);
    },
    300_000,
  );
});

test('a transaction whose options are null does not hold up the writes behind it', async () => {
  const kv = await openKv({ memory: true });
  opened.push(kv);
  const earlier = kv.put('a', 'brief', { ttl: 60 });
  await expect(kv.transaction({}, null!)).rejects.toThrow('options: must be an object, got null');
  expect(await kv.put('b', 'later')).toBeGreaterThan(await earlier);
});
