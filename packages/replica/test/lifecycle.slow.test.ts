// What operators get wrong, on real servers. The simulator tries the same at random: see lifecycle-simulation.slow.test.ts.
import { rename } from 'node:fs/promises';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { until } from '@synod/kernel/testing';
import { WordCluster, type Words } from './words.js';

let cluster: WordCluster;
beforeEach(async () => {
  cluster = await WordCluster.make(3);
});
afterEach(() => cluster.close());

const stop = (...replicas: Words[]) => Promise.all(replicas.map((replica) => replica.stop()));
const move = (from: string, to: string) => rename(cluster.dataOf(from), cluster.dataOf(to));
const read = async (replica: Words) => {
  await replica.sync();
  return replica.words;
};
const voters = (replica: Words) => replica.status().members.filter(({ role }) => role === 'voter').length;

/** A logger that keeps the kinds of the events. */
function recorder() {
  const kinds: string[] = [];
  const add = (_message: string, fields?: object) => void kinds.push((fields as { kind: string }).kind);
  return { kinds, logger: { debug() {}, info() {}, warn: add, error: add } };
}

/** S1 founds alone, and the others join. */
function start(id: string, options: object = {}) {
  const own = cluster.servers.find((server) => server.id === id)!;
  const join = cluster.servers.map(({ address }) => address);
  return cluster.start(id, {
    ...(id === 'S1' ? { servers: [own] } : { servers: undefined, ...own, join }),
    ...options,
  });
}

test('an old volume and a new cluster refuse each other, say so, and keep their own data', async () => {
  const old = await cluster.startAll();
  for (const word of ['old', 'older']) await old[0]!.submit(word);
  await stop(...old);
  for (const { id } of cluster.servers) await move(id, `old ${id}`);
  const [s1, s2, s3] = await cluster.startAll();
  await s1!.submit('new');
  await until(() => s3!.words.length === 1, 'that S3 has the command');
  await stop(s1!, s2!);
  const [ofOld, ofNew] = [recorder(), recorder()];
  const volume = await cluster.start('S1', { dataDirectory: cluster.dataOf('old S1'), logger: ofOld.logger });
  const again = await cluster.start('S2', { logger: ofNew.logger });
  await until(() => [ofOld, ofNew].every(({ kinds }) => kinds.includes('link-other-history')), 'two alerts');
  await again.submit('newer');
  expect([volume.words, await read(s3!)]).toEqual([
    ['old', 'older'],
    ['new', 'newer'],
  ]);
});

test('a sole founder on an empty disk is stopped for good by the servers that had joined, which go on', async () => {
  const all = [await start('S1'), await start('S2'), await start('S3')];
  await until(() => all.every((replica) => voters(replica) === 3), 'three voters');
  await all[0]!.submit('kept');
  await stop(...all);
  await move('S1', 'old S1');
  const empty = await start('S1');
  await empty.submit('doomed');
  const [s2] = await Promise.all([start('S2'), start('S3')]);
  expect(await empty.ended).toMatchObject({ code: 'disk_lost', message: expect.stringContaining('Keep this') });
  expect(await read(s2)).toEqual(['kept']);
  await stop(empty);
  await expect(start('S1')).rejects.toMatchObject({ code: 'disk_lost' });
});

test('a disk that never joined founds a cluster when its options say so', async () => {
  await stop(await start('S2'));
  const founder = await cluster.start('S2', { servers: [cluster.servers[1]!] });
  expect(await founder.submit('a')).toBe(1);
});

test('a stored role that overrides an option is reported', async () => {
  await start('S1');
  const learner = await start('S2', { learner: true });
  await learner.submit('a');
  await stop(learner);
  const { kinds, logger } = recorder();
  await start('S2', { logger });
  expect(kinds).toContain('option-overridden');
});

test('a new version is refused until it brings the old one, and then all servers switch at one command', async () => {
  const adding = (version: number) => {
    const state = { total: 0 };
    const applyWith = (fee: number) => (amount: string) => (state.total += Number(amount) - fee);
    const options = {
      version,
      apply: applyWith(version - 1),
      snapshot: () => Buffer.from(String(state.total)),
      async restore(data: AsyncIterable<Uint8Array>) {
        for await (const chunk of data) state.total = Number(Buffer.from(chunk).toString());
      },
    };
    return { state, options, earlierVersions: [{ version: 1, apply: applyWith(0) }] };
  };
  const ids = cluster.servers.map(({ id }) => id);
  const old = await Promise.all(
    ids.map((id, i) => cluster.start(id, { ...adding(1).options, snapshotEvery: 2 + 2 * i })),
  );
  for (let i = 0; i < 5; i++) await old[0]!.submit('100');
  await Promise.all(old.map(read));
  await stop(...old);

  for (const id of ['S1', 'S3']) {
    await expect(cluster.start(id, adding(2).options)).rejects.toMatchObject({
      code: 'config',
      message: expect.stringContaining('earlierVersions: [{ version: 1,'),
    });
  }
  const programs = ids.map(() => adding(2));
  const all = await Promise.all(
    programs.map(({ options, earlierVersions }, i) => cluster.start(ids[i]!, { ...options, earlierVersions })),
  );
  await all[0]!.submit('100');
  await Promise.all(all.map(read));
  expect(programs.map(({ state }) => state.total)).toEqual([599, 599, 599]);
});
