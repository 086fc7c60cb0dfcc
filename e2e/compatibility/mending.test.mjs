// A ledger server's store, as LevelDB 1.20 could leave it under releases up to 0.4.0.
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { LevelStorage } from '@synod/storage';
import { splitVersions } from '../../packages/storage/test/misplaced-versions.ts';
import { repository } from '../../tools/build/shipped.mjs';
import { startCluster, synod } from '../../tools/compatibility/cluster.mjs';
import { collect, systems } from '../../tools/compatibility/systems.mjs';

let place, cluster;
beforeEach(() => {
  const directory = mkdtempSync(join(tmpdir(), 'synod-mending-'));
  place = { checkout: repository, directory, system: 'ledger', files: systems.ledger.files };
});
afterEach(async () => {
  await cluster?.kill();
  rmSync(place.directory, { recursive: true });
});

const pay = (id) =>
  cluster.client.ledger.transfer({ id, from: 'bob', to: 'alice', amount: 1n }, { durability: 'committed' });
const statement = async () => (await collect(cluster.client.ledger.statement('alice'))).map(({ id }) => id);
const storeOfS1 = () => join(place.directory, 'data/S1/store');

async function whileRunning(use) {
  cluster = await startCluster(place);
  await use();
  await cluster.stop();
}

async function withStoreOfS1(use) {
  const storage = await LevelStorage.open({
    directory: storeOfS1(),
    identity: await LevelStorage.identityIn(storeOfS1()),
  });
  try {
    return await use(storage);
  } finally {
    await storage.close();
  }
}

function warningsOfS1() {
  const lines = readFileSync(join(place.directory, 'data/S1/server.log'), 'utf8').trim().split('\n');
  return lines.map((line) => JSON.parse(line).kind).filter((kind) => /mended|rebuilt/.test(kind));
}

test('verify reports old values and a wrong statement index, and the server mends both and says so once (large)', async () => {
  const key = 'movement/of/alice';
  await whileRunning(() => pay('first').then(statement));
  const oldPage = await withStoreOfS1((storage) => storage.get(key));
  await whileRunning(() => pay('second').then(statement));
  await withStoreOfS1(async (storage) => {
    storage.write([{ key, value: oldPage }], () => {});
    await storage.checkpoint();
  });
  await splitVersions(storeOfS1(), 'old', undefined, { movesDown: true });

  const failure = await synod(place, 'verify', 'data/S1').catch((error) => error);
  expect(failure.code).toBe(1);
  expect(failure.stdout.trim().split('\n')).toEqual([
    expect.stringMatching(/^data\/S1 needs repair: ledger of cluster fixture, 2 transfers/),
    expect.stringMatching(/^LevelDB has brought back old values of 1 record; the server repairs them when it starts/),
    expect.stringMatching(/^the statement index disagrees with the blocks for 1 account; .*"alice"/),
  ]);

  await whileRunning(async () => expect(await statement()).toEqual(['first', 'second']));
  await whileRunning(async () => expect(await statement()).toEqual(['first', 'second']));
  expect(warningsOfS1()).toEqual(['store-mended', 'statement-index-rebuilt']);
  const { findings } = JSON.parse(await synod(place, 'verify', 'data/S1', '--json'));
  expect(findings).toMatchObject([
    { kind: 'old-values', isMended: true },
    { kind: 'statement-index', isMended: true },
  ]);
}, 120_000);
