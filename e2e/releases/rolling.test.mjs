// An upgrade from a release is rolling: its servers are replaced by today's one at a time, while its clients write.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeAll, beforeEach, describe, expect, test } from '@jest/globals';
import { ownBuild } from '@synod/kernel/internal/build-info';
import { until } from '@synod/kernel/testing';
import { linkVersions } from '../../packages/rpc/src/peer/link-versions.js';
import { ids, load as importFrom, startCluster, synod } from '../../tools/compatibility/cluster.mjs';
import { collect, phases, systems } from '../../tools/compatibility/systems.mjs';
import { repository } from '../../tools/build/shipped.mjs';
import { buildRelease } from './build.mjs';
import { releaseOfLinkVersion, rolledReleases } from './releases.mjs';

const accountAt = { S1: 'alice', S2: 'bob', S3: 'carol' };

const replicaLoad = {
  write: async ({ call }, { at, n }) => expect(await call(at, 'submit', { n })).toEqual(expect.any(Number)),
  async expectWritten({ call }, at, count) {
    const applied = await call(at, 'applied');
    expect(applied.flatMap(({ command }) => command.n ?? [])).toEqual(upTo(count));
  },
};

const kvLoad = {
  write: async ({ call }, { at, n }) => expect(await call(at, 'put', 'load')).toBe(n),
  expectWritten: async ({ call }, at, count) => expect(await call(at, 'version', 'load')).toBe(count),
};

/** The clients that write registers during one restart. */
const writers = [];

function closeWriters() {
  for (const { client } of writers.splice(0)) client.close();
}

/** For each system: write number `n` at one server, and check at another that writes 1 to `count` happened once. */
const loads = {
  ledger: {
    async write({ client: { ledger } }, { at, other, n }) {
      const transfer = { id: `load-${n}`, from: accountAt[at], to: accountAt[other], amount: 1n };
      expect(await ledger.transfer(transfer, { durability: 'committed' })).toMatchObject({ committed: true });
    },
    async expectWritten({ client: { ledger } }, at, count) {
      const committed = async () => {
        const transfers = (await collect(ledger.blocks(at))).flatMap(({ entries }) => entries);
        return transfers.map(({ value }) => value.id).filter((id) => id.startsWith('load-'));
      };
      await until(async () => (await committed()).includes(`load-${count}`), `${at} has the last transfer`);
      expect(await committed()).toEqual(upTo(count).map((n) => `load-${n}`));
    },
  },
  registers: {
    /** A client of the release and one of today. Both prefer the server that is about to stop, and so must fail over. */
    async connect({ addressOf }, { stopping, checkout }) {
      const servers = ids.map((id) => ({ id, address: addressOf(id) }));
      for (const build of [checkout, repository]) {
        const { connect } = await importFrom(build, 'client');
        const client = connect({ servers, prefer: stopping, timeoutMs: 60_000 });
        writers.push({ client, unknownOutcomes: 0 });
        const { tag } = await client.register('shared').write('before the stop');
        expect(tag[1]).toBe(stopping);
      }
    },
    async write(_cluster, { n }) {
      const writer = writers[n % writers.length];
      try {
        await writer.client.register('shared').write(String(n));
      } catch (error) {
        // Only a client's last write to the stopping server may fail, and its outcome is unknown.
        writer.unknownOutcomes++;
        if (error.definite !== false || writer.unknownOutcomes > 1) throw error;
      }
    },
    async expectWritten({ client }, at, count) {
      const text = (cell) => cell?.value && Buffer.from(cell.value).toString();
      const hasLast = async () => text(await client.registers.inspect(at, 'shared')) === String(count);
      await until(hasLast, `${at} has the last value`);
      expect(text(await client.register('shared').read())).toBe(String(count));
    },
  },
  replica: replicaLoad,
  snapshots: replicaLoad,
  kv: kvLoad,
  leases: kvLoad,
  instances: kvLoad,
};

/** The first release has no key-value store, and its replicas speak another protocol (CHANGELOG.md). */
function systemsOf(release) {
  if (release === 'd69f717') return ['ledger', 'registers'];
  if (release === 'df7de959') return ['ledger', 'registers', 'replica', 'snapshots', 'kv'];
  return Object.keys(loads);
}

/** More than the fixtures' `snapshotEvery`, so that a replica that was down needs a snapshot. */
const writesWhileDown = 100;

