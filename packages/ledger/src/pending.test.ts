import { describe, expect, jest, test } from '@jest/globals';
import { Queues } from './state/ledger-state.js';
import { LoneHome, transfer } from '../test/lone-home.js';

/** S1 is short of what `a` and `b` need, in this order; the round that showed it is over. */
function waiting(options: ConstructorParameters<typeof LoneHome>[0] = {}): LoneHome {
  const home = new LoneHome(options);
  for (const peer of ['S2', 'S3']) home.link(peer);
  home.transfer('a', '150 to S3');
  home.promise('S2');
  home.promise('S3');
  home.transfer('b', '120 to S3');
  return home;
}

describe('the queue of an account', () => {
  test('a transfer behind a pending one joins at once, durable before it is answered', () => {
    const home = waiting({ queueRounds: 'on-request' });
    expect(home.transfer('c', '1 to S3')).toEqual(['write queue c', '3: pending']);
    expect(home.last).toMatchObject({ outcome: { reason: '2 pending before it' } });
  });

  test('who does not want to wait is refused by a round of its own, and overtakes nobody', () => {
    const home = waiting({ queueRounds: 'on-request' });
    expect(home.transfer('c', '1 to S3', { short: 'reject' })).toEqual(['round 2']);
    home.promise('S2');
    expect(home.promise('S3')).toEqual(['write outcome c rejected', '3: rejected']);
    const reason = '2 pending before it, which are paid first: S1 holds 100, 1 needed';
    expect(home.last).toMatchObject({ outcome: { reason } });
  });

  test('a received block executes the covered heads, first in first out, in its own write', () => {
    const home = waiting({ queueRounds: 'on-request' });
    expect(home.block('S2', [transfer('z', '100 to S1', 'S2')])).toEqual([
      'write block 1, S2=0, S1=200, -queue a, entry 1 a, outcome a consensus',
    ]);
    expect(home.spendable()).toBe(50n);
    expect(home.block('S3', [transfer('y', '70 to S1', 'S3')])).toEqual([
      'write block 2, S3=30, S1=270, -queue b, entry 2 b, outcome b consensus',
    ]);
  });

  test('a head that is not covered holds back those behind it that would be', () => {
    const home = waiting({ queueRounds: 'on-request' });
    expect(home.block('S2', [transfer('z', '30 to S1', 'S2')])).toEqual(['write block 1, S2=70, S1=130']);
    expect(home.spendable()).toBe(130n);
  });

  test('grows no longer when its home has as many as it may; accounts without one still get their rounds', () => {
    const accounts = ['S1', 'a', 'S2', 'S3'].map((id) => ({
      id,
      home: id === 'a' ? 'S1' : id,
      initial: id === 'S1' ? 0n : 9n,
    }));
    const home = new LoneHome({ accounts, pendingEntries: 2 });
    home.transfer('1', '5 to S2');
    expect(home.wait(5_000)).toContain('1: pending'); // nobody answers
    home.transfer('2', '5 to S2');
    const refused = 'resource_exhausted: S1 has too many pending transfers (limit 2); nothing was done';
    expect(home.transfer('3', '5 to S2')).toEqual([`3: ${refused}`]);
    expect(home.transfer('4', '9 to S2', { from: 'a' })[1]).toBe('4: local 1');
    home.transfer('5', '1 to S2', { from: 'a' });
    expect(home.wait(5_000)).toContain('5: pending');
  });

  test('grows no longer by those either that arrive while one before them waits for its round', () => {
    const home = new LoneHome({ pendingEntries: 2 });
    for (const peer of ['S2', 'S3']) home.link(peer);
    home.transfer('first', '150 to S2');
    for (const peer of ['S2', 'S3']) home.promise(peer);
    home.transfer('gate', '150 to S2', { short: 'reject' });
    for (let i = 0; i < 10; i++) home.transfer(`${i}`, '150 to S2');
    for (const peer of ['S2', 'S3']) home.promise(peer);
    expect(home.keys('state/queue/')).toHaveLength(1);
  });

  test('a transfer can be withdrawn, durably and for good; those behind it are paid in the same write', () => {
    const home = new LoneHome({ queueRounds: 'on-request' });
    const withdraw = (id: string): string[] => home.ask({ type: 'withdraw', account: 'S1', id });
    home.transfer('a', '150 to S2');
    expect(withdraw('a')).toEqual([expect.stringContaining('2: not_ready: transfer "a" of S1 is waiting for a round')]);
    home.wait(2999);
    home.transfer('b', '60 to S2');
    home.transfer('c', '130 to S2');
    home.transfer('d', '40 to S3');
    expect(withdraw('a')).toEqual([
      'write -queue a, outcome a rejected, -queue b, entry 1 b, outcome b consensus',
      '6: rejected',
    ]);
    expect(home.last).toMatchObject({ outcome: { reason: 'withdrawn' } });
    expect(withdraw('c')[0]).toBe('write -queue c, outcome c rejected, -queue d, entry 2 d, outcome d consensus');
    home.restart();
    expect([home.transfer('a', '150 to S2'), withdraw('a'), withdraw('b')]).toEqual([
      ['8: rejected'],
      ['9: rejected'],
      ['10: consensus 1'],
    ]);
    expect(home.keys('state/queue/')).toEqual([]);
  });

  test('is listed in pages, which skip nothing when transfers leave it meanwhile', () => {
    const home = new LoneHome({ queueRounds: 'on-request' });
    home.transfer('a', '150 to S2');
    home.wait(2999);
    for (const id of ['b', 'c', 'd']) home.transfer(id, '120 to S2');
    home.ask({ type: 'pending', account: 'S1', after: 0, limit: 2 });
    expect(home.last).toMatchObject({ transfers: [{ id: 'a' }, { id: 'b' }], next: 2 });
    for (const id of ['a', 'b']) home.ask({ type: 'withdraw', account: 'S1', id });
    home.ask({ type: 'pending', account: 'S1', after: 2, limit: 2 });
    expect(home.last).toMatchObject({ transfers: [{ id: 'c' }, { id: 'd' }], next: undefined });
    home.ask({ type: 'pending', account: 'S2', after: 0, limit: 2 });
    expect(home.last).toMatchObject({ error: { code: 'wrong_home' } });
  });

  test('a block looks at the queues of those that it credits, however many others wait', () => {
    const accounts = ['S1', 'S2', 'S3', 'a', 'b', 'c', 'd'].map((id) => ({
      id,
      home: id.startsWith('S') ? id : 'S1',
      initial: id.startsWith('S') ? 100n : 0n,
    }));
    const home = new LoneHome({ accounts, queueRounds: 'on-request' });
    for (const from of ['a', 'b', 'c', 'd']) home.transfer(`of ${from}`, '5 to S3', { from });
    for (const peer of ['S2', 'S3', 'S2', 'S3']) home.promise(peer);
    expect(home.keys('state/queue/')).toHaveLength(4);
    const looked = jest.spyOn(Queues.prototype, 'first');
    expect(home.block('S2', [transfer('z', '5 to c', 'S2'), transfer('y', '4 to b', 'S2')])).toEqual([
      'write block 1, S2=91, c=5, b=4, -queue of c, entry 1 of c, outcome of c consensus',
    ]);
    expect(looked.mock.calls).toEqual([['b'], ['c'], ['c']]); // once more: whether the next one is covered, too
    looked.mockRestore();
  });

  test('its order outlives a restart', () => {
    const home = waiting({ queueRounds: 'on-request' });
    home.restart();
    home.transfer('c', '1 to S3');
    home.restart();
    expect(home.ask({ type: 'log' })).toEqual(['4: log']);
    expect(home.last).toMatchObject({ log: { pending: [{ id: 'a' }, { id: 'b' }, { id: 'c' }] } });
  });
});

