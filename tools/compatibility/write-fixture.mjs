// Writes one fixture: the data directories of a whole cluster that a built checkout has run, and what it read from them.
import assert from 'node:assert/strict';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pack, restore, startCluster, synod } from './cluster.mjs';
import { phases, plain, systems } from './systems.mjs';
import { removeSync } from '../build/remove-sync.mjs';

/**
 * What can happen to a system's cluster, besides the writes of both phases:
 *
 * - `stopped` and `killed`: how all servers end.
 * - `replaced`: S3 loses its disk, and the operator replaces it. Then all are stopped.
 * - `recovered`: S3 loses its disk, and claims its place by itself. Then all are killed.
 * - `rejoined`: S3 is removed and joins again with an empty disk. Then all are killed.
 * - `restored`: a backup, and the cluster that was restored from it, started and killed.
 * - `imported`: a store that began as the copy of another, and was killed.
 *
 * @param {string} system a key of `systems`
 * @returns {string[]}
 */
export function historiesOf(system) {
  return [
    'stopped',
    'killed',
    'replaced',
    'restored',
    ...(system === 'registers' ? ['recovered'] : []),
    ...(system === 'snapshots' ? ['rejoined'] : []),
    ...(['kv', 'leases'].includes(system) ? ['imported'] : []),
  ];
}

/**
 * Writes `SYSTEM-HISTORY.data.gz` and `SYSTEM-HISTORY.json`, and for the history `restored` also `SYSTEM-HISTORY.backup`.
 *
 * @param {{ checkout: string, system: string, history: string, folder: string }} fixture
 */
export async function writeFixture({ checkout, system, history, folder }) {
  const { files, write, observe } = systems[system] ?? assert.fail(`there is no system ${system}`);
  const joins = history === 'rejoined' || undefined;
  const losesDisk = ['replaced', 'recovered', 'rejoined'].includes(history);
  const directory = mkdtempSync(join(tmpdir(), 'synod-stores-'));
  const options = { checkout, directory, system, files };
  // The address of a replacement is stored, so it is fixed: below the ports that `freeAddresses` chooses.
  const fixedPort = 9471 + Object.keys(systems).indexOf(system);
  const replacedAt = history === 'replaced' ? `127.0.0.1:${fixedPort}` : undefined;
  let cluster;
  try {
    cluster = await startCluster({ ...options, isFirstPhase: true });
    await (history === 'imported' ? importInto(cluster, options, write) : write(cluster, phases[0]));
    if (joins) await cluster.call('S1', 'removeServer', 'S3');
    await cluster.stop(); // writes a checkpoint
    if (losesDisk) removeSync(join(directory, 'data/S3'));
    cluster = await startCluster({ ...options, replacedAt, replace: history === 'replaced', joins });
    await write(cluster, phases[1]);
    const file = join(folder, `${system}-${history}`);
    if (history === 'restored') {
      await synod(options, 'backup', '--connect', cluster.addressOf('S1'), '--out', `${file}.backup`);
      await cluster.kill();
      removeSync(join(directory, 'data'));
      await restore(options, `${file}.backup`);
      cluster = await startCluster(options);
      await observe(cluster); // submits the pending transfers again, which a backup leaves out
    }
    const contents = plain(await observe(cluster));
    await (['stopped', 'replaced'].includes(history) ? cluster.stop() : cluster.kill());
    writeFileSync(`${file}.json`, `${JSON.stringify({ system, replacedAt, joins, contents }, null, 2)}\n`);
    writeFileSync(`${file}.data.gz`, pack(join(directory, 'data')));
  } finally {
    await cluster?.kill();
    removeSync(directory);
  }
}

/**
 * @param {import('./cluster.mjs').Cluster} cluster
 * @param {Parameters<typeof startCluster>[0]} options
 * @param {(typeof systems)[string]['write']} write fills the source
 */
async function importInto(cluster, options, write) {
  const source = await startCluster({ ...options, directory: mkdtempSync(join(options.directory, 'source-')) });
  try {
    await write(source, phases[0]);
    const [from, to] = [await source.call('S1', 'clientAddress'), await cluster.call('S1', 'clientAddress')];
    await synod(options, 'kv', 'import', '--from', String(from), '--connect', String(to));
  } finally {
    await source.kill();
  }
}
