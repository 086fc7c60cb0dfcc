import { describe, expect, test } from '@jest/globals';
import { LoneHome, transfer } from '../test/lone-home.js';
import type { TransferCommand } from './protocol.js';
import type { Transfer } from './transfer.js';

const payment = transfer('pay', '60 to S2');
const fee = transfer('fee', '1 to S3');
const tip = transfer('tip', '2 to S3');
const conflict = expect.stringMatching(/^\d+: id_conflict: .* outside this very group$/);

function connected(options: ConstructorParameters<typeof LoneHome>[0] = {}): LoneHome {
  const home = new LoneHome(options);
  for (const peer of ['S2', 'S3']) home.link(peer);
  return home;
}

function group(home: LoneHome, [first, ...others]: readonly Transfer[], options: Partial<TransferCommand> = {}) {
  const defaults = { type: 'transfer', short: 'reject', durability: 'local', gather: undefined } as const;
  return home.ask({ ...defaults, transfer: first!, others, ...options });
}

/** Finishes the running round, whose block must not be empty. Returns the answers. */
function finishRound(home: LoneHome, ...logOfS2: Transfer[]): string[] {
  home.promise('S2', ...logOfS2);
  home.promise('S3');
  return home.accept('S2').filter((line) => /^\d/.test(line));
}

function lookUp(home: LoneHome, id: string) {
  home.ask({ type: 'lookup', account: 'S1', id });
  return home.last?.type === 'found' ? home.last.transfer : home.last;
}

/** S1 has 60 left, which covers the payment, but not the fee. The group waits for a round as call 2. */
function withShortGroup(): LoneHome {
  const home = connected();
  home.transfer('rent', '40 to S2');
  expect(group(home, [payment, fee])).toEqual(['round 1']);
  return home;
}

test('a covered group enters the log in one write, and its parts are found as ordinary transfers', () => {
  const home = connected();
  const write = 'write entry 1 pay, entry 2 fee, outcome pay local, outcome fee local';
  expect(group(home, [payment, fee])).toEqual([write, '1: local 1']);
  expect(home.last).toMatchObject({ outcome: { id: 'pay', reason: '' } });
  expect(lookUp(home, 'fee')).toMatchObject({ ...fee, status: 'local', sequence: 2, reason: '' });
  expect(home.spendable()).toBe(39n);
});

test.each([
  ['a group has one sender', [payment, transfer('fee', '1 to S3', 'S2')]],
  ['appears twice', [payment, { ...fee, id: 'pay' }]],
  ['amount', [payment, transfer('fee', '0 to S3')]],
  ['more than the total', [transfer('a', '200 to S2'), transfer('b', '101 to S2')]],
  ['1 to 100 transfers', Array.from({ length: 101 }, (_, i) => transfer(`t${i}`, '1 to S2'))],
])('an invalid group uses up no id: %s', (problem, parts) => {
  const home = connected();
  expect(group(home, parts)).toEqual([expect.stringMatching(`^1: invalid_argument: .*${problem}`)]);
  expect(group(home, [payment, fee]).at(-1)).toBe('2: local 1');
});

describe('a group whose sum is not covered', () => {
  test('is executed whole if the round brings the money', () => {
    const home = withShortGroup();
    expect(finishRound(home, transfer('gift', '1 to S1', 'S2'))).toEqual(['2: consensus 2']);
    expect(home.spendable()).toBe(0n);
  });

  test('is rejected whole otherwise, and its ids stay used up', () => {
    const home = withShortGroup();
    expect(finishRound(home)).toEqual(['2: rejected']);
    expect(home.last).toMatchObject({ outcome: { reason: 'insufficient funds: S1 holds 60, 61 needed' } });
    expect(home.transfer('fee', '1 to S3')).toEqual(['3: rejected']);
    expect(group(home, [payment, fee])).toEqual(['4: rejected']);
    expect(home.spendable()).toBe(60n);
  });

  test('holds the id of every part while it waits, and a repeat joins it', () => {
    const home = withShortGroup();
    expect(home.transfer('fee', '1 to S3')).toEqual([expect.stringMatching(/^3: not_ready/)]);
    expect(group(home, [tip, fee])).toEqual([conflict]);
    expect(group(home, [payment, fee])).toEqual([]);
    expect(finishRound(home, transfer('gift', '9 to S1', 'S2'))).toEqual(['2: consensus 2', '5: consensus 2']);
    expect(home.spendable()).toBe(8n);
  });
});

test('a group that asks to be queued is refused', () => {
  const answer = '1: invalid_argument: short: a group cannot be queued';
  expect(group(connected(), [payment, fee], { short: 'queue' })).toEqual([answer]);
});

test('a group behind a pending transfer is rejected, and never queued', () => {
  const home = connected();
  home.transfer('rent', '1 to S2');
  home.transfer('house', '200 to S2');
  finishRound(home);
  group(home, [payment, fee]);
  home.promise('S2');
  expect(home.promise('S3')).toEqual(['write outcome pay rejected, outcome fee rejected', '3: rejected']);
  expect(home.last).toMatchObject({ outcome: { reason: expect.stringContaining('which are paid first') } });
});

describe('after a restart, the ids of an executed group', () => {
  function restarted(): LoneHome {
    const home = connected();
    group(home, [payment, fee, tip]);
    home.restart();
    return home;
  }

  test('serve a whole repeat, and a transfer of one part', () => {
    const home = restarted();
    expect(group(home, [payment, fee, tip])).toEqual(['2: local 1']);
    expect(home.transfer('fee', '1 to S3')).toEqual(['3: local 2']);
    expect(home.last).toMatchObject({ outcome: { reason: '' } });
  });

  test.each([
    ['omits the last part', [payment, fee]],
    ['omits the first part', [fee, tip]],
    ['adds a part', [payment, fee, tip, transfer('more', '1 to S2')]],
    ['changes the order', [payment, tip, fee]],
    ['changes an amount', [payment, transfer('fee', '5 to S3'), tip]],
  ])('serve no repeat that %s', (_, parts) => {
    expect(group(restarted(), parts)).toEqual([conflict]);
  });
});

test('the ids of single transfers serve no group', () => {
  const home = connected();
  home.transfer('pay', '60 to S2');
  home.transfer('fee', '1 to S3');
  expect(group(home, [payment, fee])).toEqual([conflict]);
});

test('a group and its last part each get their own answer at the commit', () => {
  const home = connected();
  group(home, [payment, fee], { durability: 'committed' });
  home.transfer('fee', '1 to S3', { durability: 'committed' });
  expect(finishRound(home)).toEqual(['1: local 1 committed', '2: local 2 committed']);
});

test('a promise that would end inside a group holds all of it, also after a restart', () => {
  const home = connected({ limits: { gatherEntries: 70 } });
  const parts = Array.from({ length: 100 }, (_, i) => transfer(`t${i}`, '1 to S2'));
  group(home, parts);
  home.restart();
  home.deliver('S2', { type: 'prepare', ballot: { round: 9, server: 'S2' }, height: 1 });
  expect(home.sent.at(-1)).toMatchObject({ type: 'promise', log: { length: 100 }, more: false });
});
