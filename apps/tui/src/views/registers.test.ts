import { expect, test } from '@jest/globals';
import { after } from '../../test/bank.js';
import { viewFrame } from '../../test/frame.js';
import { bothSystems, cell, copies, nodeReport, readOf, tokenCluster } from '../../test/tokens.js';
import type { News } from '../model/input.js';
import { emptyModel } from '../model/model.js';

test('at 80 columns, every replica that is named by its address is shown whole', () => {
  const replicas = [1, 2, 3, 4, 5].map((n) => `127.0.0.1:810${n}`);
  const nodes = replicas.map((id) => ({ id, address: id }));
  const writer = replicas[0]!;
  const model = after(
    emptyModel,
    { type: 'cluster', cluster: 'tokens', servers: nodes },
    { type: 'layout', layout: { nodes, registers: [], tokens: [{ id: '101', writer, replicas }] } },
    ...replicas.map((server): News => ({ type: 'cells', server, cells: [cell('token/101', [1, writer])] })),
  );
  for (const replica of replicas)
    expect(viewFrame('registers', model)).toContain(
      `${replica}  ${replica === writer ? 'writer' : 'reader'}  ○ starting      ✓ 1@${writer}`,
    );
});

test('a silence marks its token even if that was never written, and ends with the process', () => {
  const silences = [{ key: 'token/t10', phase: undefined, active: true }];
  const silenced = after(tokenCluster(), nodeReport('S2', { silences }));
  const marked = viewFrame('registers', silenced)
    .split('\n')
    .filter((line) => line.includes('◐'));
  expect(marked).toEqual([expect.stringMatching(/^ t10 /)]);
  const killed = after(silenced, { type: 'reach', server: 'S2', reach: 'down', reason: 'killed' });
  expect(viewFrame('registers', killed)).not.toContain('◐');
  expect(viewFrame('cluster', killed)).not.toContain('token/t10');
});

test('the final state is shown once a read has returned it, and only for the version that was read', () => {
  const model = after(emptyModel, ...bothSystems(), ...copies({ T1: 1, T2: 1, T3: 1 }));
  expect(viewFrame('registers', model)).toMatch(/partial +x=4 .*\n final +unknown/);
  expect(viewFrame('registers', after(model, ...readOf(1)))).toMatch(/final +x=70/);
  expect(viewFrame('registers', after(model, ...readOf(1), ...copies({ T1: 2 })))).toMatch(/final +unknown/);
});

test.each(['cluster', 'registers'] as const)('the view %s cuts no value while it has empty rows', (view) => {
  const name = 'a name that is far longer than the column in which it stands';
  const drawn = viewFrame(view, after(emptyModel, ...bothSystems(), ...copies({ T1: 1 }, name)));
  expect(drawn).not.toContain('…');
  expect(drawn).toContain('100)');
});