let directory, cluster;
afterEach(async () => {
  closeWriters();
  await cluster?.kill();
  if (directory) rmSync(directory, { recursive: true });
  directory = cluster = undefined;
});

/** @param {string[]} versions what `synod status` must show for each server */
async function expectVersions(versions) {
  const status = synod({ checkout: repository, directory }, 'status', '--config', 'cluster.yaml', '--json');
  // A link may still be down after the restart, which changes only the exit code.
  const { servers } = JSON.parse(await status.catch(({ stdout }) => stdout));
  expect(ids.map((id) => servers.find((server) => server.id === id).build.version)).toEqual(versions);
}

/**
 * What `synod status` shows for a server of a release. Those up to 0.6.0 do not name their version.
 *
 * @param {string} checkout
 * @returns {string}
 */
function reportedVersion(checkout) {
  if (!existsSync(join(checkout, 'packages/kernel/src/build-info.ts'))) return 'older';
  return JSON.parse(readFileSync(join(checkout, 'package.json'), 'utf8')).version;
}

test('each link version that a server accepts has a release to upgrade from', () => {
  const accepted = upTo(linkVersions.max).filter((version) => version >= linkVersions.min);
  expect(Object.keys(releaseOfLinkVersion).map(Number)).toEqual(accepted);
});

describe.each(rolledReleases)('from %s', (release) => {
  let checkout;
  beforeAll(() => void (checkout = buildRelease(release)), 900_000);

  test.each(systemsOf(release))(
    '%s: writes go on and happen once, and old and new servers catch up from each other',
    async (system) => {
      const { files, write: fill, observe } = systems[system];
      const { connect, write, expectWritten } = loads[system];
      directory = mkdtempSync(join(tmpdir(), 'synod-rolling-'));
      cluster = await startCluster({ checkout, directory, system, files, separate: true });
      await fill(cluster, phases[0]);

      let count = 0;
      async function restartUnderLoad(id, build) {
        const others = ids.filter((it) => it !== id);
        await connect?.(cluster, { stopping: id, checkout });
        let isBack = false;
        async function load() {
          while (!isBack) {
            const [at, other] = count % 2 === 0 ? others : others.toReversed();
            await write(cluster, { at, other, n: ++count });
          }
        }
        const whileDown = () => {
          const target = count + writesWhileDown;
          return until(() => count > target, `${writesWhileDown} writes succeed without ${id}`);
        };
        await Promise.all([load(), cluster.restart(id, build, whileDown).finally(() => (isBack = true))]);
        await write(cluster, { at: id, other: others[0], n: ++count });
        for (const at of ids) await expectWritten(cluster, at, count);
        closeWriters();
      }

      const releasedVersion = reportedVersion(checkout);
      await restartUnderLoad('S1', repository); // a new server among old ones
      await expectVersions([ownBuild().version, releasedVersion, releasedVersion]);
      await restartUnderLoad('S3', checkout); // an old and a new server are the majority
      await restartUnderLoad('S2', repository);
      await restartUnderLoad('S3', checkout); // an old server among new ones
      await restartUnderLoad('S3', repository);

      await fill(cluster, phases[1]);
      await observe(cluster); // waits until all servers hold the same
      await synod({ checkout: repository, directory }, 'status', '--config', 'cluster.yaml');
    },
    300_000,
  );

  describe('a register server that loses its disk', () => {
    const dataOf = (id) => join(directory, 'data', id);
    const upgrade = (id) => cluster.restart(id, repository, async () => {});
    const startEmpty = (id, build) => cluster.restart(id, build, async () => rmSync(dataOf(id), { recursive: true }));
    const heldAt = async (id) => Buffer.from((await cluster.client.registers.inspect(id, 'shared')).value).toString();

    beforeEach(async () => {
      const { files } = systems.registers;
      directory = mkdtempSync(join(tmpdir(), 'synod-rolling-'));
      cluster = await startCluster({ checkout, directory, system: 'registers', files, separate: true });
      await cluster.client.register('shared').write('kept');
    }, 60_000);

    test('recovers among old servers, and again after their upgrade', async () => {
      await startEmpty('S1', repository);
      expect(await heldAt('S1')).toBe('kept');
      // At their first start the others still take its claim for the operator's replacement.
      for (const id of ['S2', 'S3', 'S2', 'S3']) await upgrade(id);
      await startEmpty('S1', repository);
      expect(await heldAt('S1')).toBe('kept');
    }, 120_000);

    test('recovers on the old release among new servers', async () => {
      for (const id of ['S1', 'S2']) await upgrade(id);
      await startEmpty('S3', checkout);
      expect(await heldAt('S3')).toBe('kept');
      await upgrade('S3');
      expect(await heldAt('S3')).toBe('kept');
    }, 120_000);

    test('has recovered before the upgrade, serves after it, and helps a peer to recover', async () => {
      await startEmpty('S3', checkout);
      for (const id of ids) await upgrade(id);
      await startEmpty('S2', repository);
      expect([await heldAt('S2'), await heldAt('S3')]).toEqual(['kept', 'kept']);
    }, 120_000);
  });
});

