import { expect, test } from '@jest/globals';
import { LoneHome, transfer } from '../test/lone-home.js';
import type { Movement, StatementCommand } from './protocol.js';

const accounts = ['S1', 'S2', 'S3'].map((id) => ({ id, home: id, initial: 100_000n }));

function credit(home: LoneHome, count: number): void {
  home.block(
    'S2',
    Array.from({ length: count }, (_, i) => transfer(`t${i + 1}`, '1 to S1', 'S2')),
  );
}

function read(home: LoneHome, page: Partial<StatementCommand> = {}): readonly Movement[] {
  home.ask({ type: 'statement', account: 'S1', after: 0, limit: 1000, ...page });
  home.wait(50);
  if (home.last?.type !== 'statement') throw new Error(`no statement: ${JSON.stringify(home.last)}`);
  return home.last.movements;
}

test('a statement has the committed movements in block order, with the balance after each', () => {
  const home = new LoneHome();
  home.transfer('a', '30 to S3');
  home.transfer('b', '1 to S3');
  home.block('S2', [{ ...transfer('t', '5 to S1', 'S2'), memo: 'rent' }], [transfer('a', '30 to S3')]);
  expect(read(home)).toEqual([
    { number: 1, height: 1, id: 'a', other: 'S3', amount: -30n, balance: 70n },
    { number: 2, height: 1, id: 't', other: 'S2', amount: 5n, balance: 75n, memo: 'rent' },
  ]);
});

test('any range of a statement can be read, across the pages of the index', () => {
  const home = new LoneHome({ accounts });
  credit(home, 48);
  for (const after of [0, 15, 16, 17, 47, 48, 49, 100]) {
    const numbers = Array.from({ length: Math.max(0, Math.min(20, 48 - after)) }, (_, i) => after + i + 1);
    expect(read(home, { after, limit: 20 }).map(({ number }) => number)).toEqual(numbers);
  }
  expect(read(home, { last: 2 }).map(({ id }) => id)).toEqual(['t47', 't48']);
});

test('the index is begun by the first request, and goes on after a crash in the middle of a block', () => {
  const home = new LoneHome({ accounts });
  credit(home, 9000);
  home.wait(1000);
  expect(home.keys('movement/')).toEqual([]);
  home.ask({ type: 'statement', account: 'S1', after: 0, limit: 1 });
  home.wait(0);
  expect(home.record('movement/cursor')).toMatchObject({ height: 0, entries: 8192 });
  home.restart();
  expect(read(home, { last: 1 })).toMatchObject([{ number: 9000, id: 't9000', balance: 109_000n }]);
});

test('a server that skipped blocks says so, and does not show a statement without them', () => {
  const home = new LoneHome();
  credit(home, 1);
  home.snapshot('S2', 9, { S1: 109n, S2: 91n, S3: 100n }, { S2: 9 });
  home.ask({ type: 'statement', account: 'S1', after: 0, limit: 10 });
  expect(home.wait(50)).toEqual([expect.stringMatching(/^1: not_ready: S1 caught up by a snapshot .* blocks 2 to 9/)]);
});
