// Stored data opens: today's build starts on clusters that earlier builds wrote (tools/compatibility/make-stores.mjs).
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, expect, test } from '@jest/globals';
import { releases } from '../releases/releases.mjs';
import { configure, ids, pack, restore, startCluster, synod, unpack } from './cluster.mjs';
import { plain, systems } from './systems.mjs';

const checkout = fileURLToPath(new URL('../..', import.meta.url));
const stores = join(checkout, 'tools/compatibility/stores');
const fixtures = readdirSync(stores, { recursive: true }).filter((path) => /\.(data\.gz|backup)$/.test(path));
const described = (fixture) => JSON.parse(readFileSync(join(stores, fixture.replace(/\..*/, '.json')), 'utf8'));

const continueWith = {
  async ledger({ client: { ledger } }, { blocks }, fixture) {
    const reused = { id: 'first-committed', from: 'carol', to: 'bob', amount: 12n };
    await expect(ledger.transfer(reused)).rejects.toMatchObject({ code: 'id_conflict' });
    await ledger.transfer({ id: 'new', from: 'carol', to: 'dave', amount: 1n });
    expect((await ledger.attemptQueue('dave', ids)).executed).toEqual(['first-pending']);
    const added = [];
    for await (const block of ledger.blocks('S1', { from: blocks.length + 1, limit: 1 })) added.push(block);
    expect(added[0].previous).toBe(blocks.at(-1).hash);
    // A restore commits the local logs.
    const local = fixture.includes('-restored') ? [] : ['S1 2 second-local', 'S2 2 second-local'];
    expect(added[0].entries.map(({ owner, sequence, value }) => `${owner} ${sequence} ${value.id}`)).toEqual([
      ...local,
      'S3 3 new',
    ]);
    // A statement covers the blocks that the release wrote.
    const stated = [];
    for await (const { id } of ledger.statement('alice')) stated.push(id);
    const written = blocks
      .flatMap(({ entries }) => entries)
      .filter(({ value }) => [value.from, value.to].includes('alice'));
    expect(written).not.toEqual([]);
    expect(stated.slice(0, written.length)).toEqual(written.map(({ value }) => value.id));
  },
  async registers({ client }, { registers }) {
    for (const key of ['owned/first-deleted', 'owned/second-text', 'shared']) {
      const { tag } = await client.register(key).write('new');
      expect(tag[0]).toBeGreaterThan(registers[key].tag[0]);
      expect(Buffer.from((await client.register(key).read()).value).toString()).toBe('new');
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
  snapshots: (cluster, contents) => continueWith.replica(cluster, contents),
  async kv({ call }, { store: [{ entries }] }) {
    expect(await call('S3', 'put', 'last')).toBe(entries.find(({ key }) => key === 'last').version + 1);
  },
  async accounts({ client: { ledger } }, { balances }) {
    await expect(ledger.openAccount({ id: 'first-opened', home: 'S3' })).rejects.toMatchObject({ code: 'exists' });
    await ledger.openAccount({ id: 'new', home: 'S3' });
    const amount = BigInt(balances['first-opened'].spendable);
    const transfer = { id: 'all', from: 'first-opened', to: 'new', amount, memo: 'everything' };
    expect(await ledger.transfer(transfer, { durability: 'committed' })).toMatchObject({ committed: true });
    expect(await ledger.balance('first-opened')).toMatchObject({ spendable: 0n });
  },
  async layout({ client, synod, addressOf }, { registers }) {
    const register = client.register('moved/first-before');
    const { tag } = await register.write('new');
    expect(tag[0]).toBeGreaterThan(registers['moved/first-before'].tag[0]);
    expect(tag[1]).toBe('S3');
    await synod('cluster', 'apply', 'third.yaml', '--connect', addressOf('S1'));
    expect(Buffer.from((await register.read()).value).toString()).toBe('new');
    expect((await register.write('newer')).tag[1]).toBe('S1');
  },
  leases: (cluster, contents) => continueWith.kv(cluster, contents),
  instances: (cluster, contents) => continueWith.kv(cluster, contents),
  async jobs({ call }) {
    expect(await call('S1', 'runOnce', { name: 'new' })).toBe(true);
    expect(await call('S2', 'runOnce', { name: 'new' })).toBe(false);
  },
};

/** A layout stores the addresses at which it was written. The servers now run on other ports, so a plan corrects each one. */
function atNewAddresses(contents, { addressOf }) {
  const addresses = ids.map((node) => ({ node, to: addressOf(node) }));
  return { ...contents, plan: { ...contents.plan, addresses } };
}

let directory, cluster;
afterEach(async () => {
  await cluster?.kill();
  if (directory) rmSync(directory, { recursive: true });
  directory = cluster = undefined;
});

const released = fixtures.filter((name) => releases.includes(dirname(name)));
const betweenReleases = fixtures.filter((name) => !released.includes(name));
test.each(released)('%s opens, holds everything, and takes new writes', expectWhole);
test.each(betweenReleases)('%s opens, holds everything, and takes new writes (large)', expectWhole);

async function expectWhole(name) {
  const { system, replacedAt, joins, contents } = described(name);
  const { files, observe } = systems[system];
  directory = mkdtempSync(join(tmpdir(), 'synod-stores-'));
  if (name.endsWith('.backup')) await restore({ checkout, directory, files }, join(stores, name));
  else unpack(readFileSync(join(stores, name)), join(directory, 'data'));
  cluster = await startCluster({ checkout, directory, system, files, replacedAt, joins });
  if (name.endsWith('ledger-restored.backup')) await observe(cluster); // submits the pending transfers again
  // Answers may gain fields; lists must match in length.
  const found = plain(await observe(cluster));
  expect(found).toMatchObject(system === 'layout' ? atNewAddresses(contents, cluster) : contents);
  // A deleted register has no value, which the match above would not notice.
  for (const [key, { value }] of Object.entries(contents.registers ?? {}))
    expect(found.registers[key].value).toBe(value);
  await continueWith[system](cluster, contents, name);
}

test.each(fixtures.filter((name) => name.includes('-replaced')))(
  '%s can be verified and recovered (large)',
  async (name) => {
    const { system, contents } = described(name);
    const { files, observe } = systems[system];
    directory = mkdtempSync(join(tmpdir(), 'synod-stores-'));
    unpack(readFileSync(join(stores, name)), join(directory, 'old'));
    const before = pack(join(directory, 'old'));
    const place = { checkout, directory, files };
    await configure(place);
    expect(await synod(place, 'verify', 'old/S3')).toMatch(/^old\/S3 is sound/);
    await synod(place, 'recover', 'old/S1', 'old/S2', 'old/S3', '--config', 'cluster.yaml', '--out', 'data', '--yes');
    expect(pack(join(directory, 'old')).equals(before)).toBe(true);

    cluster = await startCluster({ checkout, directory, system, files });
    if (system !== 'ledger') return expect(plain(await observe(cluster))).toMatchObject(contents);
    const restored = [];
    for await (const block of cluster.client.ledger.blocks('S3')) restored.push(block);
    expect(restored.filter(({ change }) => change)).toEqual([]);
    const transfersIn = (parts) => parts.flatMap(({ entries }) => entries.map(({ owner, value }) => owner + value.id));
    expect(transfersIn(restored)).toEqual(transfersIn([...contents.blocks, ...Object.values(contents.logs)]));
  },
);
