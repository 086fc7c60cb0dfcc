import { expect, test } from '@jest/globals';
import { until } from '@synod/kernel/testing';
import { EachServer } from './each-server.js';

test('a fetch sees the latest reports of its server, not the first', async () => {
  const seen: string[] = [];
  const each = new EachServer({
    versionOf: ({ address }) => address,
    fetch: async ({ address }) => void seen.push(address),
  });
  for (const address of ['first', 'latest'])
    each.reported({ id: 'S1', address, ledger: undefined, registers: undefined });
  await until(() => seen.length === 2);
  each.close();
  expect(seen).toEqual(['first', 'latest']);
});
