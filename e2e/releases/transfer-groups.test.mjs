// Release 0.12.0 has no groups of transfers. It must refuse them as a home, commit them as a peer, and open their stores.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeAll, beforeEach, expect, jest, test } from '@jest/globals';
import { connect } from '@synod/client';
import { until } from '@synod/kernel/testing';
import { repository } from '../../tools/build/shipped.mjs';
import { ids, startCluster } from '../../tools/compatibility/cluster.mjs';
import { collect, systems } from '../../tools/compatibility/systems.mjs';
import { buildRelease } from './build.mjs';

jest.setTimeout(900_000);
const committed = /** @type {const} */ ({ durability: 'committed' });
const refusal = { code: 'refused', definite: true, message: expect.stringContaining('S1 runs a release up to 0.12.0') };
let released = '';
let directory = '';
/** All servers begin on 0.12.0. @type {import('../../tools/compatibility/cluster.mjs').Cluster} */
let cluster;
/** Today's client. @type {import('@synod/client').SynodClient} */
let client;

beforeAll(() => {
  released = buildRelease('bf7976a1');
});
beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), 'synod-groups-'));
  const { files } = systems.ledger;
  cluster = await startCluster({ checkout: released, directory, system: 'ledger', files, separate: true });
  client = connect({ servers: ids.map((id) => ({ id, address: cluster.addressOf(id) })), timeoutMs: 60_000 });
});
afterEach(async () => {
  client?.close();
  await cluster?.kill();
  rmSync(directory, { recursive: true });
});

/** Restarts S1, the home of `alice`, and waits until the client reaches it again. @param {string} checkout */
async function runHomeOn(checkout) {
  await cluster.restart('S1', checkout, async () => {});
  await spendable();
}

async function spendable() {
  return (await client.ledger.balance('alice')).spendable;
}

/** A payment of 10 and its fee of 1. @param {string} id */
function order(id) {
  return [
    { id, from: 'alice', to: 'bob', amount: 10n },
    { id: `${id}/fee`, from: 'alice', to: 'carol', amount: 1n, memo: 'fee' },
  ];
}

/** Waits until each server has so many blocks, and checks their transfers. @param {{ id: string }[][]} expected */
async function expectBlocks(expected) {
  for (const server of ids) {
    const blocks = () => collect(client.ledger.blocks(server));
    await until(async () => (await blocks()).length >= expected.length, `${server} has all blocks`);
    expect((await blocks()).map(({ entries }) => entries.map(({ value }) => value))).toEqual(expected);
  }
}

test('a home on 0.12.0 refuses a group, moves no money, uses up no id, and serves the transfer beside it', async () => {
  const { ledger } = client;
  const group = order('order');
  const [refused, beside] = await Promise.all([
    ledger.transferGroup(group).catch((error) => error),
    ledger.transfer({ from: 'dave', to: 'bob', amount: 1n }),
  ]);
  expect(refused).toMatchObject(refusal);
  expect(beside).toMatchObject({ status: 'local', sequence: 1 });
  await expect(ledger.transferGroup(group.slice(0, 1))).rejects.toMatchObject(refusal);
  expect(await spendable()).toBe(100n);
  for (const { id } of group) expect(await ledger.lookup('alice', id)).toBeUndefined();

  await runHomeOn(repository);
  expect(await ledger.transferGroup(group)).toMatchObject({ status: 'local', sequence: 2 });
  expect(await spendable()).toBe(89n);
});

test("peers on 0.12.0 commit a new home's groups, whichever release leads the round", async () => {
  const { ledger } = client;
  await runHomeOn(repository);
  expect(await ledger.transferGroup(order('first'), committed)).toMatchObject({ committed: true });
  await expectBlocks([order('first')]);

  await ledger.transferGroup(order('second'));
  // Bob needs both payments, so his home S2 leads a round that collects the second.
  const spending = { id: 'all', from: 'bob', to: 'dave', amount: 120n };
  expect(await ledger.transfer(spending, { gather: ids })).toMatchObject({ status: 'consensus' });
  await expectBlocks([order('first'), order('second')]);
});

test('0.12.0 opens a store with groups and pays no part twice, and the next upgrade recognizes their repeats', async () => {
  const { ledger } = client;
  const groups = [order('in-a-block'), order('in-the-log')];
  await runHomeOn(repository);
  expect(await ledger.transferGroup(order('in-a-block'), committed)).toMatchObject({ committed: true });
  expect(await ledger.transferGroup(order('in-the-log'))).toMatchObject({ committed: false });

  await runHomeOn(released);
  expect(await ledger.balance('alice')).toMatchObject({ committed: 89n, spendable: 78n });
  for (const group of groups) await expect(ledger.transferGroup(group)).rejects.toMatchObject(refusal);
  for (const [i, part] of groups.flat().entries()) {
    const outcome = await cluster.client.ledger.transfer(part, committed);
    expect(outcome).toMatchObject({ status: 'local', sequence: i + 1, committed: true });
  }
  await expectBlocks(groups);

  await runHomeOn(repository);
  for (const [i, group] of groups.entries()) {
    const outcome = { status: 'local', sequence: 2 * i + 1, reason: '', committed: true };
    expect(await ledger.transferGroup(group)).toMatchObject(outcome);
    await expect(ledger.transferGroup(group.slice(0, 1))).rejects.toMatchObject({ code: 'id_conflict' });
  }
  expect(await ledger.balance('alice')).toMatchObject({ committed: 78n, spendable: 78n });
});
