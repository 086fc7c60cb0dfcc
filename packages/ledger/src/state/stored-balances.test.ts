import { expect, test } from '@jest/globals';
import { LoneHome, transfer } from '../../test/lone-home.js';

test.each([1, 7, 30])('a start after every %i blocks finds the balances of the last block, folded or not', (every) => {
  const home = new LoneHome({ servers: 4 });
  home.block('S4', [transfer('once', '9 to S1', 'S4')]); // no later block names these two
  home.restart();
  for (let paid = 1; paid <= 100; paid++) {
    home.block('S2', [transfer(`t${paid}`, '1 to S3', 'S2')]);
    if (paid % every === 0) home.restart();
    expect(['S1', 'S2', 'S3', 'S4'].map((id) => Number(home.spendable(id)))).toEqual([109, 100 - paid, 100 + paid, 91]);
    expect(home.keys('state/balances/').length).toBeLessThanOrEqual(32);
  }
  expect(home.keys('state/account/')).toHaveLength(4);
});

test('a block stores one record of balances, with each account that it names once', () => {
  const home = new LoneHome();
  home.block('S2', [transfer('a', '1 to S3', 'S2'), transfer('b', '2 to S1', 'S2'), transfer('c', '4 to S3', 'S2')]);
  const balances = Object.entries({ S2: 93n, S3: 105n, S1: 102n }).map(([account, balance]) => ({ account, balance }));
  expect(home.keys('state/balances/').map((key) => home.record(key))).toEqual([{ kind: 'balances', balances }]);
  expect(home.keys('state/account/')).toEqual([]);
});
