// A call that waits for a lookup repeats it until its own deadline. A lookup that times out must not hide why an
// earlier one has failed.
import { afterEach, expect, jest, test } from '@jest/globals';
import { SynodError } from '@synod/kernel';
import type { SynodClient } from './index.js';
import { Homes } from './ledger/homes.js';
import { Layout } from './routing/layout.js';
import { clusters } from '../test/cluster.js';

const cluster = clusters(afterEach);
afterEach(() => void jest.restoreAllMocks());

const limit = { timeoutMs: 300 };

test.each([
  ['a read of a register', (client: SynodClient) => client.register('a').read(limit)],
  ['a transfer', ({ ledger }: SynodClient) => ledger.transfer({ from: 'a', to: 'b', amount: 1n }, limit)],
])('%s names the failure of its first lookup if the later ones time out', async (_, call) => {
  const answers = [new SynodError('unavailable', 'HTTP status code 502')];
  const timeout = new SynodError('unavailable', 'no server answers', { cause: new SynodError('deadline', 'too late') });
  const fail = (): Promise<never> => Promise.reject(answers.shift() ?? timeout);
  jest.spyOn(Layout.prototype, 'ask').mockImplementation(fail);
  jest.spyOn(Homes.prototype, 'ofSender').mockImplementation(fail);
  const { client } = await cluster(1);
  await expect(call(client())).rejects.toThrow('HTTP status code 502');
});
