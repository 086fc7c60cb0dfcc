import { afterEach, expect, jest, test } from '@jest/globals';
import { until } from '@synod/kernel/testing';
import { SearchPool } from '@synod/tokens';
import { asked, testClusters, three } from '../../test/test-cluster.js';

const testCluster = testClusters(afterEach);
afterEach(() => void jest.restoreAllMocks());

const final = { x: 7n, hash: 1n };

/** A large token that is read at S1 first. Its searches end only when the test says so. */
async function largeToken() {
  const tokens = { nodes: three, tokens: [{ id: 'a', writer: 'S2', replicas: three, initial: undefined }] };
  const { client, node } = await testCluster({ tokens });
  const token = client({ prefer: 'S1', hedgeMs: 40, timeoutMs: 60_000 }).token('a');
  await token.write({ name: 'abc', domain: { low: 0n, mid: 1n, high: 10_000_000n } });
  const searches: { signal: AbortSignal; finish: () => void }[] = [];
  jest.spyOn(SearchPool.prototype, 'argMin').mockImplementation((_name, _low, _high, options) => {
    return new Promise((resolve) => searches.push({ signal: options!.signal!, finish: () => resolve(final) }));
  });
  const running = () => searches.filter(({ signal }) => !signal.aborted);
  const searcher = (polls: number, among = three) =>
    until(() => among.find((id) => asked(node(id), 'consult') >= polls));
  return { token, node, running, searcher };
}

test('a read that outlasts many hedging delays is searched by one server', async () => {
  const { token, running, searcher } = await largeToken();
  const read = token.read();
  await searcher(3);
  await until(() => running().length === 1);
  running()[0]!.finish();
  expect(await read).toMatchObject({ token: { final } });
});

test('a server that stops answering in the middle of its search is passed over', async () => {
  const { token, node, running, searcher } = await largeToken();
  const read = token.read();
  const first = await searcher(1);
  node(first).hold();
  const others = three.filter((id) => id !== first);
  await searcher(1, others);
  for (const { finish } of running().slice(1)) finish();
  expect(await read).toMatchObject({ token: { final } });
});

test('a timeout names the search, and ends it', async () => {
  const { token, running } = await largeToken();
  await expect(token.read({ timeoutMs: 2_000 })).rejects.toMatchObject({
    code: 'deadline',
    message: expect.stringContaining('the search of its 10000000 numbers'),
  });
  await until(() => running().length === 0);
});
