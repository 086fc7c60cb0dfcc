// Two hosts on one store. Each has a data directory with its own sockets, both lead to one folder `store`, and the lock
// of that folder excludes nobody.
import { once } from 'node:events';
import { mkdirSync, readFileSync, symlinkSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';
import { until } from '@synod/kernel/testing';
import { SharedDirectory } from '@synod/server/internal/shared-directory';
import { temporaryDirectory } from '../../kernel/test/temporary-directory.js';
import { openKv, type FullKv } from '../src/index.js';

const locks = createRequire(import.meta.url)('fs-native-extensions') as { tryLock(): boolean };
const cause = 'another process has opened the store';

let root: string;
const opened: FullKv[] = [];
beforeEach(() => {
  root = temporaryDirectory();
  for (const folder of ['A', 'B', 'store']) mkdirSync(join(root, folder));
  for (const host of ['A', 'B']) symlinkSync(join(root, 'store'), join(root, host, 'store'));
  jest.spyOn(locks, 'tryLock').mockReturnValue(true);
});
afterEach(async () => {
  await Promise.all(opened.splice(0).map((kv) => kv.close()));
  jest.restoreAllMocks();
});

async function openOn(host: string, shared: boolean) {
  const warnings: string[] = [];
  const note = (...args: unknown[]) => void warnings.push(JSON.stringify(args));
  const logger = { debug() {}, info() {}, warn: note, error: note };
  const kv = await openKv({ dataDirectory: join(root, host), shared, logger });
  opened.push(kv);
  return { kv, hasNamedCause: () => warnings.some((warning) => warning.includes(cause)) };
}

test('an idle owner stops and names the cause, and fires the signals of its locks', async () => {
  const first = await openOn('A', false);
  const task = async ({ signal }: { signal: AbortSignal }) => {
    await Promise.all([once(signal, 'abort'), openOn('B', false)]);
    return signal.reason as unknown;
  };
  await expect(first.kv.lock('lock', task, { ttl: 3_600 })).rejects.toThrow(cause);
  await expect(first.kv.put('key', 'value')).rejects.toThrow();
  expect(first.hasNamedCause()).toBe(true);
});

test('of two shared hosts that both stay up, the first gives the store up with all its workers', async () => {
  const standBy = jest.spyOn(SharedDirectory.prototype, 'onDisconnect');
  const takeLock = jest.spyOn(SharedDirectory.prototype, 'lock');
  const hostA = [await openOn('A', true), await openOn('A', true), await openOn('A', true)];
  expect(standBy).toHaveBeenCalledTimes(2);
  await hostA[1]!.kv.put('first', 'of A');
  const hostB = [await openOn('B', true), await openOn('B', true)];
  const manifestOfB = readFileSync(join(root, 'store', 'CURRENT'), 'utf8');

  // The owner finds the other host by this write, unless its check of each second has come first.
  await expect(hostA[1]!.kv.put('second', 'of A')).rejects.toThrow(new RegExp(`the outcome is unknown|${cause}`));
  await until(() => hostA.every(({ hasNamedCause }) => hasNamedCause()));
  for (const { kv } of hostA) await expect(kv.get('first')).rejects.toThrow(cause);
  for (const { kv } of hostA) await kv.close();
  await expect(openOn('A', true)).rejects.toThrow(cause);
  await hostB[1]!.kv.put('third', 'of B');
  expect((await hostB[1]!.kv.list('')).map(({ key }) => key)).toEqual(['first', 'third']);
  expect(readFileSync(join(root, 'store', 'CURRENT'), 'utf8')).toBe(manifestOfB);
  expect(takeLock).toHaveBeenCalledTimes(2);

  // The cause does not keep the remaining host from its own takeovers.
  await hostB[0]!.kv.close();
  await hostB[1]!.kv.put('fourth', 'of B');
});
