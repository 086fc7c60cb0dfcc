// "Changing the configuration" in docs/operating/running.md, for a ledger of which a majority has been replaced.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';
import { connect } from '@synod/client';
import { untilServing } from '../releases/aging/checks.mjs';
import { StoredChoices } from '../releases/aging/choices.mjs';
import { Cluster } from '../releases/aging/cluster.mjs';
import { bootstrap, move, replace } from '../releases/aging/runbooks.mjs';
import { collect } from '../../tools/compatibility/systems.mjs';

jest.setTimeout(300_000);

const throughS1 = () => new StoredChoices({ through: 'S1' });
let cluster;

beforeEach(async () => {
  cluster = new Cluster(mkdtempSync(join(tmpdir(), 'synod-moves-')), { system: 'ledger', size: 3, usesTls: false });
  await bootstrap(cluster);
  await untilServing(cluster);
  for (const id of ['S2', 'S3']) {
    await replace(cluster, id, throughS1());
    await untilServing(cluster);
  }
});
afterEach(async () => {
  await cluster.operator.close();
  rmSync(cluster.folder, { recursive: true });
});

async function withLedger(use) {
  const client = connect({ servers: cluster.members.map((id) => cluster.addressOf(id)), timeoutMs: 60_000 });
  try {
    return await use(client.ledger);
  } finally {
    client.close();
  }
}

/** Commits one more transfer, and returns the ids in all blocks. */
function commitAll() {
  return withLedger(async (ledger) => {
    const last = { id: 'last', from: 'S1', to: 'S2', amount: 1n };
    await ledger.transfer(last, { durability: 'committed', gather: cluster.members });
    const blocks = await collect(ledger.blocks('S1'));
    return blocks.flatMap(({ entries }) => entries.map(({ value }) => value.id)).toSorted();
  });
}

test('all servers get new addresses if they move one at a time', async () => {
  for (const id of ['S2', 'S3', 'S1']) {
    await move(cluster, id, throughS1());
    await untilServing(cluster);
  }
  expect(await commitAll()).toEqual(['last']);
});

test('after all have moved at once, `synod recover` keeps an uncommitted transfer, and drops a pending one', async () => {
  await withLedger(async (ledger) => {
    const pending = await ledger.transfer(
      { id: 'pending', from: 'S3', to: 'S1', amount: 2_000_000n },
      { short: 'queue' },
    );
    expect(pending.status).toBe('pending');
    const executed = await ledger.transfer({ id: 'executed', from: 'S2', to: 'S1', amount: 7n });
    expect(executed).toMatchObject({ status: 'local', committed: false });
  });
  await cluster.operator.stop(cluster.members);
  for (const id of cluster.members) await cluster.giveNewAddress(id);
  cluster.writeConfig();

  const directories = cluster.members.map((id) => cluster.diskOf(id));
  await cluster.operator.run(`synod recover ${directories.join(' ')} --config cluster.yaml --out recovered --yes`);
  for (const id of cluster.members) cluster.disks.set(id, `recovered/${id}`);
  await cluster.start(cluster.members);
  await untilServing(cluster);
  expect(await commitAll()).toEqual(['executed', 'last']);
  expect(await withLedger((ledger) => ledger.status('S3'))).toMatchObject({ status: { pending: 0 } });
});
