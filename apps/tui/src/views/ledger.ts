import type { AccountBalance, BalanceMap } from '@synod/ledger';
import { accountsPerPage } from '../feed.js';
import { inverse, line, textOf, type Line, type Size } from '../layout/line.js';
import type { PaneContent } from '../layout/pane.js';
import { table, type Column } from '../layout/table.js';
import { count } from '../layout/text.js';
import { clamp, showWindow, windowAround } from '../layout/window.js';
import { latest } from '../model/latest.js';
import { ledgerServers, type Model } from '../model/model.js';
import type { BalancePage, ServerModel } from '../model/server-model.js';
import { showServer } from './server-sign.js';
import { drawStatement, lastScroll } from './statement.js';
import { matches, moveCursor, pointer, showFilter, type PaneView, type ViewState } from './view.js';

/** Every account as every server knows it. What differs from the longest chain is marked. */
export const ledgerView: PaneView = {
  id: 'ledger',
  title: 'Ledger',
  short: 'Ledger',
  needs: 'bank',

  draw({ model }, state, size: Size): PaneContent {
    const { rows, after, cursor, length, total, isLoaded } = listOf(model, state);
    if (state.isOpen && rows[cursor]) return drawStatement(model, rows[cursor], state.left, size);
    const window = windowAround(cursor, rows.length, size.rows - 2);
    const searched =
      state.filter !== '' && total > accountsPerPage ? ` in the first ${accountsPerPage}, or a whole name` : '';
    const about = `${count(total, 'account')} as each server knows them${showFilter(state)}${searched}`;
    const note = showWindow({ from: after + window.from, to: after + window.to }, length);
    const head = { title: 'Ledger', about, note };
    if (!isLoaded) return { ...head, lines: [line('  Loading balances …', 'quiet')] };
    if (rows.length === 0) return { ...head, lines: [line('  No matching accounts. Esc clears the filter.', 'quiet')] };
    // Columns that do not fit are dropped from the right. The arrow keys scroll to them.
    const all = ledgerServers(model);
    const servers = all.slice(clamp(state.left, 0, all.length - 1));
    const drawn = rows
      .slice(window.from, window.to)
      .map((row, i) => drawRow(row, window.from + i === cursor, model, servers));
    const lines = table(columnsFor(servers), drawn, size.columns);
    const body = [
      ...lines.map((one, i) => (i === cursor - window.from + 1 ? inverse(one) : one)),
      line(' [ ] on its home server, minus local log   ▼ less, ▲ more than committed', 'quiet'),
    ];
    return { ...head, lines: body };
  },

  move(model, state, motion, size) {
    if (state.isOpen) return { ...state, left: moveCursor(state.left, lastScroll(model, size) + 1, motion) };
    return { ...state, cursor: moveCursor(state.cursor ?? 0, listOf(model, state).length, motion) };
  },

  want(model, state) {
    const { rows, after, cursor, total } = listOf(model, state);
    const selected = state.isOpen ? rows[cursor] : undefined;
    if (selected) return { type: 'statement', account: selected.account, home: selected.home };
    if (after > 0) return { type: 'balances', after };
    return state.filter !== '' && total > accountsPerPage
      ? { type: 'balances', named: state.filter }
      : { type: 'balances' };
  },
};

function columnsFor(servers: readonly ServerModel[]): Column[] {
  return [
    { title: ' account', max: 24 },
    { title: 'home' },
    { title: 'committed', align: 'right' },
    { title: 'pending', align: 'right' },
    ...servers.map((server, i): Column => {
      return { title: textOf(showServer(server)), align: 'right', min: 6, priority: i + 1 };
    }),
  ];
}

/** `committed`: as the longest chain has it. */
function drawRow(
  { account, home, committed }: AccountBalance,
  isSelected: boolean,
  model: Model,
  servers: readonly ServerModel[],
): Line[] {
  const atHome = knownBy(
    model.servers.find(({ id }) => id === home),
    account,
  );
  const pending = atHome?.pending ?? 0;
  return [
    line(`${pointer(isSelected)}${account}`),
    line(home),
    line(String(committed)),
    pending > 0 ? line(String(pending), 'warn') : line('·', 'quiet'),
    ...servers.map((server) => drawCell(committed, knownBy(server, account)?.spendable, server.id === home)),
  ];
}

function drawCell(committed: bigint, known: bigint | undefined, isHome: boolean): Line {
  if (known === undefined) return line('?', 'quiet');
  const mark = known < committed ? '▼' : known > committed ? '▲' : '';
  return line(`${mark}${isHome ? `[${known}]` : known}`, mark === '' ? undefined : isHome ? 'accent' : 'warn');
}

/** The page of the list that holds the cursor. */
interface AccountList {
  readonly rows: readonly AccountBalance[];
  /** How many rows come before the page. */
  readonly after: number;
  /** An index of `rows`. */
  readonly cursor: number;
  /** The rows of all pages together. */
  readonly length: number;
  /** All accounts, whatever the filter. */
  readonly total: number;
  readonly isLoaded: boolean;
}

/** The accounts as the server with the longest chain knows them. A filter applies to the first page. */
function listOf({ servers }: Model, { cursor = 0, filter }: ViewState): AccountList {
  const pages = servers.flatMap(({ balances }) => balances ?? []);
  const total = Math.max(0, ...pages.map((page) => page.total ?? page.balances.length));
  const isPaged = filter === '' && pages.some((page) => page.total !== undefined);
  const position = clamp(cursor, 0, Math.max(0, total - 1));
  const after = isPaged ? position - (position % accountsPerPage) : 0;
  let tallest: BalancePage | undefined;
  for (const page of pages) {
    if ((page.after ?? 0) === after && (!tallest || page.height > tallest.height)) tallest = page;
  }
  const rows = filtered(tallest?.balances ?? [], filter);
  const length = isPaged ? total : rows.length;
  return {
    rows,
    after,
    cursor: clamp(position - after, 0, Math.max(0, rows.length - 1)),
    length,
    total,
    isLoaded: tallest !== undefined,
  };
}

const filtered = latest((accounts: readonly AccountBalance[], filter: string) => {
  return filter === '' ? accounts : accounts.filter(({ account, home }) => matches(filter, account, home));
});

/** A map may hold ten thousand accounts, and stays the same for many frames. */
const indices = new WeakMap<BalanceMap, ReadonlyMap<string, AccountBalance>>();

function knownBy(server: ServerModel | undefined, account: string): AccountBalance | undefined {
  const map = server?.balances;
  if (!map) return undefined;
  let index = indices.get(map);
  if (!index) {
    index = new Map(map.balances.map((balance) => [balance.account, balance]));
    indices.set(map, index);
  }
  return index.get(account);
}
