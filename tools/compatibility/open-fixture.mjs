// Checks that a built checkout opens a fixture, finds all that its writer has read from it, and takes new writes.
import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from '@jest/globals';
import { until } from '@synod/kernel/testing';
import { ids, restore, startCluster, synod, unpack } from './cluster.mjs';
import { everySecond, groupOf, jobsCommand, plain, systems, untilLatestTickIsDone, yearly } from './systems.mjs';
import { removeSync } from '../build/remove-sync.mjs';

/**
 * What the writer of a fixture has noted about it.
 *
 * @param {string} fixture the path of a `.data.gz` or a `.backup`
 * @returns {{ system: string, replacedAt?: string, joins?: boolean, contents: any }}
 */
export function descriptionOf(fixture) {
  return JSON.parse(readFileSync(fixture.replace(/\.(data\.gz|backup)$/, '.json'), 'utf8'));
}

/**
 * @param {string} checkout
 * @param {string} fixture the path of a `.data.gz` or a `.backup`
 */
export async function expectOpensWhole(checkout, fixture) {
  const { system, replacedAt, joins, contents } = descriptionOf(fixture);
  const { files, observe } = systems[system] ?? assert.fail(`there is no system ${system}`);
  const directory = mkdtempSync(join(tmpdir(), 'synod-stores-'));
  let cluster;
  try {
    if (fixture.endsWith('.backup')) await restore({ checkout, directory, files }, fixture);
    else unpack(readFileSync(fixture), join(directory, 'data'));
    cluster = await startCluster({ checkout, directory, system, files, replacedAt, joins });
    if (fixture.endsWith('ledger-restored.backup')) await observe(cluster); // submits the pending transfers again
    // Answers may gain fields; lists must match in length.
    const found = plain(await observe(cluster));
    let expected = system === 'layout' ? atNewAddresses(contents, cluster) : contents;
    if (fixture.endsWith('.backup') && contents.blocks?.at(-1).time !== undefined) {
      const { time } = JSON.parse(await synod({ checkout, directory }, 'verify', fixture, '--json'));
      expected = redated(contents, found, Date.parse(time));
    }
    expect(found).toMatchObject(expected);
    // A deleted register has no value, which the match above would not notice.
    for (const [key, { value }] of Object.entries(contents.registers ?? {})) {
      expect(found.registers[key].value).toBe(value);
    }
    const goOn = continueWith[sameWritesAs[system] ?? system] ?? assert.fail(`${system} has no new writes`);
    // New blocks follow on from the hashes that this release has restored.
    await goOn(cluster, { ...contents, blocks: found.blocks }, fixture);
  } finally {
    await cluster?.kill();
    removeSync(directory);
  }
}

/**
 * What a ledger's backup holds if another release restores it. Up to 0.6.0, the blocks of its uncommitted transfers got the
 * time of the block before them, and now they get that of the backup. Only their times and hashes may differ.
 *
 * @param {{ blocks: { height: number, time: number }[] }} contents
 * @param {{ blocks: { height: number, time: number }[] }} found
 * @param {number} backedUpAt
 */
function redated(contents, found, backedUpAt) {
  const at = found.blocks.findIndex(({ time }, i) => time !== contents.blocks[i]?.time);
  const first = found.blocks[at];
  if (!first) return contents;
  const bothRules = new Set([contents.blocks[at - 1]?.time, backedUpAt]);
  expect(new Set([first.time, contents.blocks[at]?.time])).toEqual(bothRules);
  return JSON.parse(JSON.stringify(contents), (_key, value) => {
    const isRedated = value?.time !== undefined && value.height >= first.height;
    if (!isRedated) return value;
    delete value.hash;
    delete value.previous;
    return { ...value, time: first.time };
  });
}

/** The systems that take the new writes of another. @type {Record<string, string>} */
const sameWritesAs = { snapshots: 'replica', versions: 'replica', leases: 'kv', instances: 'kv' };

/**
 * For each system: new writes, which must follow on from the fixture's. `contents` is what `observe` has read, as JSON.
 *
 * @type {Record<string, (cluster: import('./cluster.mjs').Cluster, contents: any, fixture: string) => Promise<void>>}
 */
