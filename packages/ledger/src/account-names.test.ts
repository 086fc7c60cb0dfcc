import { describe, expect, test } from '@jest/globals';
import { LoneHome } from '../test/lone-home.js';
import { whyNoNewName } from './account-names.js';
import { openingOf } from './transfer.js';

const composed = 'caf\u00e9';
const decomposed = 'cafe\u0301';
const persian = 'کتاب\u200cها';

function open(home: LoneHome, id: string): string[] {
  return home.ask({ type: 'open', accounts: [{ id, home: 'S1' }] });
}

function pay(home: LoneHome, to: string): string[] {
  const transfer = { id: 't', from: 'S1', to, amount: 5n };
  return home.ask({ type: 'transfer', transfer, short: 'queue', durability: 'local', gather: undefined });
}

/** A block with these openings, as a server of any release may have logged them. */
function commitOpenings(home: LoneHome, ...names: string[]): string[] {
  return home.block(
    'S2',
    names.map((id) => openingOf({ id, home: 'S1' })),
  );
}

function receiverOfPayment(home: LoneHome): string | undefined {
  home.ask({ type: 'lookup', account: 'S1', id: 't' });
  return home.last?.type === 'found' ? home.last.transfer?.to : undefined;
}

test.each([
  ['Persian with a non-joiner', persian],
  ['Sinhala with a joiner', 'ශ්\u200dරී'],
  ['Hindi with a non-joiner', 'क्\u200cष'],
  ['Bengali with a joiner before the virama', 'র\u200d্যাব'],
  ['an ideograph with its variation selector', '葛\u{e0100}城'],
  ['an emoji with its variation selector', 'shop ❤\ufe0f'],
  ['64 decomposed Hangul syllables', '한'.normalize('NFD').repeat(64)],
])('a new account may be named with %s', (_, name) => {
  expect(whyNoNewName(name)).toBeUndefined();
});

test.each([
  ['\u3164', '3164'],
  ['\u115f\u1160', '115F'],
  ['\uffa0', 'FFA0'],
  ['shop\u3164', '3164'],
  ['sh\u034fop', '034F'],
  ['shop\ufe0f', 'FE0F'],
  ['shop1\ufe0f', 'FE0F'],
  ['shop\u{e0100}', 'E0100'],
  ['shop\u2800', '2800'],
  ['sh\u200cop', '200C'],
  ['sh\u200dop', '200D'],
  ['\u200cکتاب', '200C'],
  ['کتاب\u200c', '200C'],
  ['کتاب\u200c\u200cها', '200C'],
])('the name %j is refused for its invisible U+%s', (name, code) => {
  expect(open(new LoneHome(), name)).toEqual([expect.stringContaining(`invisible character U+${code}`)]);
});

describe('a name with two Unicode forms', () => {
  test('is logged once, as it was given, and both openings are answered with that account', () => {
    const home = new LoneHome();
    expect(open(home, decomposed)).toEqual(['write entry 1 open', 'round 1']);
    expect(open(home, composed)).toEqual([]);
    home.promise('S2');
    expect(home.accept('S2')).toEqual(expect.arrayContaining(['1: opened', '2: opened']));
    home.ask({ type: 'balance-map' });
    expect(home.last).toMatchObject({ map: { balances: { length: 4 } } });
    expect(home.spendable(decomposed)).toBe(0n);
    expect(open(home, composed)).toEqual(['5: opened']);
    expect(home.last).toEqual({ type: 'opened', accounts: [{ id: decomposed, home: 'S1' }] });
  });

  test.each([
    [composed, decomposed],
    [decomposed, composed],
  ])('opens one account if two logs meet in a block, with %j in the first', (first, second) => {
    const home = new LoneHome();
    open(home, first);
    home.promise('S2', openingOf({ id: second, home: 'S2' }));
    home.accept('S2');
    home.ask({ type: 'balance-map' });
    expect(home.last).toMatchObject({ map: { balances: { length: 4 } } });
    expect(home.spendable(first)).toBe(0n);
  });

  test('opens no second account if a log has it after a block has opened the other form', () => {
    const home = new LoneHome();
    commitOpenings(home, decomposed);
    home.wait(1200);
    home.transfer('short', '150 to S2');
    home.promise('S3', openingOf({ id: composed, home: 'S3' }));
    expect(home.accept('S3').join()).toContain('block 2');
    home.ask({ type: 'balance-map' });
    expect(home.last).toMatchObject({ map: { balances: { length: 4 } } });
  });

  test.each([
    ['is read in NFC, whichever form was opened', decomposed, composed, 'balance'],
    [
      'is not read in another form than NFC or its own, because rights are checked for the written one',
      composed,
      decomposed,
      'error',
    ],
  ])('%s', (_, opened, asked, answer) => {
    const home = new LoneHome();
    commitOpenings(home, opened);
    home.wait(1200);
    home.ask({ type: 'balance', account: asked });
    home.promise('S2');
    expect(home.last?.type).toBe(answer);
  });

  test('is not opened again if an earlier release opened the other form, also after a restart', () => {
    const home = new LoneHome();
    commitOpenings(home, decomposed);
    home.restart();
    expect(open(home, composed)).toEqual(['1: opened']);
    expect(home.last).toEqual({ type: 'opened', accounts: [{ id: decomposed, home: 'S1' }] });
  });

  test('is paid in the other form, once a round has shown that no account has exactly that form', () => {
    const home = new LoneHome();
    commitOpenings(home, composed);
    home.wait(1200);
    expect(pay(home, decomposed)).toEqual([expect.stringMatching(/^round/)]);
    expect(home.promise('S2')).toContain('1: local 1');
    expect(receiverOfPayment(home)).toBe(composed);
  });

  test('names two accounts if blocks have opened both, and a server that lacks the second block pays the right one', () => {
    const home = new LoneHome();
    commitOpenings(home, composed);
    pay(home, decomposed);
    expect(commitOpenings(home, decomposed)).toContain('1: local 1');
    expect(receiverOfPayment(home)).toBe(decomposed);
  });
});

test.each(['\u3164', persian])('a server that lacks the block which opened %j waits for it, and pays', (name) => {
  const home = new LoneHome();
  expect(pay(home, name)).toEqual(['round 1']);
  expect(commitOpenings(home, name)).toContain('1: local 1');
  expect(open(home, name)).toEqual(['2: opened']);
});