describe('rounds of the queue', () => {
  const rounds = (lines: readonly string[]): string[] => lines.filter((line) => line.startsWith('round'));

  test('a transfer that joins starts one', () => {
    const home = waiting();
    expect(rounds(home.wait(50))).toEqual(['round 2']);
  });

  test('the queue itself starts one, later and later, and the money it finds is spent at once', () => {
    const home = waiting();
    home.wait(50);
    home.promise('S2');
    home.promise('S3'); // the round of the joining transfer finds nothing
    expect(rounds(home.wait(1000))).toEqual(['round 3']);
    home.promise('S2', transfer('z', '50 to S1', 'S2'));
    home.promise('S3');
    expect(home.accept('S2')).toEqual(['write block 1, S2=50, S1=150, -queue a, entry 1 a, outcome a consensus']);
  });

  test('a peer that comes back starts one: that which makes a majority, and each after it', () => {
    const home = waiting();
    for (const peer of ['S2', 'S3']) home.link(peer, false);
    home.wait(100_000); // by now it tries only every 8 s or so
    expect(home.wait(100)).toEqual([]);
    expect(home.link('S2')).toEqual([]);
    expect(rounds(home.wait(1))).toHaveLength(1);
    home.wait(5000);
    expect(home.link('S3')).toEqual([]);
    expect(rounds(home.wait(1))).toHaveLength(1);
  });

  test('none is started on request only, unless requested', () => {
    const home = waiting({ queueRounds: 'on-request' });
    home.link('S2', false);
    expect([...home.link('S2'), ...home.wait(120_000)]).toEqual([]);
    expect(home.ask({ type: 'attempt-queue', account: 'S1', gather: undefined })).toEqual(['round 2']);
  });

  test('none follows when a block has emptied the queue', () => {
    const home = waiting();
    expect(rounds(home.wait(50))).toEqual(['round 2']);
    expect(home.block('S2', [transfer('z', '100 to S1', 'S2')])).toContainEqual(expect.stringContaining('-queue a'));
    expect(home.block('S3', [transfer('y', '70 to S1', 'S3')])).toEqual([
      'write block 2, S3=30, S1=270, -queue b, entry 2 b, outcome b consensus',
    ]);
    expect(home.wait(60_000)).toEqual([]);
  });
});

