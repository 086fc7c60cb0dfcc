import { expect, test } from '@jest/globals';
import { after, freshBank } from '../../test/bank.js';
import { textOf } from '../layout/line.js';
import { titleOf } from '../layout/pane.js';
import type { Model } from '../model/model.js';
import { ledgerView } from './ledger.js';
import { freshView, type ViewState } from './view.js';

const size = { columns: 100, rows: 12 };

/** A bank of 100,000 accounts, of which S1 has sent one page. */
function withPage(first: number): Model {
  const balances = Array.from({ length: 10_000 }, (_, i) => {
    return { account: `c${first + i}`, home: 'S2', committed: 5n, spendable: 5n, pending: 0 };
  });
  return after(freshBank(), {
    type: 'balances',
    balances: { server: 'S1', height: 9, balances, total: 100_000, after: first },
  });
}

function draw(model: Model, state: ViewState): string {
  const { title, about, note, lines } = ledgerView.draw({ model, commands: [] }, state, size);
  return [`${textOf(titleOf(title, about))} ${note}`, ...lines.map(textOf)].join('\n');
}

test('of many accounts only the page with the cursor is fetched, and a filter finds any by its whole name', () => {
  const last = ledgerView.move(withPage(0), freshView, 'last', size);
  expect(ledgerView.want(withPage(0), last, size)).toEqual({ type: 'balances', after: 90_000 });
  expect(draw(withPage(90_000), last)).toContain('>c99999');
  expect(ledgerView.want(withPage(0), { ...freshView, filter: 'c54321' }, size)).toEqual({
    type: 'balances',
    named: 'c54321',
  });
});

test('the statement of the selected account is shown newest first, with its memos escaped', () => {
  const state = { ...freshView, cursor: 7, isOpen: true };
  expect(ledgerView.want(withPage(0), state, size)).toEqual({ type: 'statement', account: 'c7', home: 'S2' });
  const movements = [
    { number: 1, height: 2, id: 'gift', other: 'S1', amount: 8n, balance: 8n, memo: '\u001b[2J' },
    { number: 2, height: 3, id: 'rent', other: 'S3', amount: -3n, balance: 5n },
  ];
  const screen = draw(after(withPage(0), { type: 'statement', account: 'c7', movements, problem: '' }), state);
  expect(screen).toMatch(/Statement of c7[^]*rent +S3 +-3 +5[^]*gift +S1 +\+8 +8/);
  expect(screen).not.toContain('\u001b');
});

test('a statement shows the times of its movements, and its warning', () => {
  const time = Date.UTC(2026, 4, 31, 18);
  const movements = [{ number: 1, height: 2, time, id: 'gift', other: 'S1', amount: 8n, balance: 8n }];
  const news = { type: 'statement', account: 'c7', movements, problem: '', warning: 'may be incomplete' } as const;
  const screen = draw(after(withPage(0), news), { ...freshView, cursor: 7, isOpen: true });
  expect(screen).toMatch(/may be incomplete[^]*2026-05-31 18:00:00 +2 +gift/);
});