const continueWith = {
  async ledger({ client: { ledger } }, { blocks }, fixture) {
    const reused = { id: 'first-committed', from: 'carol', to: 'bob', amount: 12n };
    await expect(ledger.transfer(reused)).rejects.toMatchObject({ code: 'id_conflict' });
    await ledger.transfer({ id: 'new', from: 'carol', to: 'dave', amount: 1n });
    expect((await ledger.attemptQueue('dave', ids)).executed).toEqual(['first-pending']);
    const added = [];
    for await (const block of ledger.blocks('S1', { from: blocks.length + 1, limit: 1 })) added.push(block);
    expect(added[0]?.previous).toBe(blocks.at(-1).hash);
    // A restore commits the local logs.
    const local = fixture.includes('-restored') ? [] : ['S1 2 second-local', 'S2 2 second-local'];
    expect(added[0]?.entries.map(({ owner, sequence, value }) => `${owner} ${sequence} ${value.id}`)).toEqual([
      ...local,
      'S3 3 new',
    ]);
    // A statement covers the blocks that the release wrote.
    const stated = [];
    for await (const { id } of ledger.statement('alice')) stated.push(id);
    /** @type {{ value: { id: string, from: string, to: string } }[]} */
    const entries = blocks.flatMap((/** @type {{ entries: unknown[] }} */ block) => block.entries);
    const written = entries.filter(({ value }) => [value.from, value.to].includes('alice'));
    expect(written).not.toEqual([]);
    expect(stated.slice(0, written.length)).toEqual(written.map(({ value }) => value.id));
  },
  async registers({ client }, { registers }) {
    for (const key of ['owned/first-deleted', 'owned/second-text', 'shared']) {
      const { tag } = await client.register(key).write('new');
      expect(tag[0]).toBeGreaterThan(registers[key].tag[0]);
      expect(await textOf(client.register(key))).toBe('new');
    }
    await expect(client.token('first-kept').create()).rejects.toMatchObject({ code: 'exists' });
    const token = client.token('second-dropped');
    await token.create();
    await token.write({ name: 'new', domain: { low: 1n, mid: 2n, high: 3n } });
    expect((await token.read()).token.name).toBe('new');
  },
  async replica({ call }, { applied }) {
    expect(await call('S3', 'submit', 'new')).toBe(applied.length + 1);
    expect(await call('S1', 'applied')).toMatchObject([...applied, { command: 'new' }]);
  },
  async kv({ call }, { store: [{ entries }] }) {
    const last = entries.find((/** @type {{ key: string }} */ entry) => entry.key === 'last');
    expect(await call('S3', 'put', 'last')).toBe(last.version + 1);
  },
  async accounts({ client: { ledger } }, { balances }) {
    await expect(ledger.openAccount({ id: 'first-opened', home: 'S3' })).rejects.toMatchObject({ code: 'exists' });
    await ledger.openAccount({ id: 'new', home: 'S3' });
    const amount = BigInt(balances['first-opened'].spendable);
    const transfer = { id: 'all', from: 'first-opened', to: 'new', amount, memo: 'everything' };
    expect(await ledger.transfer(transfer, { durability: 'committed' })).toMatchObject({ committed: true });
    expect(await ledger.balance('first-opened')).toMatchObject({ spendable: 0n });
  },
  async groups({ client: { ledger } }, { balances }) {
    // Only the stored marks show that these two transfers were no group.
    const mixed = [...groupOf('second-committed', 10n).slice(1), ...groupOf('second-local', 5n).slice(0, 1)];
    await expect(ledger.transferGroup(mixed)).rejects.toMatchObject({ code: 'id_conflict' });
    const everything = groupOf('new', BigInt(balances.alice.spendable) - 1n);
    expect(await ledger.transferGroup(everything, { durability: 'committed' })).toMatchObject({ committed: true });
    expect(await ledger.balance('alice')).toMatchObject({ committed: 0n, spendable: 0n });
  },
  async layout({ client, synod, addressOf }, { registers }) {
    const register = client.register('moved/first-before');
    const { tag } = await register.write('new');
    expect(tag[0]).toBeGreaterThan(registers['moved/first-before'].tag[0]);
    expect(tag[1]).toBe('S3');
    await synod('cluster', 'apply', 'third.yaml', '--connect', addressOf('S1'));
    expect(await textOf(register)).toBe('new');
    expect((await register.write('newer')).tag[1]).toBe('S1');
  },
  async jobs({ call }) {
    expect(await call('S1', 'runOnce', { name: 'new' })).toBe(true);
    expect(await call('S2', 'runOnce', { name: 'new' })).toBe(false);
  },
  async workers({ call }) {
    expect(await call('S1', 'runJob', { job: 'invoices', id: 'first-done' })).toBe(false);
    expect(await call('S2', 'runJob', { job: 'invoices', id: 'new' })).toBe(true);
    // The worker of this run was killed in its first attempt.
    await call('S3', 'runJob', { job: 'second-unfinished', id: 'begun' });
    const finished = { id: 'begun', state: 'done', attempts: [{ outcome: 'lost' }, { outcome: 'done' }] };
    expect(await call('S3', 'runsOf', 'second-unfinished')).toMatchObject([finished]);
    expect(await call('S1', 'contendersOf', 'held/second')).toEqual(['holder']);
  },
  async schedules({ call }, { runs }) {
    // In the year of the fixture, the tick has run already. In a later one, the stored schedule makes it a missed tick.
    const job = 'second-late';
    await call('S3', 'schedule', { job, pattern: yearly });
    await untilLatestTickIsDone(call, job);
    const [caughtUp] = runs[job];
    expect(await call('S3', 'runJob', { job, id: caughtUp.id })).toBe(false);
    expect(await call('S3', 'runsOf', job)).toContainEqual(expect.objectContaining(caughtUp));

    // A worker catches a tick up only if it understands the stored pattern and zone, and finds them the same as its own.
    await call('S3', 'backdateSchedule', { job: 'first-new', lastTick: Date.UTC(2020, 0) });
    await call('S3', 'schedule', { job: 'first-new', pattern: yearly });
    await untilLatestTickIsDone(call, 'first-new');
  },
  async pauses(cluster) {
    const job = 'first-paused';
    expect(await jobsCommand(cluster, 'resume', job)).toMatchObject({ wasPaused: true });
    await cluster.call('S3', 'runJob', { job, id: 'held-back' });
    const heldBack = (/** @type {string} */ state) => expect.objectContaining({ id: 'held-back', state });
    expect(await cluster.call('S3', 'runsOf', job)).toContainEqual(heldBack('done'));
    expect(await cluster.call('S3', 'runsOf', 'second-paused')).toContainEqual(heldBack('waiting'));
  },
  async drops(cluster, { schedules }) {
    const { changedAt } = schedules['first-changed'];
    const address = String(await cluster.call('S1', 'clientAddress'));
    // The JSON output does not have the time of the change.
    const resumed = await cluster.synod('kv', 'jobs', 'resume', 'first-changed', '--connect', address);
    expect(resumed).toContain(`the schedule was changed at ${new Date(changedAt).toISOString().slice(0, 19)}`);

    const job = 'first-unreported';
    const [{ first, last }] = schedules[job].unreported;
    const ticks = `from ${new Date(first).toISOString()} to ${new Date(last).toISOString()}`;
    const warning = `the job ${job} has dropped its missed ticks ${ticks}`;
    await cluster.call('S3', 'schedule', { job, pattern: everySecond });
    const hasWarned = () => cluster.call('S3', 'hasWarned', warning);
    // If the fixture has just been written, the warning is due only in a minute.
    await until(hasWarned, `a worker has warned that ${warning}`, { timeoutMs: 100_000 });
  },
};

/**
 * A layout stores the addresses at which it was written. The servers now run on other ports, so a plan corrects each one.
 *
 * @param {{ plan: object }} contents
 * @param {import('./cluster.mjs').Cluster} cluster
 */
function atNewAddresses(contents, { addressOf }) {
  const addresses = ids.map((node) => ({ node, to: addressOf(node) }));
  return { ...contents, plan: { ...contents.plan, addresses } };
}

/** @param {ReturnType<import('@synod/client').SynodClient['register']>} register */
async function textOf(register) {
  const { value } = await register.read();
  return value && Buffer.from(value).toString();
}
