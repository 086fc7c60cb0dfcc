// `node e2e/long-runs/replica.mjs history COMMANDS` shows that a replica's disk and restart time follow its state.
// `node e2e/long-runs/replica.mjs transfer MIB` sends a state of that size to a new server while commits go on.
// Both start three servers, each a process, and print their figures as JSON lines.
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freeAddresses } from '@synod/cluster';
import { until } from '@synod/kernel/testing';
import { startHost } from '../../tools/compatibility/host.mjs';
import { storeMiB } from './figures.mjs';

const [scenario, size] = [process.argv[2], Number(process.argv[3])];
assert(
  (scenario === 'history' || scenario === 'transfer') && Number.isInteger(size) && size > 0,
  'usage: replica.mjs history COMMANDS | transfer MIB',
);
const patience = { timeoutMs: 600_000 };
const directory = mkdtempSync(join(tmpdir(), 'synod-long-run-'));
const addresses = await freeAddresses(4);
const servers = addresses.slice(0, 3).map((address, i) => ({ id: `S${i + 1}`, address }));
/** @type {(() => Promise<unknown>)[]} */
const kills = [];

/** @param {string} what @param {object} figures */
const print = (what, figures) => console.log(JSON.stringify({ what, ...figures }));
/** @param {number} start */
const secondsSince = (start) => Math.round((performance.now() - start) / 100) / 10;

/** @param {string} id @param {object} options */
async function start(id, options) {
  const dataDirectory = join(directory, id);
  const server = { cluster: 'long-run', id, dataDirectory, ...options };
  const host = startHost(new URL('replica-server.mjs', import.meta.url), [server]);
  const kill = () => host.process.kill();
  kills.push(kill);
  await host.started;
  return {
    /** @param {string} method @param {unknown} [argument] */
    call: (method, argument) => host.call(id, method, argument),
    diskMiB: () => storeMiB(join(dataDirectory, 'store')),
    /** Without the journal, whose files keep the largest size that they had. */
    tablesMiB: () => storeMiB(join(dataDirectory, 'store'), '.ldb'),
    kill,
  };
}

/** Kills and restarts S3 four times. The snapshot policy is the default one. */
async function history() {
  const [S1, , first] = await Promise.all(servers.map(({ id }) => start(id, { servers })));
  assert(S1 && first);
  let S3 = first;
  let commands = 0;
  for (const share of [0.1, 0.4, 0.7, 1]) {
    const more = Math.ceil(share * size) - commands;
    await S1.call('flood', more);
    commands += more;
    assert.equal(await S3.call('total'), commands);
    await S3.kill();
    const diskMiB = S3.diskMiB();
    S3 = await start('S3', { servers });
    assert.equal(await S3.call('total'), commands);
    const { height, firstHeight } = await S3.call('status');
    const peakRssMiB = await S1.call('peakRssMiB');
    print('restarted', { commands, diskMiB, restartMs: await S3.call('startMs'), height, firstHeight, peakRssMiB });
  }
}

async function transfer() {
  const snapshotEvery = 50_000;
  const founders = await Promise.all(servers.map(({ id }) => start(id, { servers, snapshotEvery })));
  const [S1] = founders;
  assert(S1);
  /** @param {typeof founders} all @param {(status: import('@synod/replica').ReplicaStatus) => boolean} holds */
  const allHave = async (all, holds) => (await Promise.all(all.map(({ call }) => call('status')))).every(holds);
  /** @param {typeof founders} all */
  const usage = async (all) => ({
    diskMiB: all.map(({ diskMiB }) => diskMiB()),
    peakRssMiB: await Promise.all(all.map(({ call }) => call('peakRssMiB'))),
  });

  // Blocks near a snapshot are kept. With enough before it, the first is deleted and a new server needs the snapshot.
  for (let blocks = 0; blocks < 50; blocks++) await S1.call('resize', size);
  print('idle', await usage(founders));
  let began = performance.now();
  await S1.call('flood', snapshotEvery);
  await S1.call('beginTrickle');
  await until(() => allHave(founders, ({ firstHeight }) => firstHeight > 1), 'all have a snapshot', patience);
  print('written', { seconds: secondsSince(began), ...(await S1.call('endTrickle')), ...(await usage(founders)) });

  await S1.call('beginTrickle');
  began = performance.now();
  const S4 = await start('S4', { address: addresses[3], join: [addresses[0]], snapshotEvery });
  const all = [...founders, S4];
  await until(
    () =>
      allHave([S4], ({ members, lag }) => lag < 10 && members.some(({ id, role }) => id === 'S4' && role === 'voter')),
    'S4 votes and has restored the state',
    patience,
  );
  const [seconds, waits] = [secondsSince(began), await S1.call('endTrickle')];
  assert.equal(await S4.call('total'), await S1.call('total'));
  const { snapshot } = await S4.call('status');
  print('sent', { MiB: Math.floor(snapshot.bytes / 2 ** 20), seconds, ...waits, ...(await usage(all)) });

  await S1.call('resize', 0);
  await S1.call('flood', snapshotEvery);
  began = performance.now();
  await until(
    async () => {
      const isReplaced = await allHave(all, ({ snapshot }) => (snapshot?.bytes ?? Infinity) < 2 ** 20);
      return isReplaced && all.every(({ tablesMiB }) => tablesMiB() < 24);
    },
    'the large snapshot has left the disks',
    patience,
  );
  print('emptied', { seconds: secondsSince(began), ...(await usage(all)) });
}

try {
  await { history, transfer }[scenario]();
} finally {
  await Promise.all(kills.map((kill) => kill()));
  rmSync(directory, { recursive: true });
}
