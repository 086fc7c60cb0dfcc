import { showTransfer, type Transfer } from '@synod/ledger';
import { pendingReasons } from '@synod/ledger/internal/pending-reasons';
import { clean } from '../layout/clean.js';
import { line, type Line } from '../layout/line.js';
import type { PaneContent } from '../layout/pane.js';
import { table, type Column } from '../layout/table.js';
import { count } from '../layout/text.js';
import { showWindow, windowUpTo, type Window } from '../layout/window.js';
import { wrap } from '../layout/wrap.js';
import { latest } from '../model/latest.js';
import { ledgerServers, type Model } from '../model/model.js';
import { stateOf, type ServerModel } from '../model/server-model.js';
import { matches, moveTail, showFilter, type PaneView, type ViewState } from './view.js';

/** A transfer that is in a server's local log or queue, and in no block. */
interface LogRow {
  readonly server: string;
  /** Undefined: it is pending. */
  readonly sequence: number | undefined;
  readonly transfer: string;
  readonly id: string;
  readonly value: Transfer;
}

/** The local logs of all servers and what is pending, the newest last. */
export const logView: PaneView = {
  id: 'log',
  title: 'Log',
  short: 'Log',
  needs: 'bank',

  draw({ model }, state, size): PaneContent {
    const rows = rowsOf(model.servers, state);
    const reasons = reasonsIn(model);
    const reasonAt = (index: number): Line[] => reasonLines(reasons.get(rows[index]!.value) ?? '', size.columns);
    const selected = state.cursor ?? rows.length - 1;
    const height = size.rows - 1;
    const window = fitted(windowUpTo(selected, rows.length, height), selected, height, (i) => 1 + reasonAt(i).length);
    const pending = rows.filter(({ sequence }) => sequence === undefined).length;
    const about =
      `${state.server ?? 'all servers'}: ${count(rows.length - pending, 'transfer')} in local logs, ` +
      `${pending} pending${showFilter(state)}`;
    const head = { title: 'Log', about, note: showWindow(window, rows.length) };
    if (rows.length === 0) {
      const areAllKnown = ledgerServers(model).every(({ log, reach }) => log && reach === 'answers');
      const isEmpty = state.filter === '' && state.server === undefined && areAllKnown;
      return {
        ...head,
        lines: [line(isEmpty ? '  Empty: every transfer is in a block.' : '  Nothing to show.', 'quiet')],
      };
    }
    const shown = rows.slice(window.from, window.to);
    const [titles, ...lines] = table(columns, shown.map(drawRow), size.columns);
    return { ...head, lines: [titles!, ...lines.flatMap((one, i) => [one, ...reasonAt(window.from + i)])] };
  },

  move(model, state, motion) {
    return { ...state, cursor: moveTail(state.cursor, rowsOf(model.servers, state).length, motion) };
  },

  want: () => ({ type: 'logs' }),
};

const columns: readonly Column[] = [
  { title: ' server' },
  { title: 'number', align: 'right' },
  { title: 'state', min: 9 },
  { title: 'transfer', min: 18, max: 60 },
  { title: 'id', grows: true },
];

const reasonIndent = '     ';

/** The reason stands under its transfer, because a column would cut it off. */
function reasonLines(reason: string, width: number): Line[] {
  return wrap(clean(reason), width - reasonIndent.length).map((part) => line(reasonIndent + part));
}

/** Shrinks a window whose rows need more than `height` lines, and keeps the selected row in it. */
function fitted(window: Window, selected: number, height: number, heightOf: (index: number) => number): Window {
  let { from, to } = window;
  let needed = 0;
  for (let index = from; index < to; index++) needed += heightOf(index);
  while (needed > height && to - from > 1) {
    const dropped = to - 1 > selected ? --to : from++;
    needed -= heightOf(dropped);
  }
  return { from, to };
}

/** Why each pending transfer waits now. */
function reasonsIn(model: Model): Map<Transfer, string> {
  const servers = ledgerServers(model);
  const reasons = new Map<Transfer, string>();
  for (const server of servers) {
    const { id, log, ledger } = server;
    if (!log || !ledger) continue;
    const texts = pendingReasons(log.pending, {
      home: id,
      isRunning: stateOf(server) !== 'down',
      connected: ledger.status.connected,
      servers: servers.length,
      balances: ledger.own,
    });
    for (const [i, transfer] of log.pending.entries()) reasons.set(transfer, texts[i]!);
  }
  return reasons;
}

function drawRow({ server, sequence, transfer, id }: LogRow): Line[] {
  const isPending = sequence === undefined;
  return [
    line(` ${server}`),
    isPending ? line('') : line(`#${sequence}`),
    isPending ? line('… pending', 'warn') : line('✓ in log', 'good'),
    line(transfer),
    line(id, 'quiet'),
  ];
}

function rowsOf(servers: readonly ServerModel[], { server, filter }: ViewState): readonly LogRow[] {
  return matching(filter, ...servers.flatMap(({ id, log }) => (log && (server ?? id) === id ? [log] : [])));
}

const matching = latest((filter: string, ...logs: readonly NonNullable<ServerModel['log']>[]): readonly LogRow[] => {
  const all = logs.flatMap(({ server, entries, pending }): LogRow[] => [
    ...entries.map(({ sequence, value }) => ({ server, sequence, transfer: showTransfer(value), id: value.id, value })),
    ...pending.map((value) => ({ server, sequence: undefined, transfer: showTransfer(value), id: value.id, value })),
  ]);
  return all.filter(({ server, transfer, id }) => matches(filter, server, transfer, id));
});
