// A deploy can be rolled back. Today's code adds no stored format, so the newest release opens all that it writes.
import { mkdtempSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeAll, beforeEach, describe, expect, jest, test } from '@jest/globals';
import { until } from '@synod/kernel/testing';
import { openKv } from '@synod/kv';
import { repository } from '../../tools/build/shipped.mjs';
import { synod } from '../../tools/compatibility/cluster.mjs';
import { expectOpensWhole } from '../../tools/compatibility/open-fixture.mjs';
import { writeFixture } from '../../tools/compatibility/write-fixture.mjs';
import { startHost } from '../../tools/compatibility/host.mjs';
import { buildRelease } from './build.mjs';
import { newestRelease } from './releases.mjs';

jest.setTimeout(300_000);
const buildTimeoutMs = 900_000;

let released;
let directory;
const hosts = [];

beforeAll(() => {
  released = buildRelease(newestRelease);
}, buildTimeoutMs);

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'synod-rollback-'));
});

afterEach(async () => {
  await Promise.all(hosts.splice(0).map((host) => host.process.kill()));
  rmSync(directory, { recursive: true });
});

describe('the newest release opens a cluster of today, finds everything, and takes new writes', () => {
  test.each([
    ['ledger', 'restored'],
    ['accounts', 'killed'],
    ['groups', 'killed'],
    ['groups', 'restored'],
    ['registers', 'recovered'],
    ['layout', 'stopped'],
    ['snapshots', 'rejoined'],
    ['snapshots', 'restored'],
    ['versions', 'killed'],
    ['leases', 'stopped'],
    ['instances', 'killed'],
    ['workers', 'killed'],
    ['workers', 'restored'],
    ['schedules', 'killed'],
    ['schedules', 'restored'],
    ['pauses', 'killed'],
    ['pauses', 'restored'],
    ['drops', 'killed'],
  ])('%s, %s', async (system, history) => {
    await writeFixture({ checkout: repository, system, history, folder: directory });
    const fixtures = readdirSync(directory).filter((file) => !file.endsWith('.json'));
    expect(fixtures).toHaveLength(history === 'restored' ? 2 : 1);
    for (const fixture of fixtures) await expectOpensWhole(released, join(directory, fixture));
  });
});

describe('the newest release opens a single-node store of today with its keys, leases, locks and jobs', () => {
  test.each(['stop', 'kill'])('after a %s', async (end) => {
    const store = await open(repository, { system: 'kv' });
    const contents = await fill(store);
    await store[end]();
    expect(await run(released, 'verify', 'data')).toMatch(/^data is sound/);
    await expectHolds(await open(released, { system: 'kv' }), contents);
  });

  test('after a kill of the two processes that share it', async () => {
    const owner = await open(repository, { system: 'kv', shared: true });
    await owner.call('put', 'owned');
    const other = await open(repository, { system: 'kv', shared: true });
    const contents = await fill(other);
    await other.kill();
    await owner.kill();
    await expectHolds(await open(released, { system: 'kv', shared: true }), contents);
  });

  test.each([
    ['kv.backup', (store, file) => store.call('backup', file)],
    ['synod backup --data', (_store, file) => run(repository, 'backup', '--data', 'data', '--out', file)],
  ])('from a file of %s', async (_, backUp) => {
    const store = await open(repository, { system: 'kv' });
    const contents = await fill(store);
    await backUp(store, join(directory, 'night.backup'));
    await store.kill();
    rmSync(join(directory, 'data'), { recursive: true });
    await run(released, 'restore', 'night.backup', '--data', 'data');
    await expectHolds(await open(released, { system: 'kv' }), contents);
  });
});

test(
  '0.6.0 shares the ticks of a schedule, and a second upgrade repeats no tick that it has run and forgotten',
  async () => {
    const withoutSchedules = buildRelease('732965d9');
    const yearly = { job: 'yearly', pattern: '0 0 1 1 *' };
    const often = { job: 'often', pattern: '* * * * * *' };
    const doneRunOf = async (store, { job }) => (await store.call('runsOf', job)).find(({ state }) => state === 'done');
    const upgraded = await open(repository, { system: 'kv' });
    await upgraded.call('schedule', yearly);
    await upgraded.call('schedule', often);
    const { id } = await until(() => doneRunOf(upgraded, often), 'a tick is done');
    await upgraded.kill();

    const rolledBack = await open(withoutSchedules, { system: 'kv' });
    expect(await rolledBack.call('runJob', { job: often.job, id })).toBe(false);
    const newYear = `${new Date().getUTCFullYear()}-01-01T00:00:00.000Z`;
    expect(await rolledBack.call('runJob', { job: yearly.job, id: newYear })).toBe(true);
    // As if the rollback had been before that tick, and its `keep` had passed. Nobody has run the job `missed`.
    const kv = await openKv({ endpoints: await rolledBack.call('clientAddress') });
    try {
      const { value } = await kv.get('run-once/schedule/yearly');
      const schedule = { ...JSON.parse(value), lastTick: Date.parse(newYear) - 1 };
      for (const job of ['yearly', 'missed']) await kv.put(`run-once/schedule/${job}`, schedule);
      await kv.delete('run-once/ended/', { prefix: true });
    } finally {
      await kv.close();
    }
    await rolledBack.stop();

    const again = await open(repository, { system: 'kv' });
    const missed = { ...yearly, job: 'missed' };
    await again.call('schedule', yearly);
    await again.call('schedule', missed);
    expect(await until(() => doneRunOf(again, missed), 'the missed tick is done')).toMatchObject({ id: newYear });
    expect(await again.call('runsOf', yearly.job)).toEqual([]);
  },
  buildTimeoutMs,
);