describe('attempt-queue', () => {
  const attempt = { type: 'attempt-queue', account: 'S1', gather: undefined } as const;

  test('ends with the heads that were executed, after a round shows that the next stays short', () => {
    const home = waiting({ queueRounds: 'on-request' });
    expect(home.ask(attempt)).toEqual(['round 2']);
    home.promise('S2', transfer('z', '100 to S1', 'S2'));
    home.promise('S3');
    // `a` takes the money; `b` is a new head, and attempted like a new transfer.
    expect(home.accept('S2')).toContainEqual('round 3');
    home.promise('S2');
    home.promise('S3');
    expect(home.accept('S2')).toEqual(['write block 2, -entry 1 a, S1=50, S3=250', '3: queue [a]']);
  });

  test('ends at once when nothing waits, and when the queue is empty', () => {
    const home = waiting({ queueRounds: 'on-request' });
    expect(home.ask({ ...attempt, gather: ['S1'] })).toEqual(['3: queue []']); // too few for a round
    home.ask(attempt);
    home.block('S2', [transfer('z', '100 to S1', 'S2')]);
    expect(home.block('S3', [transfer('y', '100 to S1', 'S3')]).at(-1)).toBe('4: queue [a, b]');
    expect(home.ask(attempt)).toEqual(['5: queue []']);
  });

  test.each([
    ['S/9', undefined, 'unknown_account: account: there is no account "S/9"'],
    ['S2', undefined, "wrong_home: S2's transfers are executed by S2, not by S1"],
    ['S1', ['S1', 'S9'], 'unknown_server: gather: there is no server "S9"'],
  ])('refuses %s gathered from %s', (account, gather, error) => {
    const home = waiting({ queueRounds: 'on-request' });
    expect(home.ask({ type: 'attempt-queue', account, gather })).toEqual([`3: ${error}`]);
  });
});
