import { expect, test } from '@jest/globals';
import { textOf } from '../../layout/line.js';
import { after, five, freshBank, playing, report } from '../../../test/bank.js';
import { rows } from '../../../test/commands.js';
import { nodeReport, tokenCluster } from '../../../test/tokens.js';
import type { Model } from '../../model/model.js';
import { explanation, nextStep } from './next-step.js';

const step = (model: Model): string => textOf(nextStep(model, rows)).replace('Next  ', '');
const without = (model: Model, ...down: string[]): Model =>
  after(model, ...down.map((server) => ({ type: 'reach', server, reach: 'down', reason: 'killed' }) as const));

test('of two kinds of servers each is counted by itself', () => {
  const nodes = ['R1', 'R2', 'R3'];
  const servers = [...five, ...nodes].map((id) => ({ id, address: `${id}:1` }));
  const both = after(freshBank(), { type: 'cluster', cluster: 'both', servers }, ...nodes.map((id) => nodeReport(id)));
  expect(explanation(both).map((text) => text.split('.')[0])).toEqual([
    'This is a bank on 5 servers',
    'These are registers on 3 nodes',
  ]);
});

test('while a majority is left the others go on; without one it says what waits', () => {
  expect(step(without(freshBank(), 'S3'))).toMatch(/^S3 is down; the others continue\. /);
  expect(step(without(freshBank(), 'S3', 'S4', 'S5'))).toMatch(
    /^S3, S4, S5 are down, no majority is left: transfers without funds wait\. : RestartServer S3 restarts it/,
  );
});

test('servers without links make no majority, and none of them is blamed for the others', () => {
  const cut = after(freshBank(), ...['S4', 'S5'].map((id) => report(id, { status: { connected: [] } })));
  expect(step(cut)).toMatch(/^S4, S5 have no links\. : Connect <server>/);
  expect(step(without(cut, 'S1'))).toMatch(/^S1 is down, no majority is left/);
});

test('who has no link is to be joined again, unless the set leaves it out', () => {
  const cutOff = (set: readonly string[]): Model => {
    const begins = { type: 'set-began', set: '1', live: set, total: 0 } as const;
    const plan = { type: 'plan', source: 'test.csv', sets: 2, begun: 1 } as const;
    return after(
      freshBank(),
      begins,
      { type: 'set-ended', stopped: '' },
      plan,
      report('S5', { status: { connected: [] } }),
    );
  };
  expect(step(cutOff(five))).toBe('S5 has no link. : Connect S5 reconnects it');
  expect(step(cutOff(['S1', 'S2', 'S3']))).toMatch(/^5 Enter plays set 2 of 2/);
});

test('a set that is played says for whom it may wait, and one that stopped, why', () => {
  expect(step(without(playing(), 'S2'))).toMatch(
    /^the set may have to wait for S2, which is down\. : RestartServer S2/,
  );
  const plan = { type: 'plan', source: 'test.csv', sets: 2, begun: 0 } as const;
  const stopped = after(playing(), { type: 'set-ended', stopped: 'set 1 stopped: S2 cannot be reached' }, plan);
  expect(step(stopped)).toBe('5 Enter resumes the set: set 1 stopped: S2 cannot be reached');
  expect(step(without(stopped, 'S2'))).toBe('set 1 stopped: S2 cannot be reached. : RestartServer S2 restarts it');
});

test('a token waits when its own replicas lack a majority, even if all nodes have one', () => {
  expect(step(without(tokenCluster(), 'S3'))).toMatch(/^S3 is down, no majority is left: token t10 waits\./);
});

test('pending transfers are pointed out only while the servers hold some', () => {
  const row = { id: '1-1', transfer: 'S1 → S2: 500', fate: 'pending', reason: 'insufficient funds' } as const;
  const done = after(playing(), { type: 'decided', row }, { type: 'set-ended', stopped: '' });
  expect(step(after(done, report('S1', { status: { pending: 1 } })))).toContain('g shows pending transfers');
  expect(step(after(done, report('S1')))).toContain('l shows the balances');
});

test('a lost majority is named although no server is down', () => {
  const cut = after(freshBank(), ...['S3', 'S4', 'S5'].map((id) => report(id, { status: { connected: [] } })));
  expect(step(cut)).toMatch(/^no majority\. S3, S4, S5 have no links/);
});
