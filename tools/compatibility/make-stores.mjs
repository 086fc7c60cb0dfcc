// node tools/compatibility/make-stores.mjs CHECKOUT NAME [SYSTEM-HISTORY...]
// Writes stores/NAME: data directories of whole clusters that the built CHECKOUT wrote, and what it read from them.
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { pack, restore, startCluster, synod } from './cluster.mjs';
import { phases, plain, systems } from './systems.mjs';

const [checkout, name, ...wanted] = process.argv.slice(2);
if (!checkout || !name) throw new Error('usage: make-stores.mjs CHECKOUT NAME [SYSTEM-HISTORY...]');
const target = fileURLToPath(new URL(`stores/${name}`, import.meta.url));
mkdirSync(target); // fails if it exists: fixtures are never rewritten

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

for (const [i, [system, { files, write, observe }]] of Object.entries(systems).entries()) {
  // `rejoined`: S3 is removed and joins again with an empty disk. Then all are killed.
  // `restored`: a backup, and the cluster that was restored from it, started and killed.
  // `imported`: a store that began as the copy of another, and was killed.
  for (const history of [
    'stopped',
    'killed',
    'replaced',
    'restored',
    ...(system === 'snapshots' ? ['rejoined'] : []),
    ...(['kv', 'leases'].includes(system) ? ['imported'] : []),
  ]) {
    if (wanted.length > 0 && !wanted.includes(`${system}-${history}`)) continue;
    const joins = history === 'rejoined' || undefined;
    const directory = mkdtempSync(join(tmpdir(), 'synod-stores-'));
    const options = { checkout: resolve(checkout), directory, system, files };
    // The address of a replacement is stored, so it is fixed: below the ports that `freeAddresses` chooses.
    const replacedAt = history === 'replaced' ? `127.0.0.1:${9471 + i}` : undefined;
    let cluster;
    try {
      cluster = await startCluster(options);
      await (history === 'imported' ? importInto(cluster, options, write) : write(cluster, phases[0]));
      if (joins) await cluster.call('S1', 'removeServer', 'S3');
      await cluster.stop(); // writes a checkpoint
      if (replacedAt || joins) rmSync(join(directory, 'data/S3'), { recursive: true });
      cluster = await startCluster({ ...options, replacedAt, replace: history === 'replaced', joins });
      await write(cluster, phases[1]);
      const file = join(target, `${system}-${history}`);
      if (history === 'restored') {
        await synod(options, 'backup', '--connect', cluster.addressOf('S1'), '--out', `${file}.backup`);
        await cluster.kill();
        rmSync(join(directory, 'data'), { recursive: true });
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
      rmSync(directory, { recursive: true });
    }
  }
}
