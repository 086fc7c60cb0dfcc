import { expect, test } from '@jest/globals';
import { LoneHome, transfer } from '../test/lone-home.js';
import type { Movement, StatementCommand, StatementPage } from './protocol.js';

const accounts = ['S1', 'S2', 'S3'].map((id) => ({ id, home: id, initial: 100_000n }));

function credit(home: LoneHome, count: number): void {
  home.block(
    'S2',
    Array.from({ length: count }, (_, i) => transfer(`t${i + 1}`, '1 to S1', 'S2')),
  );
}

function read(home: LoneHome, page: Partial<StatementCommand> = {}): readonly Movement[] {
  return readPage(home, page).movements;
}

/** Asks no majority. */
function readPage(home: LoneHome, page: Partial<StatementCommand>): StatementPage {
  home.ask({ type: 'statement', account: 'S1', after: 0, limit: 1000, isLaterPage: true, ...page });
  home.wait(50);
  if (home.last?.type !== 'statement') throw new Error(`no statement: ${JSON.stringify(home.last)}`);
  return home.last;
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
  home.ask({ type: 'statement', account: 'S1', after: 0, limit: 1, isLaterPage: true });
  home.wait(0);
  expect(home.record('movement/cursor')).toMatchObject({ height: 0, entries: 8192 });
  home.restart();
  expect(read(home, { last: 1 })).toMatchObject([{ number: 9000, id: 't9000', balance: 109_000n }]);
});

test('a server that skipped blocks says so, and does not show a statement without them', () => {
  const home = new LoneHome();
  credit(home, 1);
  home.snapshot('S2', 9, { S1: 109n, S2: 91n, S3: 100n }, { S2: 9 });
  home.ask({ type: 'statement', account: 'S1', after: 0, limit: 10, isLaterPage: true });
  expect(home.wait(50)).toEqual([expect.stringMatching(/^1: not_ready: S1 caught up by a snapshot .* blocks 2 to 9/)]);
});

/** Indexes two blocks. Then the page from before the second one returns, as LevelDB could make it. */
function homeWithLostMovements(secondBlock: (home: LoneHome) => void): LoneHome {
  const home = new LoneHome({ accounts });
  credit(home, 20);
  read(home);
  const oldPage = home.record('movement/of/S1');
  secondBlock(home);
  read(home);
  home.damage('movement/of/S1', oldPage);
  home.restart();
  return home;
}

test('an index that disagrees with the balance is built again before a statement is answered', () => {
  const home = homeWithLostMovements((it) => it.block('S2', [transfer('lost', '5 to S1', 'S2')]));
  expect(read(home, { last: 2 })).toMatchObject([{ id: 't20' }, { number: 21, id: 'lost', balance: 100_025n }]);
  expect(home.record('movement/disagreed')).toMatchObject({ height: 2 });
});

test('such an index is also built again when it gets a movement, without any request', () => {
  const home = homeWithLostMovements((it) => it.block('S2', [transfer('lost', '5 to S1', 'S2')]));
  home.block('S2', [transfer('later', '1 to S1', 'S2')]);
  home.wait(1000);
  expect(home.record('movement/of/S1')).toMatchObject({ count: 22, balance: 100_026n });
});

test.each(['is missing', 'is behind'])(
  'an index is built again if the copy of its cursor %s, so lost movements that add up to 0 return too',
  (copy) => {
    const home = homeWithLostMovements((it) => {
      it.transfer('out', '5 to S2');
      it.block('S2', [transfer('back', '5 to S1', 'S2')], [transfer('out', '5 to S2')]);
    });
    home.damage('movement/cursor-copy', copy === 'is missing' ? undefined : { kind: 'indexed', height: 1, entries: 0 });
    home.restart();
    expect(read(home, { last: 2 }).map(({ id }) => id)).toEqual(['out', 'back']);
    expect(home.record('movement/disagreed')).toBeUndefined();
  },
);

test('a sound index is kept across a restart', () => {
  const home = new LoneHome({ accounts });
  credit(home, 20);
  read(home);
  const page = home.record('movement/of/S1');
  home.restart();
  read(home);
  expect(home.record('movement/of/S1')).toBe(page);
});

test('a server stops if its balance disagrees with an index that it has just built from the blocks', () => {
  const home = new LoneHome();
  credit(home, 1);
  for (const key of home.keys('state/balances/')) home.damage(key, undefined);
  home.restart();
  expect(() => read(home)).toThrow('the balance of S1 follows from the stored blocks');
});

test('a statement is answered although a block arrives between any two steps of the index', () => {
  const home = new LoneHome({ accounts });
  credit(home, 1);
  home.ask({ type: 'statement', account: 'S1', after: 0, limit: 10, isLaterPage: true });
  for (let i = 0; i < 3; i++) {
    home.block('S2', [transfer(`more-${i}`, '1 to S1', 'S2')]);
    home.wait(i === 0 ? 0 : 1);
  }
  expect(home.last?.type).toBe('statement');
});

