import { expect, test } from '@jest/globals';
import type { KeyedCell, RegisterReport, SynodClient } from '@synod/client';
import { after } from '../../test/bank.js';
import { viewFrame } from '../../test/frame.js';
import { layout, nodeReport, tokenCluster } from '../../test/tokens.js';
import type { Answering } from './fetching.js';
import { NodeCells } from './node-cells.js';

const cell: KeyedCell['cell'] = { counter: 4, writer: 'S1', incarnation: '0', value: undefined };

/** As a node that is silent about token t2 does, it answers only questions about single other keys. */
const client = {
  registers: { inspect: async (_address: string, key: string) => (key === 'token/t2' ? new Promise(() => {}) : cell) },
} as unknown as SynodClient;

test('a node that is silent about one token is asked for the others, and is not said to be behind', async () => {
  const silenced = nodeReport('S3', { silences: [{ key: 'token/t2', phase: undefined, active: true }] });
  const { report } = silenced as { readonly report: RegisterReport };
  const node: Answering = { id: 'S3', address: 'S3:1', ledger: undefined, registers: report };
  const news = await new NodeCells(client).read(node, layout, new AbortController().signal);
  const other = { type: 'cells', server: 'S2', cells: news.cells } as const;
  const model = after(tokenCluster(), nodeReport('S2'), silenced, news, other);
  expect(viewFrame('registers', model)).toMatch(/ t10 .*4@S1 +✓ 2\/2 +∅/);
  expect(viewFrame('registers', model)).toMatch(/S3 +reader +● up +\? +◐ silent about it/);
});

test('a node is asked only for those of the wanted keys of which it has a copy', async () => {
  const node: Answering = { id: 'S1', address: 'S1:1', ledger: undefined, registers: undefined };
  const news = await new NodeCells(client, ['token/t10', 'config/a']).read(node, layout, new AbortController().signal);
  expect(news).toMatchObject({ inspected: ['config/a'], cells: [{ key: 'config/a' }] });
});
