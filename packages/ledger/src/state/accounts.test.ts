import { describe, expect, test } from '@jest/globals';
import { makeBlock, type Entry } from '@synod/paxos';
import { Accounts } from './accounts.js';
import type { LedgerBlock } from '../protocol.js';
import { transfer } from '../../test/lone-home.js';
import { openingOf, transferCodec, type Transfer } from '../transfer.js';

const accounts = (): Accounts =>
  new Accounts(['S10', 'S2', 'S1'].map((id) => ({ id, home: id, initial: BigInt(id.slice(1)) * 10n })));

function block(...entries: Entry<Transfer>[]): LedgerBlock {
  return makeBlock({ height: 1, previous: '', ballot: { round: 1, server: 'S1' }, entries }, transferCodec);
}

describe('Accounts', () => {
  test('start with their initial balances, in natural order', () => {
    expect([...accounts().all()].map(({ id }) => id)).toEqual(['S1', 'S2', 'S10']);
    expect(accounts().total).toBe(130n);
    expect(accounts().committed('S2')).toBe(20n);
  });

  test('adopt a snapshot that holds an own opening whose spelling has lost to another', () => {
    const own = accounts();
    own.open({ id: 'Ñ', home: 'S2' });
    const lost = { owner: 'S1', sequence: 1, value: openingOf({ id: 'Ñ'.normalize('NFD'), home: 'S1' }) };
    expect(own.adopt(own.balances(), [lost])).toEqual([]);
  });

  test('cover what is spendable: committed less what left in transfers no block holds', () => {
    const own = accounts();
    own.reserve(transfer('a', '15 to S1', 'S2'));
    expect([own.committed('S2'), own.spendable('S2')]).toEqual([20n, 5n]);
    expect(own.covers(transfer('b', '5 to S1', 'S2'))).toBe(true);
    expect(own.covers(transfer('b', '6 to S1', 'S2'))).toBe(false);
  });

  test('a block moves the money, and takes the own transfers out of the reserve', () => {
    const own = accounts();
    const spent = transfer('a', '15 to S1', 'S2');
    own.reserve(spent);
    const changed = own.apply(block({ owner: 'S2', sequence: 1, value: spent }), 'S2');
    expect(changed).toEqual([
      { account: 'S2', balance: 5n },
      { account: 'S1', balance: 25n },
    ]);
    expect([own.committed('S2'), own.spendable('S2'), own.spendable('S1')]).toEqual([5n, 5n, 25n]);
    expect(own.committed('S1') + own.committed('S2') + own.committed('S10')).toBe(own.total);
  });

  test.each([
    ['21 to S1', 'S2', 'S2', 'block 1 overdraws S2 by 1'],
    ['1 to S9', 'S2', 'S2', 'block 1 pays an unknown account'],
    ['1 to S1', 'S2', 'S10', "block 1 lets S10 spend S2's money"],
  ])('a block with %s of %s by %s is an invariant broken', (what, from, owner, message) => {
    const entry = { owner, sequence: 1, value: transfer('a', what, from) };
    expect(() => accounts().apply(block(entry), 'S1')).toThrow(message);
  });

  test('balances of other accounts on disk are a configuration that differs', () => {
    const same = accounts();
    same.recover('S1', { committed: 5n });
    same.recover('S2', { committed: 25n });
    expect(() => same.recovered()).not.toThrow();
    same.recover('S2', { committed: 26n });
    expect(() => same.recovered()).toThrow(
      expect.objectContaining({
        code: 'config',
        message:
          'accounts: the balances on disk add up to 131, the configured ones to 130: this disk was written with different accounts',
      }),
    );
  });

  test.each([
    ['a balance', { committed: 0n }],
    ['a transfer in the log', { outgoing: 5n }],
    ['one that waits', {}],
  ])('%s of an account that is none here is told by its name', (_, what) => {
    const fewer = accounts();
    fewer.recover('S9', what);
    expect(() => fewer.recovered()).toThrow(
      expect.objectContaining({
        code: 'config',
        message: 'accounts: S9 is on disk but not in the configuration: this disk was written with different accounts',
      }),
    );
  });
});