test('a key-value server that goes back to 0.4.0 after the upgrade is refused, and serves after another upgrade', async () => {
  const earlier = buildRelease('5a8709b2');
  const { files, observe } = systems.kv;
  directory = mkdtempSync(join(tmpdir(), 'synod-rolling-'));
  cluster = await startCluster({ checkout: repository, directory, system: 'kv', files, separate: true });
  const logOf = (id) => readFileSync(join(directory, 'data', id, 'server.log'), 'utf8');
  for (const id of ids) await until(() => logOf(id).includes('level-enabled'), `${id} has enabled the level`);

  await cluster.restart('S3', repository, async () => {
    const program = join(earlier, 'apps/kv-server/bin/synod-kv-server.js');
    const args = ['--config', 'cluster.yaml', '--id', 'S3', '--data', 'data/S3', '--client', '127.0.0.1:0'];
    const server = spawn(process.execPath, [program, ...args], { cwd: directory, stdio: 'ignore' });
    const exited = once(server, 'exit');
    try {
      await until(() => logOf('S3').includes('no link version in common'), 'S3 is refused');
      await cluster.call('S1', 'write', 'meanwhile/');
      const status = await cluster.synod('status', '--config', 'cluster.yaml').catch(({ stdout }) => stdout);
      expect(status).toContain('degraded');
    } finally {
      server.kill();
      await exited;
    }
  });
  await observe(cluster);
  expect(logOf('S3')).not.toContain('apply-threw');
}, 900_000);

test('among ledger servers of 0.3.0 a statement is complete, and times begin when the last one is upgraded', async () => {
  const { files } = systems.ledger;
  directory = mkdtempSync(join(tmpdir(), 'synod-rolling-'));
  cluster = await startCluster({
    checkout: buildRelease('a0db18cf'),
    directory,
    system: 'ledger',
    files,
    separate: true,
  });
  const pay = (id) =>
    cluster.client.ledger.transfer({ id, from: 'bob', to: 'alice', amount: 1n }, { durability: 'committed' });
  const read = async (...args) => {
    const command = ['account', 'statement', 'alice', '--json', '--config', 'cluster.yaml', ...args];
    return JSON.parse(await synod({ checkout: repository, directory }, ...command));
  };
  await pay('old');
  expect(await read()).toMatchObject({
    movements: [{ id: 'old' }],
    warnings: [{ code: 'SYNOD_STATEMENT_INCOMPLETE' }],
  });
  await expect(read('--since', '2020-01')).rejects.toThrow();
  await expect(read('--require-majority')).rejects.toThrow();

  await cluster.restart('S1', repository, () => pay('missed'));
  expect(await read('--require-majority')).toMatchObject({ movements: [{ id: 'old' }, { id: 'missed' }] });
  await cluster.restart('S2', repository, async () => {});
  await pay('mixed');
  expect((await read()).movements.map(({ time }) => time)).toEqual([undefined, undefined, undefined]);

  await cluster.restart('S3', repository, async () => {});
  // A server learns the release of S3 from its link, which may come up after S3 has begun to serve.
  const status = () => synod({ checkout: repository, directory }, 'status', '--config', 'cluster.yaml');
  await until(status, 'all servers are linked', { ignoreErrors: true });
  await pay('new');
  expect(await read('--since', '2020-01')).toMatchObject({
    movements: [{ id: 'new', time: expect.any(Number) }],
    openingBalance: 103,
    warnings: [{ code: 'SYNOD_STATEMENT_UNDATED' }],
  });
}, 900_000);

function upTo(count) {
  return Array.from({ length: count }, (_, i) => i + 1);
}
