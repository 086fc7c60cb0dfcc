import { expect, jest, test } from '@jest/globals';
import { Accounts } from './accounts.js';
import { LoneHome } from '../../test/lone-home.js';

test('who asks for the accounts of one home costs the balances of these, not of all', () => {
  const homes = { S1: 'S1', S2: 'S2', savings: 'S1', rent: 'S3' };
  const home = new LoneHome({ accounts: Object.entries(homes).map(([id, of]) => ({ id, home: of, initial: 100n })) });
  const looked = jest.spyOn(Accounts.prototype, 'committed');
  home.ask({ type: 'balance-map', home: 'S1' });
  expect(home.last).toMatchObject({ map: { balances: [{ account: 'S1' }, { account: 'savings' }] } });
  expect(looked.mock.calls).toEqual([['S1'], ['savings']]);
  home.ask({ type: 'balance-map' });
  expect(home.last).toMatchObject({ map: { balances: { length: 4 } } });
  looked.mockRestore();
});