/** Pays S1 one unit in each block. */
function homeWithBlocksAt(...times: (number | undefined)[]): LoneHome {
  const home = new LoneHome({ accounts });
  for (const [i, time] of times.entries()) home.block('S2', [transfer(`t${i + 1}`, '1 to S1', 'S2')], [], time);
  return home;
}

test('a period includes its start and not its end, across the pages of the index', () => {
  const times = Array.from({ length: 50 }, (_, i) => 1000 + 10 * Math.floor(i / 3));
  const home = homeWithBlocksAt(...times);
  for (const since of [0, 1000, 1001, 1050, 1160, 1161]) {
    for (const until of [since, since + 1, since + 10, since + 110, 9999]) {
      const page = readPage(home, { since, until });
      expect(page.movements.map(({ time }) => time)).toEqual(times.filter((time) => time >= since && time < until));
      expect(page.openingBalance).toBe(100_000n + BigInt(times.filter((time) => time < since).length));
    }
  }
});

test('last, after and limit select within the period', () => {
  const home = homeWithBlocksAt(10, 20, 30, 40, 50);
  const period = { since: 20, until: 50 };
  expect(readPage(home, { ...period, last: 2 })).toMatchObject({
    movements: [{ id: 't3' }, { id: 't4' }],
    more: false,
  });
  expect(readPage(home, { ...period, limit: 1 })).toMatchObject({ movements: [{ id: 't2' }], more: true });
  expect(readPage(home, { ...period, after: 9 })).toMatchObject({ movements: [], openingBalance: 100_004n });
});

test('a period reads few pages of a long statement', () => {
  const home = new LoneHome({ accounts });
  credit(home, 8000);
  home.block('S2', [transfer('may', '1 to S1', 'S2')], [], 500);
  read(home, { last: 1 });
  const before = home.reads;
  expect(read(home, { since: 500, until: 600 })).toMatchObject([{ id: 'may' }]);
  expect(home.reads - before).toBeLessThan(100); // of 500 pages
});

test('movements without a time are the earliest, and are reported only if a bound may fall among them', () => {
  expect(readPage(homeWithBlocksAt(undefined), { since: 999 }).undated).toBe(1);
  const home = homeWithBlocksAt(undefined, undefined);
  home.block('S2', [transfer('others', '1 to S3', 'S2')], [], 100);
  home.block('S2', [transfer('dated', '1 to S1', 'S2')], [], 200);
  expect(readPage(home, { since: 100 })).toMatchObject({ movements: [{ id: 'dated' }], undated: 2 });
  home.restart();
  expect(readPage(home, { since: 101 })).toMatchObject({ openingBalance: 100_002n, undated: 0 });
  expect(readPage(home, { until: 100 })).toMatchObject({ movements: [{ id: 't1' }, { id: 't2' }], undated: 2 });
  expect(readPage(home, { until: 101 }).undated).toBe(0);
  expect(readPage(home, {}).undated).toBe(0);
});

test('a statement lists the oldest 1,000 payments that no block holds, and sums up all of them', () => {
  const home = new LoneHome({ accounts });
  for (let i = 1; i <= 1_002; i++) home.transfer(`p${i}`, '2 to S3');
  home.block('S2', [], [transfer('p1', '2 to S3')]);
  home.restart();
  home.ask({ type: 'statement', account: 'S1', after: 0, limit: 10, waitMs: 0 });
  home.wait(100);
  const { movements, uncommitted } = home.last as StatementPage;
  expect(movements.map(({ id }) => id)).toEqual(['p1']);
  expect(uncommitted).toMatchObject({ amount: 2_002n, executedAfter: undefined });
  expect(uncommitted!.transfers.map(({ id }) => id)).toEqual(Array.from({ length: 1_000 }, (_, i) => `p${i + 2}`));
});

/** Commits a payment of S1 in a block with this time, if the home's clock is not behind it. */
function commitAt(home: LoneHome, time: number): void {
  home.link('S2');
  home.transfer(`at ${time}`, '1 to S2', { durability: 'committed' });
  home.promiseWith('S2', { time });
  home.accept('S2');
}

function readFirstPage(home: LoneHome, until: number): StatementPage {
  return readPage(home, { until, isLaterPage: false, waitMs: 0 });
}

test('a period is final only with a block at or after its end, whatever the clock says', () => {
  const home = new LoneHome({ wallClock: () => 9_000 });
  commitAt(home, 100);
  expect([100, 101].map((until) => readFirstPage(home, until).final)).toEqual([true, false]);
});

test('a statement says which block came before the oldest payment that no block holds', () => {
  const home = new LoneHome({ wallClock: () => 9_000 });
  commitAt(home, 100);
  home.transfer('early', '1 to S2', { durability: 'committed' });
  home.promiseWith('S2', { time: 200 });
  home.transfer('late', '1 to S2');
  home.accept('S2');
  const { chainTime, uncommitted } = readFirstPage(home, 150);
  expect([chainTime, uncommitted]).toMatchObject([200, { transfers: [{ id: 'late' }], executedAfter: 100 }]);
});
