// A program may hold several copies of Synod, and pass their objects from one to another.
import { afterEach, beforeAll, expect, jest, test } from '@jest/globals';
import { temporaryDirectory } from '../../kernel/test/temporary-directory.js';
import type * as Copy from '../src/index.js';

let first: typeof Copy;
let second: typeof Copy;
const cleanups: (() => unknown)[] = [];

async function loadCopy(): Promise<typeof Copy> {
  jest.resetModules();
  const copy = await import('../src/index.js');
  // The server is loaded on demand, and must come from the same copy.
  await import('../src/shared/open-shared.js');
  return copy;
}

beforeAll(async () => {
  first = await loadCopy();
  second = await loadCopy();
});
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
});

test("an error of one copy is an instance of the other's class, but not of a program's subclass", () => {
  class OwnError extends second.SynodError {}
  const error = new first.SynodError('config', 'wrong');
  expect(first.SynodError).not.toBe(second.SynodError);
  expect([error instanceof second.SynodError, error instanceof OwnError]).toEqual([true, false]);
  const own = new OwnError('config', 'wrong');
  expect([own instanceof first.SynodError, own instanceof OwnError]).toEqual([true, true]);
  const lookalike = Object.assign(new Error('wrong'), { name: 'SynodError', code: 'config' });
  for (const other of [lookalike, null, undefined, 'text']) expect(other).not.toBeInstanceOf(second.SynodError);
});

test("copies share one directory, and take each other's clients, entries and leases", async () => {
  const dataDirectory = temporaryDirectory();
  const one = await first.openKv({ dataDirectory, shared: true });
  cleanups.push(() => one.close());
  const other = await second.openKv({ dataDirectory, shared: true });
  cleanups.push(() => other.close());

  expect(await second.runOnce(one, 'job', () => 1)).toEqual({ ran: true, value: 1 });
  expect(await first.runOnce(other, 'job', () => 2)).toEqual({ ran: false });
  expect(await second.defineJob(one, 'job', () => 3).run('monday')).toEqual({ ran: true, value: 3 });
  await one.put('key', 'old');
  expect(await other.compareAndSet('key', await one.get('key'), 'new')).toBe(true);
  const lease = await one.lease({ ttl: 3_600 });
  await other.revoke(lease);
  expect(lease.signal.aborted).toBe(true);
  await one.close();
  expect((await other.get('key'))?.value).toBe('new');
});

test("`runOnce` of one copy outlasts an outage that the other copy's client reports", async () => {
  const { startTestKv } = await import('../src/testing/index.js');
  await using store = await startTestKv();
  const kv = store.client({ timeoutMs: 1_000 });
  kv.faults.cut();
  const job = first.runOnce(kv, 'job', () => 1);
  await store.advance(30_000);
  kv.faults.heal();
  expect(await store.advanceUntil(job)).toEqual({ ran: true, value: 1 });
});
