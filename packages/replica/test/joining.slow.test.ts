// What a server tells its operator when it joins and leaves.
import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';
import { until } from '@synod/kernel/testing';
import { WordCluster } from './words.js';

let cluster: WordCluster;
beforeEach(async () => {
  cluster = await WordCluster.make(3);
});
afterEach(() => cluster.close());

/** The options of a server that joins through S1, at the address of S3. */
const joining = () => ({
  servers: undefined,
  address: cluster.servers[2]!.address,
  join: [cluster.servers[0]!.address],
});

test('a joiner that nobody answers gives a process warning with the address', async () => {
  const emitWarning = jest.spyOn(process, 'emitWarning').mockReturnValue();
  await cluster.start('S4', joining());
  expect(await until(() => emitWarning.mock.calls[0])).toEqual([
    expect.stringContaining(`${cluster.servers[0]!.address}: no Synod server answers there`),
    { code: 'SYNOD_CANNOT_JOIN' },
  ]);
});

test("a new id at a dead member's address gets the advice to remove that member, then joins, and leaves without an error", async () => {
  const [first, , third] = await cluster.startAll();
  await third!.sync();
  await third!.stop();
  const logger = { debug() {}, info: jest.fn(), warn: jest.fn(), error: jest.fn() };
  const joiner = await cluster.start('S4', { ...joining(), logger });
  const advice = 'synod cluster remove S3';
  await until(() => JSON.stringify(logger.warn.mock.calls).includes(advice));
  await expect(joiner.sync({ timeoutMs: 1 })).rejects.toThrow(advice);
  await first!.removeServer('S3');
  await joiner.sync({ timeoutMs: 20_000 });
  await joiner.leave();
  expect(logger.error.mock.calls).toEqual([]);
});
