// S5 was replaced long ago. Its peers keep a record of that, which must stop only its former disks.
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { freeAddresses } from '@synod/cluster';
import { until } from '@synod/kernel/testing';
import { AdminConnection, NodeConnection } from '@synod/rpc/client';
import { WordCluster, type Words } from './words.js';

let cluster: WordCluster;
/** S1 to S3, which are a majority. */
let majority: Words[];
let S4: Words;
let S5: Words;

const addressOf = (id: string): string => cluster.servers.find((server) => server.id === id)!.address;
const secondDisk = () => ({ dataDirectory: cluster.dataOf('second disk'), replacement: true });

beforeEach(async () => {
  cluster = await WordCluster.make(5);
  const all = await cluster.startAll();
  await Promise.all(all.map((replica) => replica.sync()));
  majority = all.slice(0, 3);
  S4 = all[3]!;
  await all[4]!.stop();
  S5 = await cluster.start('S5', secondDisk());
  const address = addressOf('S5');
  const node = new NodeConnection(address);
  const admin = new AdminConnection(addressOf('S1'));
  try {
    await admin.replace({ server: 'S5', disk: (await node.describe()).disk, address });
  } finally {
    node.close();
    admin.close();
  }
  await S5.sync();
  await S4.sync();
}, 60_000);
afterEach(() => cluster.close());

/** Starts S5 on an empty disk, which asks to join through S4. */
function startJoiner(address: string): Promise<Words> {
  const dataDirectory = cluster.dataOf('third disk');
  return cluster.start('S5', { servers: undefined, address, join: [addressOf('S4')], dataDirectory });
}

/** Resolves when S4 is linked to this process of S5, and rejects if that process stops first. */
async function untilLinked(replica: Words): Promise<void> {
  let end: unknown;
  void replica.ended.then((error) => (end = error));
  await until(() => end !== undefined || S4.status().members.some(({ id, connected }) => id === 'S5' && connected));
  expect(end).toBeUndefined();
}

/** The error with which a replica stops, during its start or later. */
function endOf(starting: Promise<Words>): Promise<unknown> {
  return starting.then(
    ({ ended }) => ended,
    (error: unknown) => error,
  );
}

const stopMajority = () => Promise.all(majority.map((replica) => replica.stop()));
const startMajority = () => Promise.all(['S1', 'S2', 'S3'].map((id) => cluster.start(id)));

test('it joins again after its removal, although the first peer that it meets has missed that removal', async () => {
  await S4.stop();
  await S5.stop();
  await majority[0]!.removeServer('S5');
  await stopMajority();
  S4 = await cluster.start('S4');

  const joiner = await startJoiner(addressOf('S5'));
  await untilLinked(joiner);
  await startMajority();
  expect(await joiner.submit('joined', { timeoutMs: 30_000 })).toBe(1);
}, 60_000);

test('its first disk still stops', async () => {
  await S5.stop();
  expect(await endOf(cluster.start('S5'))).toMatchObject({ code: 'replaced' });
}, 60_000);

test('an empty disk that asks to join stops while S5 runs', async () => {
  const [address] = await freeAddresses(1);
  const end = await endOf(startJoiner(address!));
  expect(end).toMatchObject({ code: 'replaced', message: expect.stringContaining('already running') });
  expect(await S5.submit('alive')).toBe(1);
}, 60_000);

test('an empty disk that asks to join without a removal stops, and never in place of the real one', async () => {
  await S5.stop();
  await stopMajority();
  await until(() => S4.status().members.every(({ id, connected }) => id === 'S4' || !connected));
  const [address] = await freeAddresses(1);
  const joiner = await startJoiner(address!);
  await untilLinked(joiner);

  S5 = await cluster.start('S5', secondDisk());
  expect(await joiner.ended).toMatchObject({ code: 'replaced' });
  await startMajority();
  expect(await S5.submit('alive', { timeoutMs: 30_000 })).toBe(1);
}, 60_000);