test('the newest release reads the structured commands of a replica of today, and repeats their results from snapshot and log', async () => {
  const writer = await open(repository, { system: 'replica' });
  const outcomes = await writer.call('submitValues', 'in the snapshot');
  await writer.call('takeSnapshot');
  await writer.call('submitValues', 'in the log');
  const applied = await writer.call('applied');
  expect(applied).toHaveLength(2 * outcomes.length);
  await writer.kill();

  const reader = await open(released, { system: 'replica' });
  expect(await reader.call('submitValues', 'in the snapshot')).toEqual(outcomes);
  expect(await reader.call('submitValues', 'in the log')).toEqual(outcomes);
  expect(await reader.call('applied')).toEqual(applied);
});

test(
  'a single-node store that has raised its feature level goes back to 0.4.0 by a backup from before the upgrade',
  async () => {
    const earlier = buildRelease('5a8709b2');
    const before = await open(earlier, { system: 'kv', shared: true });
    await before.call('runOnce', { name: 'migration' });
    await before.call('write', 'before/');
    const [{ entries }] = await before.call('read');
    await before.stop();
    await run(repository, 'backup', '--data', 'data', '--out', 'before-upgrade.backup');

    const upgraded = await open(repository, { system: 'kv', shared: true });
    await upgraded.call('write', 'upgraded/');
    const [{ revision: lastRevision }] = await upgraded.call('read');
    await upgraded.stop();
    await expect(open(earlier, { system: 'kv' })).rejects.toThrow(
      /snapshot of a later release|not a type of command in kv-1/,
    );

    renameSync(join(directory, 'data'), join(directory, 'data.upgraded'));
    await run(repository, 'restore', 'before-upgrade.backup', '--data', 'data', '--bump-revision', '1000000000');
    const after = await open(earlier, { system: 'kv', shared: true });
    const [restored] = await after.call('read');
    expect(restored.entries).toEqual(entries);
    expect(restored.revision).toBeGreaterThan(lastRevision);
    expect(await after.call('runOnce', { name: 'migration' })).toBe(false);
    await after.call('write', 'after/');
  },
  buildTimeoutMs,
);

/** Starts a process of a built checkout with a server of single-node.mjs on the test's data directory. */
async function open(checkout, options) {
  const server = { id: 'S1', checkout, dataDirectory: join(directory, 'data'), ...options };
  const host = startHost(new URL('single-node.mjs', import.meta.url), [server]);
  hosts.push(host);
  await host.started;
  const call = (method, argument) => host.call('S1', method, argument);
  const kill = () => host.process.kill();
  return { call, kill, stop: () => call('stop').then(kill) };
}

/** Runs the command `synod` of a built checkout beside the data directory. */
function run(checkout, ...args) {
  return synod({ checkout, directory }, ...args);
}

/**
 * Writes every kind of record, in many more commands than lie between two snapshots, and resolves to what the store then
 * holds.
 */
async function fill(store) {
  for (const phase of ['first', 'second']) {
    await store.call('write', `${phase}/`);
    await store.call('writeWithTtl', `${phase}/`);
    await store.call('runOnce', { name: `${phase}-once` });
    for (const end of ['done', 'retried', 'failed'])
      await store.call('runJob', { job: 'invoices', id: `${phase}-${end}` });
  }
  await store.call('holdLock', 'held');
  const states = await store.call('read');
  const runs = await store.call('runsOf', 'invoices');
  expect(runs).toHaveLength(6);
  return { states, runs };
}

async function expectHolds(store, { states, runs }) {
  // An orderly stop has released the lock since, in a later revision.
  const found = await store.call('read');
  expect(found.filter(({ revision }) => revision <= states[0].revision)).toEqual(states);
  expect(await store.call('runsOf', 'invoices')).toEqual(runs);
  await store.call('joinLeaseOf', 'first/kept');
  expect(await store.call('runOnce', { name: 'first-once' })).toBe(false);
  expect(await store.call('runJob', { job: 'invoices', id: 'second-done' })).toBe(false);
  expect(await store.call('runJob', { job: 'invoices', id: 'new' })).toBe(true);
  await store.call('write', 'new/');
}
