import { cpSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { ByteWriter } from '@synod/kernel';
import { until } from '@synod/kernel/testing';
import { multiKeys, multiRecordCodec, type MultiRecord } from '@synod/paxos/multi';
import { LevelStorage } from '@synod/storage';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { WordCluster } from './words.js';

let cluster: WordCluster;
beforeEach(async () => {
  cluster = await WordCluster.make(1);
});
afterEach(() => cluster.close());

const cause = new Error('not set up yet');
const broken = (): never => {
  throw cause;
};
const lenient = () => 0;
const refusal = (text: string) => ({ code: 'config', message: expect.stringContaining(text) });
const logOf = (id: string) => readFile(join(cluster.dataOf(id), 'server.log'), 'utf8');

/** Commits a, no (which throws) and b at the heights 1 to 3. */
async function written(options = {}) {
  const replica = await cluster.start('S1', options);
  for (const word of ['a', 'no', 'b']) await replica.submit(word).catch(() => {});
  return replica;
}

test('a command that throws only on replay fails the start, and a corrected `apply` finds everything', async () => {
  await (await written()).stop();
  await expect(cluster.start('S1', { apply: broken })).rejects.toMatchObject({
    ...refusal(
      'command 1 of the block at height 1 returned when it was first applied, but threw on replay: not set up yet',
    ),
    cause,
  });
  expect((await cluster.start('S1')).words).toEqual(['a', 'b']);
});

test.each(['auto', 'async'])('with diskIo %s a throw is on disk when it is answered', async (diskIo) => {
  const replica = await written({ diskIo });
  await replica.submit('no').catch(() => cpSync(cluster.dataOf('S1'), cluster.dataOf('killed'), { recursive: true }));
  await replica.stop();
  const options = { dataDirectory: cluster.dataOf('killed'), apply: lenient, after: 3 };
  await (await cluster.start('S1', options)).stop();
  expect(await logOf('killed')).toContain(
    'height 4 returned on replay, but threw when it was first applied: not that word',
  );
});

test('a command that first threw may be skipped on replay, with a warning, and may throw again later', async () => {
  await (await written()).stop();
  await (await cluster.start('S1', { apply: lenient })).stop();
  expect(await logOf('S1')).toMatch(/"warn".*replay-changed.*height 2 returned on replay/);
  expect((await cluster.start('S1')).words).toEqual(['a', 'b']);
});

test('an intended change is accepted once, and is then what later starts are held to', async () => {
  await (await written()).stop();
  await (await cluster.start('S1', { apply: lenient, acceptChangedOutcomes: true })).stop();
  expect(await logOf('S1')).toContain('replay-changed');
  await (await cluster.start('S1', { apply: lenient })).stop();
  await expect(cluster.start('S1')).rejects.toMatchObject(refusal('height 2 returned when it was first applied'));
});

test('without records, a throw on replay is logged and binds nobody; a return is recorded', async () => {
  await (await written()).stop();
  const identity = { cluster: 'words', node: 'S1', format: 'replica-2' };
  const storage = await LevelStorage.open({ directory: join(cluster.dataOf('S1'), 'store'), identity });
  const log = multiRecordCodec.decode(multiKeys.log, storage.get(multiKeys.log)!) as MultiRecord<'log'>;
  const writer = new ByteWriter();
  multiRecordCodec.encode(multiKeys.log, { ...log, applied: 0 }, writer);
  const forgotten = [
    { key: multiKeys.log, value: writer.finish() },
    { key: multiKeys.note(2), value: undefined },
  ];
  storage.write(forgotten, () => {});
  await storage.close();

  await (await cluster.start('S1', { apply: broken })).stop();
  expect(await logOf('S1')).toContain('apply threw on replay of block 1, whose first outcome is unknown');
  const corrected = await cluster.start('S1');
  expect(corrected.words).toEqual(['a', 'b']);
  await corrected.stop();
  await expect(cluster.start('S1', { apply: broken })).rejects.toMatchObject(refusal('height 1 returned when'));
});

test('a thrown value that cannot be turned into a string is an answer like any other', async () => {
  const odd: unknown = Object.create(null);
  const apply = (): never => {
    throw odd;
  };
  await expect((await cluster.start('S1', { apply })).submit('a')).rejects.toBe(odd);
});

test('a block that is committed during the start is no replay, and is applied only after it', async () => {
  const three = await WordCluster.make(3);
  try {
    const [s1, , s3] = await three.startAll();
    await s3!.submit('stored');
    await s3!.stop();
    await s1!.submit('arriving');
    const back = await three.start('S3');
    expect(back.words).toEqual(['stored']);
    await back.sync();
    expect(back.words).toEqual(['stored', 'arriving']);
  } finally {
    await three.close();
  }
});

test('with diskIo async the log of the server is written all the same', async () => {
  await (await written({ diskIo: 'async' })).stop();
  await until(async () => (await logOf('S1')).includes('server-stopped'));
  expect(await logOf('S1')).toContain('apply threw for a command of block 2');
});
