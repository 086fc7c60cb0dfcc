// Stored data opens: today's build starts on clusters that earlier builds wrote (tools/compatibility/make-stores.mjs).
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, expect, test } from '@jest/globals';
import { releases } from '../releases/releases.mjs';
import { configure, pack, startCluster, synod, unpack } from '../../tools/compatibility/cluster.mjs';
import { descriptionOf, expectOpensWhole } from '../../tools/compatibility/open-fixture.mjs';
import { plain, systems } from '../../tools/compatibility/systems.mjs';

const checkout = fileURLToPath(new URL('../..', import.meta.url));
const stores = join(checkout, 'tools/compatibility/stores');
const fixtures = readdirSync(stores, { recursive: true }).filter((path) => /\.(data\.gz|backup)$/.test(path));
const expectWhole = (name) => expectOpensWhole(checkout, join(stores, name));

let directory, cluster;
afterEach(async () => {
  await cluster?.kill();
  if (directory) rmSync(directory, { recursive: true });
  directory = cluster = undefined;
});

const releasedOldestFirst = releases.flatMap((release) => fixtures.filter((name) => dirname(name) === release).sort());
const forEveryChange = fixtures.filter(isOpenedForEveryChange);
const forLongTier = fixtures.filter((name) => !forEveryChange.includes(name));
test.each(forEveryChange)('%s opens, holds everything, and takes new writes', expectWhole);
test.each(forLongTier)('%s opens, holds everything, and takes new writes (large)', expectWhole);

test.each(fixtures.filter((name) => name.includes('-replaced')))(
  '%s can be verified and recovered (large)',
  async (name) => {
    const { system, contents } = descriptionOf(join(stores, name));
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

/**
 * Whether `.ci/run` opens a fixture. It opens those of the first and the last release, and the oldest of each system.
 * Those of a clean stop are left out, because a kill leaves the same files and an unfinished journal.
 *
 * @param {string} name
 */
function isOpenedForEveryChange(name) {
  if (name.includes('-stopped')) return false;
  if ([releases[0], releases.at(-1)].includes(dirname(name))) return true;
  return name === releasedOldestFirst.find((other) => systemOf(other) === systemOf(name));
}

/** @param {string} name such as `d69f717/ledger-killed.data.gz` */
function systemOf(name) {
  return basename(name).split('-')[0];
}
