// Cuts the power of a guest while Synod writes. Unlike `kill -9`, that loses the page cache, and so all that was not synced.
// The guest's disk has no volatile cache of its own, so no write is torn here. The tests of storage tear files directly.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { beforeAll, describe, expect, jest, test } from '@jest/globals';
import { until } from '@synod/kernel/testing';
import { repository } from '../../tools/build/shipped.mjs';
import { installTimeoutMs, scratch } from '../support/installed-package.mjs';
import { Guest, hasGuests, unpackPrograms } from './guest.mjs';

/**
 * @typedef {object} Load
 * @property {string} workload its name in workloads.mjs
 * @property {number[]} cutsAfter for each cut, how many writes every client must have had acknowledged since the boot
 * @property {string[]} [clients] the names of the processes that write; by default there is one
 * @property {string} [servers] a script that starts the servers, and waits until they are ready
 */

jest.setTimeout(5 * 60_000);

const workloadsPath = fileURLToPath(new URL('workloads.mjs', import.meta.url));
const ids = ['S1', 'S2', 'S3'];
const ledgerSection = { ledger: { initial: 1_000_000 } };
const registersSection = { registers: [{ key: '*', writer: 'any', readers: ids }] };

/** @type {[string, Load][]} */
const loads = [
  ['small writes', { workload: 'small', cutsAfter: [1, 500] }],
  // These make over 20 MB, so that LevelDB writes and compacts tables meanwhile.
  ['large writes', { workload: 'large', cutsAfter: [25, 50] }],
  ['a store that two processes share', { workload: 'shared', cutsAfter: [1, 200], clients: ['a', 'b'] }],
  ['three ledger servers', { workload: 'ledger', cutsAfter: [20, 100], servers: cluster('paxos', ledgerSection) }],
  [
    'three register servers',
    { workload: 'registers', cutsAfter: [20, 100], servers: cluster('register', registersSection) },
  ],
];

let programs = '';

/**
 * The script that starts three servers. The ports are the guest's own, so they are always free.
 *
 * @param {'paxos' | 'register'} kind
 * @param {object} section of cluster.yaml
 */
function cluster(kind, section) {
  const servers = ids.map((id, i) => ({ id, address: `127.0.0.1:${7001 + i}`, admin: `127.0.0.1:${8001 + i}` }));
  const program = join(repository, 'bin', `synod-${kind}-server.js`);
  return `
    echo '${JSON.stringify({ cluster: 'guest', servers, ...section })}' > /media/cluster.yaml
    for id in ${ids.join(' ')}; do
      node '${program}' --config /media/cluster.yaml --id $id --data $id || touch /media/failed &
    done
    for address in ${servers.map(({ admin }) => admin).join(' ')}; do
      until busybox wget -q -O /dev/null http://$address/readyz 2> /dev/null; do
        test ! -e /media/failed
        sleep 0.5
      done
    done`;
}

/**
 * @param {Guest} guest
 * @param {string} script to run in the root of the guest's disk
 */
function runOnDisk(guest, script) {
  return guest.run(`cd /mnt\n${script}`);
}

/**
 * Starts the clients, and cuts the power while they write.
 *
 * @param {Guest} guest
 * @param {Load} load
 * @param {number} cut the index in `cutsAfter`
 * @returns {Promise<string[]>} the ids of all writes that were acknowledged
 */
async function writeAndCut(guest, { workload, cutsAfter, clients = ['a'] }, cut) {
  for (const client of clients) {
    const write = `node '${workloadsPath}' ${workload} write ${client}-${cut}`;
    await runOnDisk(guest, `${write} 2>> /media/errors || echo "ended with $?" >> /media/failed &`);
  }
  // What follows the last line break is empty, or a line that is still being written.
  const acknowledged = () => guest.read('acknowledged').split('\n').slice(0, -1);
  /** @param {string} client */
  const hasWrittenEnough = (client) => {
    const own = acknowledged().filter((id) => id.startsWith(`${client}-`));
    return own.length >= (cutsAfter[cut] ?? 0);
  };
  const isOver = () => guest.read('failed') !== '' || clients.every(hasWrittenEnough);
  await until(isOver, 'enough writes are acknowledged', { timeoutMs: 120_000 });
  await guest.cutPower();
  if (guest.read('failed') !== '') throw new Error(`a client ${guest.read('failed')}${guest.read('errors')}`);
  return acknowledged();
}

/**
 * Makes all cuts of a load on one disk. After each, it checks every write that has been acknowledged so far.
 *
 * @param {Guest} guest
 * @param {string} fileSystem
 * @param {Load} load
 * @returns {Promise<string[]>} the ids of the writes that were lost by the first cut that lost any
 */
async function lostByCuts(guest, fileSystem, load) {
  const start = async () => {
    await guest.run('mount /dev/ubda /mnt');
    await runOnDisk(guest, load.servers ?? '');
  };
  await guest.boot();
  await guest.run(`mkfs.${fileSystem} -q /dev/ubda`);
  await start();

  const expected = [];
  for (const cut of load.cutsAfter.keys()) {
    expected.push(...(await writeAndCut(guest, load, cut)));
    await guest.boot();
    await start();
    writeFileSync(join(guest.shared, 'expected'), JSON.stringify(expected));
    /** @type {string[]} */
    const lost = JSON.parse(await runOnDisk(guest, `node '${workloadsPath}' ${load.workload} check`));
    if (lost.length > 0) return lost;
  }
  return [];
}

/**
 * Runs `lostByCuts` on a new guest, and cuts that guest's power at the end.
 *
 * @param {string} fileSystem
 * @param {Load} load
 */
async function lostOnNewGuest(fileSystem, load) {
  const guest = new Guest(programs, scratch);
  try {
    return await lostByCuts(guest, fileSystem, load);
  } finally {
    await guest.cutPower();
  }
}

// The suite is skipped where Debian's packages cannot be had.
(hasGuests ? describe : describe.skip)('a power cut', () => {
  beforeAll(() => {
    programs = unpackPrograms(join(scratch, 'debian'));
  }, installTimeoutMs);

  // A guest has one processor, so two run at once.
  describe.each(['ext4', 'xfs'])('on %s', (fileSystem) => {
    test.concurrent('loses files that were not synced, so the other tests can fail', async () => {
      expect(await lostOnNewGuest(fileSystem, { workload: 'unsynced', cutsAfter: [100] })).not.toEqual([]);
    });

    test.concurrent.each(loads)('loses nothing that was acknowledged, under %s', async (_, load) => {
      expect(await lostOnNewGuest(fileSystem, load)).toEqual([]);
    });
  });
});
