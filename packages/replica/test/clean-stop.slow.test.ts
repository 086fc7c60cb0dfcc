import { json } from 'node:stream/consumers';
import { afterEach, expect, test } from '@jest/globals';
import { until } from '@synod/kernel/testing';
import { WordCluster } from './words.js';
import type { Position } from '../src/index.js';

let cluster: WordCluster;
afterEach(() => cluster.close());

/** Returns the options for the next start of a program whose state outlasts its server. */
function durableCounter() {
  let saved = { height: 0, count: 0 };
  const apply = (word: string, { height }: Position) => {
    saved = { height, count: saved.count + 1 };
    if (word === 'no') throw new Error(`refused as number ${saved.count}`);
    return saved.count;
  };
  const snapshot = () => Buffer.from(JSON.stringify(saved));
  const restore = async (data: AsyncIterable<Uint8Array>) => {
    saved = (await json(data)) as typeof saved;
  };
  return () => ({ apply, snapshot, restore, after: saved.height }) as never;
}

test('after a clean stop amid the commands of others, a server with `after` gives each retry its first answer', async () => {
  cluster = await WordCluster.make(3);
  const third = durableCounter();
  const [busy, , stopping] = await Promise.all([
    cluster.start('S1', durableCounter()()),
    cluster.start('S2', durableCounter()()),
    cluster.start('S3', third()),
  ]);
  const order = (replica: typeof busy, n: number) => replica.submit(n % 3 ? 'yes' : 'no', { id: `${n}` }).catch(String);
  const answers = [await order(stopping, 0)];
  let hasStopped = false;
  const stopped = stopping.stop().finally(() => (hasStopped = true));
  while (!hasStopped) answers.push(await order(busy, answers.length));
  await stopped;
  const restarted = await cluster.start('S3', third());
  expect(await Promise.all(answers.map((_, n) => order(restarted, n)))).toEqual(answers);
});

test('a stop takes no snapshot unless there are new results', async () => {
  cluster = await WordCluster.make(1);
  const replica = await cluster.start('S1', durableCounter()());
  await replica.submit('without an id');
  await replica.stop();
  expect(replica.status().snapshot).toBeUndefined();
});

test('a server without `discover` is ready only with a majority, and until it begins to stop', async () => {
  cluster = await WordCluster.make(2);
  const first = await cluster.start('S1');
  expect(first.status().ready).toBe(false);
  const announced = new Promise((resolve) => first.on('status', ({ ready }) => ready && resolve(true)));
  const second = await cluster.start('S2');
  await announced;
  await until(() => second.status().ready);
  const stopped = second.stop();
  expect(second.status().ready).toBe(false);
  await stopped;
  await until(() => first.status().ready === false);
});
