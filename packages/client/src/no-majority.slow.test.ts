import { afterEach, expect, jest, test } from '@jest/globals';
import { SynodError } from '@synod/kernel';
import { until } from '@synod/kernel/testing';
import type { TestNode } from '@synod/transport/testing';
import { clusters } from '../test/cluster.js';
import { asked, testClusters, three } from '../test/test-cluster.js';

const testCluster = testClusters(afterEach);
const cluster = clusters(afterEach);
afterEach(() => void jest.restoreAllMocks());

/** Makes a node refuse operations on keys with a prefix after `ms`, as one without a majority does. Returns what heals it. */
function cutOff(node: TestNode, ms = 0, prefix = '') {
  const invoke = node.invoke.bind(node);
  node.invoke = (command, done) => {
    if (command.type === 'consult' || !('key' in command) || !command.key.startsWith(prefix))
      return invoke(command, done);
    node.commands.push(command);
    setTimeout(() => done({ type: 'error', error: new SynodError('no_quorum', 'no majority') }), ms);
  };
  return () => (node.invoke = invoke);
}

test.each(['server', 'replicas'] as const)(
  'a client that reads from %s leaves a node without a majority, and returns when it has healed',
  async (readFrom) => {
    const { client, node } = await testCluster();
    const register = client({ prefer: 'S3', readFrom }).register('any/a');
    const heal = cutOff(node('S3'));
    for (let i = 0; i < 5; i++) {
      await register.write('x');
      await register.read();
    }
    expect(asked(node('S3'), 'write')).toBe(1);
    heal();
    await until(async () => (await register.write('y')).tag[1] === 'S3');
  },
);

test('a node is left only for the replicas of which it has no majority', async () => {
  const { client, node } = await testCluster();
  const synod = client({ prefer: 'S3', hedgeMs: 0 });
  cutOff(node('S3'), 0, 'any/');
  await synod.register('any/a').write('x');
  await synod.register('pair').read();
  await synod.register('any/a').write('y');
  expect([asked(node('S3'), 'read') > 0, asked(node('S3'), 'write')]).toEqual([true, 1]);
});

test('without a majority anywhere a write fails definite, wherever its deadline falls', async () => {
  const { client, node } = await testCluster();
  const synod = client();
  await synod.register('any/a').read();
  for (const id of three) cutOff(node(id), 100);
  const write = (timeoutMs: number) => synod.register('any/a').write('x', { timeoutMs });
  const refused = { code: 'no_quorum', definite: true };
  await expect(write(2_000)).rejects.toMatchObject(refused);
  await Promise.all([30, 150, 250, 420].map((ms) => expect(write(ms)).rejects.toMatchObject(refused)));
  expect(three.map((id) => asked(node(id), 'write'))).toEqual([1, 1, 1]);
});

test('a change of a token without a majority fails definite, and works when the majority is back', async () => {
  const tokens = [{ id: 'a', writer: 'S1', replicas: three, initial: undefined }];
  const { client, node } = await testCluster({ tokens: { nodes: three, tokens } });
  const token = client().token('a');
  await expect(token.create()).rejects.toMatchObject({ code: 'exists' });
  const heal = cutOff(node('S1'), 200);
  await expect(token.drop({ timeoutMs: 1_500 })).rejects.toMatchObject({ code: 'no_quorum', definite: true });
  heal();
  expect(await token.drop({ timeoutMs: 3_000 })).toMatchObject({ tag: [1, 'S1'] });
});

test('watches avoid a node that has refused one of them', async () => {
  const { client, node } = await testCluster();
  const register = client().register('any/a');
  cutOff(node('S3'));
  // The client's clock stands still, so the node's next probe never falls due.
  jest.spyOn(performance, 'now').mockReturnValue(performance.now());
  for (let i = 0; i < 9; i++) {
    const watch = register.watch();
    await watch.next();
    await watch.return(undefined);
  }
  expect(asked(node('S3'), 'read')).toBe(1);
});

test('a write that is sent once the majority is back, and not answered, is unknown', async () => {
  const { client, node } = await testCluster();
  const register = client().register('one/a');
  await register.read();
  const heal = cutOff(node('S1'));
  await expect(register.write('x', { timeoutMs: 1_200 })).rejects.toMatchObject({ definite: true });
  const invoke = heal();
  node('S1').invoke = (command, done) => invoke(command, command.type === 'write' ? () => {} : done);
  await expect(register.write('y', { timeoutMs: 1_200 })).rejects.toMatchObject({ code: 'deadline', definite: false });
});

test('a transfer that was refused is not sent again when the answer would come too late', async () => {
  const { client, banks } = await cluster(1);
  const { ledger } = client();
  await ledger.balance('S1');
  const error = new SynodError('not_ready', 'it is starting');
  banks[0]!.invoke = (_, done) => void setTimeout(() => done({ type: 'error', error }), 1_200);
  await expect(ledger.transfer({ from: 'S1', to: 'S2', amount: 1n }, { timeoutMs: 2_300 })).rejects.toMatchObject({
    definite: true,
  });
});
